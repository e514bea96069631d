"""The errors of a client."""

from __future__ import annotations

from typing import Literal, Sequence

Outcome = Literal["not_done", "unknown", "done"]


class Error(Exception):
    """A call has failed. The outcome covers all of its attempts.

    The code is that of the HTTP API, or one of the client's own: unreachable,
    broken, bad_answer, wrong_server, deadline, closed and unexpected.
    """

    #: After append_all: the indexes of the leading values that are known to be in the list.
    indexes: Sequence[int] = ()

    def __init__(self, code: str, message: str, outcome: Outcome) -> None:
        super().__init__(code, message, outcome)
        self.code = code
        self.message = message
        self.outcome = outcome

    def __str__(self) -> str:
        return f"{self.message} ({self.code}, outcome: {self.outcome})"


class NotDone(Error):
    """The call has had no effect, and never will."""


class OutcomeUnknown(Error):
    """The call may have taken effect, or may still do so, once."""


class IndexLost(Error):
    """The values are in the list, but their indexes are not known."""


class ConditionFailed(NotDone):
    """The list did not have the length in if_length."""

    #: The length that the list had.
    length: int


class Trimmed(NotDone):
    """The next entry is no longer in the list."""

    #: The first index that the list retains.
    first: int


class OtherCluster(Error):
    """The servers have another list than before, as after a restore. Create a new Client to use it."""


def failure(code: str, message: str, outcome: Outcome, *, first: int = 0, length: int = 0) -> Error:
    """Returns the error of the class for a code and an outcome."""
    if code == "other_cluster":
        return OtherCluster(code, message, outcome)
    if outcome == "done":
        return IndexLost(code, message, outcome)
    if outcome != "not_done":
        return OutcomeUnknown(code, message, "unknown")
    if code == "condition_failed":
        failed = ConditionFailed(code, message, outcome)
        failed.length = length
        return failed
    if code == "trimmed":
        trimmed = Trimmed(code, message, outcome)
        trimmed.first = first
        return trimmed
    return NotDone(code, message, outcome)


def with_outcome(error: Error, outcome: Outcome) -> Error:
    """Returns the error of an attempt as that of a call with the given outcome."""
    return error if error.outcome == outcome else failure(error.code, error.message, outcome)
