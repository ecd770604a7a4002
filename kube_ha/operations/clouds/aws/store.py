"""Access to a stack's S3 bucket with the credentials of the stack's owner."""

import json
from base64 import b64decode
from typing import Any

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from kube_ha.node.clouds.aws_errors import translate_errors
from kube_ha.node.clouds.aws_objects import Objects
from kube_ha.operations.clouds.aws.session import Aws


class AwsStore(Objects):
    """Gives the CLI access to the objects in a stack's S3 bucket, and decrypts data with the stack's KMS key."""

    def __init__(self, bucket: str, aws: Aws) -> None:
        client = aws.client("s3")
        super().__init__(bucket, lambda: client, lambda: client)
        self._kms: Any = aws.client("kms")

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt data that a machine's agent encrypted with envelope encryption.

        `wrapped` is JSON with the encrypted content and its data key. The data key is itself encrypted with the KMS
        key.
        """
        envelope = {name: b64decode(value) for name, value in json.loads(wrapped).items()}
        with translate_errors("unwrap"):
            key = self._kms.decrypt(CiphertextBlob=envelope["key"])["Plaintext"]
        return AESGCM(key).decrypt(envelope["nonce"], envelope["content"], None)
