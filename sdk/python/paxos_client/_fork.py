"""State that a forked process must not share with its parent.

In a shared session, equal values count as retries and are lost. On a shared connection, one process reads the
response of another. An inherited lock may be held by a thread that the child does not have.
"""

from __future__ import annotations

import os
import sys
import threading
import time
import weakref
from collections import deque
from contextlib import suppress
from typing import Any, Callable, Generic, TypeVar

T = TypeVar("T")

LONGEST_EXIT = 1  # the seconds for which a fork waits for threads to end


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


# The latest threads of all clients: the native id of each, and whether it has work. They outlast their clients.
_threads: deque[tuple[int, Callable[[], bool]]] = deque(maxlen=16)


def register_thread(has_work: Callable[[], bool]) -> None:
    """Makes a fork wait for the end of the current thread, unless that has work."""
    if sys.platform == "linux":
        _threads.append((threading.get_native_id(), has_work))


def _await_threads() -> None:
    """A thread that ends takes locks, such as those of OpenSSL. After a fork at that moment, they stay held in the child.

    Only Linux shows when a thread is gone. Thread.join would return before the C libraries have cleaned up.
    """
    deadline = time.monotonic() + LONGEST_EXIT
    for native_id, has_work in _threads.copy():
        if native_id in (threading.get_native_id(), os.getpid()):  # it is a greenlet
            continue
        while os.path.exists(f"/proc/self/task/{native_id}") and not has_work() and time.monotonic() < deadline:
            time.sleep(0.001)


def expect_fork_from_c() -> None:
    """In the master of uWSGI, which runs no hook before it forks its workers, does what the hook would do."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    if worker_id and worker_id() == 0:
        _await_threads()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_await_threads, after_in_child=_leave_parent)
