# SPDX-License-Identifier: Apache-2.0
"""What went wrong, and what that means: the rules of client/lib/machine/retry.c."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorate._words import Entry, Written


class Error(Exception):
    """A failed call. The common codes have subclasses.

    code     the protocol's error code, such as TIMEOUT, UNAVAILABLE or INVALID
    unknown  True if the write may have taken effect, or may still take effect
    entry    after PRECONDITION, the key's current state, if the user may read the key
    results  after `put_many` or `delete_many`, a Written or an Error for each key
    explain  how the request was executed, if the call asked for that and a node answered
    """

    entry: Entry | None = None
    results: list[Written | Error] | None = None
    result: Any = None  # what came beside the error

    def __new__(cls, code: str = "", *_: Any, **__: Any) -> Error:
        return super().__new__(CLASSES.get(code, cls) if cls is Error else cls)

    def __init__(self, code: str, text: str, unknown: bool = False) -> None:
        super().__init__(code, text, unknown)
        self.code = code
        self.text = text
        self.unknown = unknown

    def __str__(self) -> str:
        return f"{self.code} {self.text}"

    @property
    def explain(self) -> dict[str, Any] | None:
        return self.result.get("explain") if isinstance(self.result, dict) else None


class InvalidError(Error):
    """The request is malformed, too large, or does not suit the key's type."""


class ConflictError(Error):
    """The key has siblings that must be resolved first."""


class PreconditionError(Error):
    """A condition is false, or another client holds the lock."""


class UnavailableError(Error):
    """The cluster cannot serve the request at present."""


class RequestTimeoutError(Error):
    """Too few replicas answered in time."""


class NetworkError(Error):
    """No node could be reached, or the connection closed before the answer."""


class DeniedError(Error):
    """The login was rejected, or the user lacks a permission."""


class GapError(Error):
    """The change feed cannot continue from this cursor."""


CLASSES: dict[str, type[Error]] = {
    "INVALID": InvalidError, "TOO_LARGE": InvalidError, "TOKEN": InvalidError, "KIND": InvalidError,
    "CONFLICT": ConflictError, "SIBLINGS": ConflictError, "PRECONDITION": PreconditionError,
    "UNAVAILABLE": UnavailableError, "OVERLOADED": UnavailableError, "DISK_FULL": UnavailableError,
    "NO_CLUSTER": UnavailableError, "NOT_SERVING": UnavailableError, "SHUTDOWN": UnavailableError,
    "TIMEOUT": RequestTimeoutError, "CONNECT": NetworkError, "CLOSED": NetworkError,
    "DENIED": DeniedError, "GAP": GapError}

for _class in Error, *CLASSES.values():
    _class.__module__ = "quorate"  # as people import it


# The node would say so again as long as nobody makes room, repairs the disk or forms the cluster.
LASTING = {"DISK_FULL", "READ_ONLY", "DAMAGED", "NO_CLUSTER"}
# Refused for a reason of the node's own: any other may do it.
OF_NODE = LASTING | {"SHUTDOWN", "NOT_SERVING"}
BUSY = {"OVERLOADED", "UNAVAILABLE"}
# Complaints about the request, made before anything is done.
WRONG = set("INVALID TOO_LARGE NOT_FOUND PRECONDITION CLUSTER_EXISTS CONFLICT "
            "WRONG_CLUSTER TOKEN METHOD SIBLINGS DISK_FULL DAMAGED COLLISION READ_ONLY "
            "KIND DENIED GAP".split())


def judge(is_read: bool, code: str, acks: int, sent: bool | None) -> tuple[bool, bool]:
    """Whether a failed request may have taken effect, and whether it may be asked again. `sent`:
    whether a node may have it that has not answered; None: it has answered."""
    refused = acks == 0 and (code in BUSY or sent is None and code in OF_NODE)
    unknown = not is_read and (not refused and code not in WRONG if sent is None else sent)
    way_failed = code == "CLOSED" or sent is not None and code in ("CONNECT", "PROTOCOL")
    return unknown, not unknown and (refused or way_failed)
