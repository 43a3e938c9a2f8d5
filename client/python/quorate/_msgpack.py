# SPDX-License-Identifier: Apache-2.0
"""The few types of MessagePack that quorate uses."""
from __future__ import annotations

import re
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

# The usual replies have fixed layouts (node/wire/quick_get.c and quick_put.c). A byte string
# interrupts them, so a pattern ends with the low byte of its size. A group has any high byte.
NUMBER = rb"\x94\x01[\xcc-\xce]?((?<=\xcd)..|(?<=\xce)....|(?<=\x01)[\0-\x7f]|(?<=\xcc).)\xc0"
CONTEXT = rb"\xa7context\xc4."
HEAD = re.compile(NUMBER + rb"\x86\xa5found\xc3\xa6values\x91\x85\xa5value(?:\xc4|\xc5(.)).",
                  re.S).match
VERSION = re.compile(rb"\xa3dot(?:[\xa0-\xbf]|\xda..)[0-9a-f:]+\xa5stamp\xb0[0-9a-f]{16}\xa8"
                     rb"stamp_ms\xcf.{8}\xaaexpires_ms(?:\xc0|\xcf.{8})" + CONTEXT, re.S).match
MISSING = re.compile(NUMBER + rb"\x86\xa5found\xc2\xa6values\x90" + CONTEXT, re.S).match
PUT = re.compile(NUMBER + rb"\x84\xa3dot(?:[\xa0-\xbf]|\xda..)([0-9a-f:]+)" + CONTEXT, re.S).match
FIELDS = re.compile(rb"\xa3dot(?:\xda..|.)(.+?)\xa5stamp\xb0(.{16})\xa8stamp_ms\xcf(.{8})"
                    rb"\xaaexpires_ms(?:\xc0|\xcf(.{8}))", re.S).match  # of what VERSION matches
GET_TAILS = {b"\xa7replies%c\xa1r%c\xa9unanimous%c" % (replies, r, 0xC2 + same): (replies, r, same)
             for replies in range(8) for r in range(8) for same in (False, True)}
PUT_TAIL = re.compile(rb"\xa4acks([\0-\x7f])\xa1w([\0-\x7f])").match
big = int.from_bytes
# The usual result of a get: its only value or None, the undecoded rest of that version, its
# context, and `replies`, `r` and `unanimous`. No other result is a tuple.
Found = tuple[bytes | None, bytes, bytes, tuple[int, int, bool]]


class Short(Exception):
    """The bytes end too early: there must be at least `size`."""

    def __init__(self, size: int) -> None:
        self.size = size


def pack(out: bytearray, value: Any) -> None:
    """Maps and lists have fewer than 16 members."""
    if isinstance(value, bytes):
        size = len(value)  # A node's fast decoders expect a short size before a key.
        out += b"\xc5" + size.to_bytes(2) if size < 1 << 16 else b"\xc6" + size.to_bytes(4)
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
    return bytes(data[at:end]) if what is bytes else str(data[at:end], "utf-8"), end


def unpack_many(data: bytes, at: int, count: int, what: type) -> tuple[Any, int]:
    if what is list:
        members = []
        for _ in range(count):
            member, at = unpack(data, at)
            members.append(member)
        return members, at
    named = {}
    for _ in range(count):
        if 0xA0 <= data[at] < 0xC0 and (end := at + data[at] - 0x9F) < len(data):
            name, at = str(data[at + 1:end], "utf-8"), end
        else:
            name, at = unpack(data, at)
        named[name], at = unpack(data, at)
    return named, at


def unpack_reply(data: bytes, at: int) -> tuple[Any, str | None, Any, int]:
    """The number, error and result of a reply, and where it ends. It is much faster than `unpack`
    for a whole reply to a put, or to a get of at most one value, whose result is then `Found`."""
    if head := HEAD(data, at):
        (number, high), start = head.groups(), head.end()
        end = start + data[start - 1] + (high[0] << 8 if high else 0)
        if version := VERSION(data, end):
            context = version.end()
            rest = context + data[context - 1]
            if last := GET_TAILS.get(data[rest:rest + 23]):
                found = data[start:end], data[end:context], data[context:rest], last
                return big(number), None, found, rest + 23
    elif head := PUT(data, at) or MISSING(data, at):
        context = head.end()
        rest = context + data[context - 1]
        if head.lastindex == 2 and (tail := PUT_TAIL(data, rest)):
            return big(head[1]), None, {"dot": head[2].decode(), "context": data[context:rest],
                                        "acks": tail[1][0], "w": tail[2][0]}, tail.end()
        if head.lastindex == 1 and (last := GET_TAILS.get(data[rest:rest + 23])):
            return big(head[1]), None, (None, b"", data[context:rest], last), rest + 23
    (_, number, error, result), end = unpack(data, at)
    return number, error and str(error), result, end


def expanded(result: Any) -> Any:
    """The result as `unpack` decodes it."""
    if type(result) is not tuple:
        return result
    value, rest, context, (replies, r, unanimous) = result
    values = []
    if version := FIELDS(rest):
        dot, stamp, stamp_ms, expires_ms = version.groups()
        values.append({"value": value, "dot": dot.decode(), "stamp": stamp.decode(),
                       "stamp_ms": big(stamp_ms), "expires_ms": expires_ms and big(expires_ms)})
    return {"found": bool(values), "values": values, "context": context, "replies": replies, "r": r,
            "unanimous": unanimous}
