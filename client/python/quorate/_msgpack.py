# SPDX-License-Identifier: Apache-2.0
"""The few types of MessagePack that quorate uses."""
from __future__ import annotations

import struct
from typing import Any

from quorate._errors import Error

CONSTANTS = {0xC0: None, 0xC2: False, 0xC3: True}
# What follows such a byte, and in how many bytes its number or its size is written.
WIDE: dict[int, tuple[type, int]] = {
    0xC4: (bytes, 1), 0xC5: (bytes, 2), 0xC6: (bytes, 4), 0xCA: (float, 4), 0xCB: (float, 8),
    0xCC: (int, 1), 0xCD: (int, 2), 0xCE: (int, 4), 0xCF: (int, 8),
    0xD0: (complex, 1), 0xD1: (complex, 2), 0xD2: (complex, 4), 0xD3: (complex, 8),  # signed
    0xD9: (str, 1), 0xDA: (str, 2), 0xDB: (str, 4),
    0xDC: (list, 2), 0xDD: (list, 4), 0xDE: (dict, 2), 0xDF: (dict, 4)}


class Short(Exception):
    """The bytes end too early: there must be at least `size`."""

    def __init__(self, size: int) -> None:
        self.size = size


def pack(out: bytearray, value: Any) -> None:
    """Maps and lists have fewer than 16 members."""
    if isinstance(value, bytes):
        out += b"\xc6" + len(value).to_bytes(4, "big")
        out += value
    elif isinstance(value, str):
        text = value.encode()
        if len(text) < 32:
            out.append(0xA0 | len(text))
        else:
            out += b"\xdb" + len(text).to_bytes(4, "big")
        out += text
    elif isinstance(value, bool):
        out.append(0xC3 if value else 0xC2)
    elif isinstance(value, int):
        out += b"\xcf" if value >= 0 else b"\xd3"
        out += value.to_bytes(8, "big", signed=value < 0)
    elif isinstance(value, dict):
        out.append(0x80 | len(value))
        for name, member in value.items():
            is_whole = isinstance(member, int) and -1 << 63 <= member < 1 << 64
            if not is_whole and not hasattr(member, "__len__"):
                raise Error("INVALID", f"{name} is {member!r}: expected a whole number of 64 bits")
            pack(out, name)
            pack(out, member)
    else:
        out.append(0x90 | len(value))
        for member in value:
            pack(out, member)


def unpack(data: bytes, at: int) -> tuple[Any, int]:
    """The value that begins there, and where it ends. IndexError, Short: it goes on behind the
    bytes. KeyError, TypeError, ValueError, RecursionError: it is none that a node sends."""
    kind = data[at]
    at += 1
    if kind < 0x80:
        return kind, at
    if kind < 0x90:
        return unpack_many(data, at, kind & 15, dict)
    if kind < 0xA0:
        return unpack_many(data, at, kind & 15, list)
    if kind < 0xC0:
        end = at + (kind & 31)
        if end > len(data):
            raise Short(end)
        return str(data[at:end], "utf-8"), end
    if kind in CONSTANTS:
        return CONSTANTS[kind], at
    if kind >= 0xE0:
        return kind - 256, at
    what, width = WIDE[kind]
    end = at + width
    if end > len(data):
        raise Short(end)
    if what is float:
        return struct.unpack_from(">f" if width == 4 else ">d", data, at)[0], end
    number = int.from_bytes(data[at:end], "big", signed=what is complex)
    if what is int or what is complex:
        return number, end
    if what is list or what is dict:
        return unpack_many(data, end, number, what)
    return unpack_bytes(data, end, number, what)


def unpack_bytes(data: bytes, at: int, size: int, what: type) -> tuple[Any, int]:
    end = at + size
    if end > len(data):
        raise Short(end)
    return data[at:end] if what is bytes else str(data[at:end], "utf-8"), end


def unpack_many(data: bytes, at: int, count: int, what: type) -> tuple[Any, int]:
    if what is list:
        members = []
        for _ in range(count):
            member, at = unpack(data, at)
            members.append(member)
        return members, at
    named = {}
    for _ in range(count):
        name, at = unpack(data, at)
        named[name], at = unpack(data, at)
    return named, at
