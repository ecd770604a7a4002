"""The object store on S3."""

import builtins
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, Final

from kube_ha.node.base.cloud import AccessDeniedError, ConflictError, NotFoundError, StoredObject
from kube_ha.node.clouds.aws_errors import translate_errors

WRITTEN_ONCE: Final = ("/snapshot.db", "/metadata.json")
"""Key suffixes of the snapshot objects, which are written only once.

The agent always reads the first S3 version of these objects, because Object Lock does not stop anyone from adding a
newer version.
"""

LARGE_FOLDERS: Final = ("/audit/", "/changes/", "/snapshots/")


class Objects:
    """The cluster's S3 bucket.

    `s3` returns the boto3 client for small requests. `transfers` returns a client with a longer timeout, for large
    files. `listings` returns a client for large folders, so that a slow listing does not pause the small requests.
    """

    def __init__(
        self,
        bucket: str,
        s3: Callable[[], Any],
        transfers: Callable[[], Any],
        listings: Callable[[], Any] | None = None,
    ) -> None:
        self._bucket, self._s3, self._transfers, self._listings = bucket, s3, transfers, listings or s3

    def get(self, key: str) -> tuple[bytes, str]:
        with translate_errors(key):
            response = self._s3().get_object(Bucket=self._bucket, Key=key, **self._first_version(key))
            return response["Body"].read(), str(response["ETag"])

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        conditions = {"IfNoneMatch": "*"} if if_absent else {} if if_match is None else {"IfMatch": if_match}
        # Pulumi's AWS provider returns the body of an object only if its type is a text type.
        kind = {"ContentType": "application/json"} if key.endswith(".json") else {}
        try:
            with translate_errors(key):
                response = self._s3().put_object(
                    Bucket=self._bucket,
                    Key=key,
                    Body=content,
                    **kind,
                    **conditions,
                    **object_lock_arguments(retain_until),
                )
                return str(response["ETag"])
        except NotFoundError as error:
            # The object to replace was deleted, which is also a conflict with another writer.
            raise ConflictError(str(error)) from None

    def delete(self, key: str) -> None:
        with translate_errors(key):
            self._s3().delete_object(Bucket=self._bucket, Key=key)

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        with translate_errors(f"{prefix}*"):
            client = self._listings() if prefix.endswith(LARGE_FOLDERS) else self._s3()
            pages = client.get_paginator("list_objects_v2").paginate(Bucket=self._bucket, Prefix=prefix)
            entries = [entry for page in pages for entry in page.get("Contents", [])]
        objects = [
            StoredObject(entry["Key"], entry["Size"], entry["ETag"], entry["LastModified"].timestamp())
            for entry in entries
        ]
        return sorted(objects, key=lambda entry: entry.key)

    def download(self, key: str, path: str) -> None:
        with translate_errors(key):
            self._transfers().download_file(self._bucket, key, path, ExtraArgs=self._first_version(key) or None)

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None:
        with translate_errors(key):
            self._transfers().upload_file(
                path, self._bucket, key, ExtraArgs=object_lock_arguments(retain_until) or None
            )

    def _first_version(self, key: str) -> dict[str, str]:
        """Return the S3 request arguments that select the oldest version of a snapshot object.

        The result is empty for other objects, and for an object that has only one version.
        """
        if not key.endswith(WRITTEN_ONCE):
            return {}
        try:
            with translate_errors(key):
                pages = self._s3().get_paginator("list_object_versions").paginate(Bucket=self._bucket, Prefix=key)
                versions = [version for page in pages for version in page.get("Versions", []) if version["Key"] == key]
        except AccessDeniedError:
            # An IAM role created by an older release may not be allowed to list versions.
            return {}
        # S3 lists versions newest first.
        return {"VersionId": versions[-1]["VersionId"]} if len(versions) > 1 else {}


def object_lock_arguments(retain_until: float | None) -> dict[str, Any]:
    """Return the Object Lock arguments. Even the account owner cannot delete the object before `retain_until`."""
    if retain_until is None:
        return {}
    return {
        "ObjectLockMode": "COMPLIANCE",
        "ObjectLockRetainUntilDate": datetime.fromtimestamp(retain_until, UTC),
        # S3 requires a checksum with Object Lock.
        "ChecksumAlgorithm": "SHA256",
    }
