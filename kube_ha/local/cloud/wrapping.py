"""The local cloud's key management service (KMS). Machines can encrypt (wrap) data, and only the host can decrypt it.

The key is in a file on the host. Only root can read the file, and machines cannot see it. Anyone with a copy of the
file can decrypt the data.
"""

import secrets
import threading
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from kube_ha.local.cloud.objects import write_atomically

KEY_BYTES = 32
NONCE_BYTES = 12
"""Size of an AES-GCM nonce. Random nonces of this size are safe for 2^32 encryptions, far more than a cluster needs."""


class WrappingError(ValueError):
    """The data was encrypted with a different key, or was modified."""


class KeyWrapper:
    """AES-256-GCM encryption with the key in `file`, which is created on first use."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._lock = threading.Lock()

    def wrap(self, content: bytes) -> bytes:
        """Encrypt `content` and return the nonce followed by the ciphertext."""
        nonce = secrets.token_bytes(NONCE_BYTES)
        return nonce + AESGCM(self._key()).encrypt(nonce, content, None)

    def unwrap(self, wrapped: bytes) -> bytes:
        try:
            return AESGCM(self._key()).decrypt(wrapped[:NONCE_BYTES], wrapped[NONCE_BYTES:], None)
        except InvalidTag, ValueError:
            raise WrappingError(
                f"cannot decrypt the data. It is corrupt, or it was not encrypted with the key in {self._file}"
            ) from None

    def _key(self) -> bytes:
        with self._lock:
            if not self._file.exists():
                write_atomically(self._file, secrets.token_hex(KEY_BYTES), scratch=self._file.parent)
            return bytes.fromhex(self._file.read_text())
