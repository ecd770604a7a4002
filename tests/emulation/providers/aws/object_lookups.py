"""The lookups `s3.getObject` and `s3.getObjects`."""

import re
from base64 import b64encode
from typing import Final

from botocore.exceptions import ClientError

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Properties, pick

READABLE: Final = re.compile(
    r"text/.+|application/(json|ld\+json|x-httpd-php|xhtml\+xml|x-csh|x-sh|xml|atom\+xml|x-sql|yaml)"
)
"""Content types whose body the official provider returns. `application/json; charset=utf-8` is not one of them."""
DEFAULT_MAX_KEYS: Final = 1000


def get_objects(aws: Aws, args: Properties) -> Properties:
    """List keys. Nothing in the result shows that `maxKeys` truncated the list."""
    keys: list[str] = []
    prefixes: list[str] = []
    parameters, token = pick(args, "bucket prefix delimiter startAfter"), None
    while (room := int(args.get("maxKeys", DEFAULT_MAX_KEYS)) - len(keys)) > 0:
        try:
            page = aws("s3", "list_objects_v2", **parameters, MaxKeys=room, ContinuationToken=token)
        except ClientError as error:
            raise ValueError(f"listing S3 Bucket ({args['bucket']}) Objects: {error}") from error
        keys += [entry["Key"] for entry in page.get("Contents", ())]
        prefixes += [entry["Prefix"] for entry in page.get("CommonPrefixes", ())]
        if not (token := page.get("NextContinuationToken")):
            break
    return {**args, "id": args["bucket"], "keys": keys, "commonPrefixes": prefixes}


def get_object(aws: Aws, args: Properties) -> Properties:
    bucket, key = args["bucket"], args["key"]
    try:
        result = aws("s3", "get_object", **pick(args, "bucket key range versionId"))
    except ClientError as error:
        is_missing = error.response["Error"]["Code"] in ("NoSuchKey", "NoSuchBucket")
        reason = "couldn't find resource" if is_missing else error
        raise ValueError(f"reading S3 Bucket ({bucket}) Object ({key}): {reason}") from error
    body, download = result["Body"].read(), args.get("downloadBody")
    is_readable = download != "false" and READABLE.fullmatch(result["ContentType"])
    return {
        **args,
        "id": f"{bucket}/{key}",
        "body": body.decode() if is_readable else None,
        "bodyBase64": b64encode(body).decode() if download == "true" else None,
        "contentLength": result["ContentLength"],
        "contentType": result["ContentType"],
        "etag": result["ETag"].strip('"'),
        "lastModified": result["LastModified"].strftime("%a, %d %b %Y %H:%M:%S UTC"),
        "versionId": result.get("VersionId", ""),
    }
