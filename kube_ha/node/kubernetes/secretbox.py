"""Key verification for NaCl secretbox, the format in which the API server encrypts Secrets in etcd.

A box holds a 24-byte nonce, a 16-byte Poly1305 tag and the ciphertext. The tag's key is the start of the XSalsa20
stream (nacl.cr.yp.to/secretbox.html, "Extending the Salsa20 nonce"). This module does not decrypt anything.
"""

import struct
from typing import Final

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.poly1305 import Poly1305

NONCE_BYTES: Final = 24
TAG_BYTES: Final = 16

CONSTANTS: Final = struct.unpack("<4I", b"expand 32-byte k")

Words = list[int]

ROUNDS: Final = (
    # Columns, then rows.
    ((0, 4, 8, 12), (5, 9, 13, 1), (10, 14, 2, 6), (15, 3, 7, 11)),
    ((0, 1, 2, 3), (5, 6, 7, 4), (10, 11, 8, 9), (15, 12, 13, 14)),
)


def verify_key(key: bytes, box: bytes) -> bool:
    """Return whether `box` was encrypted with `key` and is unmodified."""
    nonce, tag, ciphertext = (
        box[:NONCE_BYTES],
        box[NONCE_BYTES : NONCE_BYTES + TAG_BYTES],
        box[NONCE_BYTES + TAG_BYTES :],
    )
    if len(tag) < TAG_BYTES:
        return False
    mixed = _mix(_state(key, nonce[:16]))
    subkey = struct.pack("<8I", *(mixed[index] for index in (0, 5, 10, 15, 6, 7, 8, 9)))
    state = _state(subkey, nonce[16:] + bytes(8))
    stream = [(word + mixed_word) & 0xFFFFFFFF for word, mixed_word in zip(state, _mix(state), strict=True)]
    try:
        Poly1305.verify_tag(struct.pack("<8I", *stream[:8]), ciphertext, tag)
    except InvalidSignature:
        return False
    return True


def _state(key: bytes, middle: bytes) -> Words:
    first, last, words = struct.unpack("<4I", key[:16]), struct.unpack("<4I", key[16:]), struct.unpack("<4I", middle)
    one, two, three, four = CONSTANTS
    return [one, *first, two, *words, three, *last, four]


def _mix(state: Words) -> Words:
    """Apply the 20 rounds of Salsa20."""
    words = list(state)
    for _ in range(10):
        for quarters in ROUNDS:
            for a, b, c, d in quarters:
                words[b] ^= _rotate_left(words[a] + words[d], 7)
                words[c] ^= _rotate_left(words[b] + words[a], 9)
                words[d] ^= _rotate_left(words[c] + words[b], 13)
                words[a] ^= _rotate_left(words[d] + words[c], 18)
    return words


def _rotate_left(word: int, bits: int) -> int:
    word &= 0xFFFFFFFF
    return (word << bits | word >> (32 - bits)) & 0xFFFFFFFF
