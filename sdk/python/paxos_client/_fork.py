"""State that a forked process must not share with its parent.

In a shared session, equal values count as retries and are lost. On a shared connection, one process reads the
response of another. An inherited lock may be held by a thread that the child does not have.
"""

from __future__ import annotations

import os
import weakref
from contextlib import suppress
from typing import Any, Callable, Generic, TypeVar

T = TypeVar("T")


class PerProcess(Generic[T]):
    """A value that each process creates at its first use. It needs no lock, which a fork could leave held."""

    def __init__(self, create: Callable[[], T], discard: Callable[[T], None] = lambda _: None) -> None:
        self._create = create
        self._discard = discard
        self._values: dict[int, T] = {}  # by process id
        _all.add(self)

    def get(self) -> T:
        pid = os.getpid()  # at each use, because a fork from C, as in uWSGI, runs no hook
        if pid not in self._values:
            self._discard_all_but(pid)
            self._values.setdefault(pid, self._create())  # one of several threads wins
        return self._values[pid]

    def _discard_all_but(self, own: int | None) -> None:
        for pid in list(self._values):
            if pid != own:
                with suppress(KeyError):  # another thread was faster
                    self._discard(self._values.pop(pid))


_all: weakref.WeakSet[PerProcess[Any]] = weakref.WeakSet()


def _leave_parent() -> None:
    """Discards inherited values at once: a daemon may close their descriptors, or get an ancestor's process id."""
    for each in _all:
        each._discard_all_but(None)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_leave_parent)
