"""Recovery keys of another stack, and a known secretbox."""

from kube_ha.control_plane import recovery

BOX_KEY = bytes.fromhex("1b27556473e985d462cd51197a9a46c76009549eac6474f206c4ee0844f68389")
BOX = bytes.fromhex(
    "69696ee955b62b73cd62bda875fc73d68219e0036b7a0b37f3ffc7703f9400e52a7dfb4b3d3305d98e993b9f48681273c29650ba32fc76ce48"
    "332ea7164d96a4476fb8c531a1186ac0dfc17c98dce87b4da7f011ec48c97271d2c20f9b928fe2270d6fb863d51738b48eeee314a7cc8ab932"
    "164548e526ae90224368517acfeabd6bb3732bc0e9da99832b61ca01b6de56244a9e88d5f9b37973f622a43d14a6599b1f654cb45a74e355a5"
)
"""NaCl's secretbox test vector: nonce, tag and ciphertext."""

KEYS = {name: {field: f"{name}'s {field}" for field in fields} for name, fields in recovery.FIELDS.items()}
