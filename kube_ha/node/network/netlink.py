"""Send requests to the kernel through netlink. See linux/netlink.h."""

import os
import socket
import struct
from collections.abc import Iterator
from typing import Final

ROUTE, NETFILTER = 0, 12
REQUEST, ACK, DUMP = 0x1, 0x4, 0x300
ERROR, DONE = 2, 3
NESTED: Final = 0x8000


def request(protocol: int, kind: int, flags: int, body: bytes, timeout: float) -> Iterator[bytes]:
    """Yield each answer without netlink's header. Raise `OSError` if the kernel refuses the request."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, protocol) as kernel:
        kernel.settimeout(timeout)
        kernel.send(struct.pack("=IHHII", 16 + len(body), kind, REQUEST | flags, 0, 0) + body)
        data = b""
        while data := data or kernel.recv(1 << 18):
            length, message_type = struct.unpack_from("=IH", data)
            if message_type in (ERROR, DONE):
                if code := -struct.unpack_from("=i", data, 16)[0]:
                    raise OSError(code, f"the kernel refused a netlink request: {os.strerror(code)}")
                return
            yield data[16:length]
            data = data[length + 3 & ~3 :]


def attribute(kind: int, content: bytes) -> bytes:
    return struct.pack("=HH", 4 + len(content), kind) + content + bytes(-len(content) % 4)


def attributes(content: bytes) -> dict[int, bytes]:
    found = {}
    while len(content) >= 4:
        length, kind = struct.unpack_from("=HH", content)
        found[kind & 0x3FFF], content = content[4:length], content[length + 3 & ~3 :]
    return found
