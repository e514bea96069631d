"""Exactly-once appends: one session, one request at a time, shared by all calls that wait.

Invariants:
- A batch is *in doubt* from an attempt with an unknown outcome until the list has answered it.
  Meanwhile it is repeated with the same numbers and values, and nothing else is sent in its session.
- A value that was in doubt never gets another number.
- A call is reported as not done only if no request with it can still take effect.

A signal handler may raise an exception in a caller, or close the client, between any two steps. So
callers use only primitives that survive this, which threading.Thread and threading.Event do not.
"""

from __future__ import annotations

import _thread
import copy
import math
import threading
import time
from collections import deque
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any, Callable, Iterator, TypeVar

from ._attempt import Attempt, Request
from ._connection import Wait
from ._errors import Error, failure, with_outcome
from ._fork import expect_fork_from_c, register_thread
from ._io import BLOCKING, IO, Signal, finish
from ._retry import Link, Retry
from ._servers import Servers
from ._session import Session

T = TypeVar("T")

BATCH_VALUES = 1024


@dataclass(eq=False)
class Call:
    """Values that go into one request, and their result."""

    texts: list[bytes]
    condition: str  # further fields of the request, each with its comma
    alone: bool  # it must not share a request
    timeout: float
    ended: Signal
    sent: bool = False  # a request with it may take effect
    result: list[int] | Error | None = None
    began: float = field(default_factory=time.monotonic)

    def end(self, result: list[int] | Error) -> None:
        """Sets the result, unless the call has one."""
        if self.result is None:
            self.result = result
            self.ended.set()


class Appender:
    """Sends the calls of all threads and tasks from a thread of its own, which runs only while calls wait.

    So no cancellation, and no end of an event loop, can stop a batch halfway.
    """

    def __init__(self, servers: Servers) -> None:
        self._servers = servers
        self._link = Link(servers.attempt_timeout)
        self._lock = threading.RLock()  # guards the fields below, and those of the calls
        self._calls: deque[Call] = deque()  # in order, including those in flight
        self._running = False
        self._last_error: Error | None = None  # since the last success
        # An interrupted caller may have started a thread without setting _running, so there can be two.
        self._sending = threading.Lock()  # held by the one that sends; guards the fields below
        self._session = Session()
        self._in_doubt: list[Call] = []

    def resume(self, session: Session) -> Appender:
        """Returns an appender that advances a saved session. It must not be used after an error."""
        appender = Appender(self._servers)
        appender._link = self._link
        appender._session = session
        return appender

    def split(self, texts: list[bytes]) -> Iterator[list[bytes]]:
        """Yields the values in parts, each of which fits a request at that moment."""
        part: list[bytes] = []
        size = 0
        for text in texts:
            if part and not self._fit(len(part) + 1, size + len(text)):
                yield part
                part = []
                size = 0
            part.append(text)
            size += len(text)
        if part:
            yield part

    def _fit(self, count: int, size: int) -> bool:
        return count <= BATCH_VALUES and size <= self._link.batch_bytes

    async def append(self, io: IO, texts: list[bytes], condition: str, timeout: float) -> list[int]:
        """Appends values in one request, and returns their indexes."""
        call = Call(texts, condition, alone=bool(condition), timeout=max(timeout, 0), ended=io.signal())
        try:
            with self._lock:
                self._servers.check_open()
                if timeout > 0:
                    self._calls.append(call)
                if not self._running:
                    _thread.start_new_thread(self._run, ())
                    self._running = True
            await call.ended.wait(call.timeout)
        finally:  # also after a KeyboardInterrupt or a cancellation
            with self._lock:
                self._give_up(call, "deadline", "no answer in time")
        expect_fork_from_c()
        if isinstance(call.result, Error):
            # Calls that shared a request must not share an exception.
            raise copy.copy(call.result)
        assert call.result is not None
        return call.result

    def close(self) -> None:
        with self._lock:
            for call in self._calls:
                self._give_up(call, "closed", "the client was closed")

    def _give_up(self, call: Call, code: str, message: str) -> None:
        if self._last_error:
            message += f"; last error: {self._last_error.message}"
        call.end(failure(code, message, "unknown" if call.sent else "not_done"))

    def _run(self) -> None:
        calls = self._calls  # a reference to self would keep the connections open
        register_thread(has_work=lambda: any(call.result is None for call in calls.copy()))
        retry = Retry(self._servers, "POST", math.inf)  # each caller watches its own deadline
        with self._sending:
            while batch := self._next_batch():
                try:
                    if self._session.id is None:
                        self._open(self._wait(batch, retry))
                    else:
                        self._send(batch, self._wait(batch, retry))
                    retry.restart()
                except Exception as caught:  # if this thread died, all later calls would wait in vain
                    error = caught if isinstance(caught, Error) else failure("unexpected", repr(caught), "unknown")
                    if self._failed(batch, error, retry.may_help(error)):
                        finish(retry.pause(BLOCKING))
                    else:
                        retry.restart()

    def _next_batch(self) -> list[Call]:
        """Returns the calls for the next attempt. If there are none, the thread must end."""
        with self._lock:
            if self._in_doubt and all(call.result is not None for call in self._in_doubt):
                self._end_session()  # no caller waits, but the numbers may still be used
            batch = self._in_doubt or self._front()
            for call in batch:
                call.sent = self._session.id is not None
            self._running = bool(batch)
            return batch

    def _front(self) -> list[Call]:
        """Returns the oldest calls that wait and fit one request."""
        while self._calls and self._calls[0].result is not None:
            self._calls.popleft()
        batch: list[Call] = []
        count = 0
        size = 0
        for call in (call for call in self._calls if call.result is None):
            count += len(call.texts)
            size += sum(map(len, call.texts))
            if batch and (call.alone or batch[0].alone or not self._fit(count, size)):
                break
            batch.append(call)
        return batch

    def _end_session(self) -> None:
        self._session = Session()
        self._in_doubt = []

    def _wait(self, batch: list[Call], retry: Retry) -> Wait:
        """Returns the limits of an attempt, which must suit the most and the least patient of its callers."""
        silence = retry.silence(min((call.timeout for call in batch if call.result is None), default=0))
        # It outlasts its callers a little, because an answer saves the session.
        return Wait(BLOCKING, silence, deadline=max(call.began + call.timeout for call in batch) + silence)

    def _post(self, request: Request, wait: Wait, take: Callable[[Any], T], *, load: int = 0) -> T:
        """Sends a request once. The load is the size of its values."""
        attempt = Attempt(self._servers, wait)
        result = finish(attempt.call(replace(request, stretch=self._link.stretch(len(request.body))), take))
        self._link.answered(load, attempt.seconds)
        return result

    def _open(self, wait: Wait) -> None:
        self._session.id = self._post(self._session.opening(), wait, lambda answer: int(answer["client"]))

    def _send(self, batch: list[Call], wait: Wait) -> None:
        texts = [text for call in batch for text in call.texts]

        def take_indexes(answer: Any) -> list[int]:
            if len(answer["indexes"]) != len(texts):
                raise ValueError(f"{len(answer['indexes'])} indexes for {len(texts)} values")
            return list(answer["indexes"])

        head = f'{{"client":{self._session.id},"seq":{self._session.seq},{batch[0].condition}"values":['
        request = Request("/v1/list", head.encode() + b",".join(texts) + b"]}", ids=self._session.ids)
        indexes = self._post(request, wait, take_indexes, load=sum(map(len, texts)))
        with self._lock:
            self._used(batch)
            rest = iter(indexes)
            for call in batch:
                call.end(list(islice(rest, len(call.texts))))

    def _used(self, batch: list[Call]) -> None:
        """Records that the list has used the numbers of a batch."""
        self._session.seq += sum(len(call.texts) for call in batch)
        self._in_doubt = []
        self._last_error = None

    def _failed(self, batch: list[Call], error: Error, temporary: bool) -> bool:
        """Handles a failed attempt, and reports whether its calls are sent again."""
        with self._lock:
            self._last_error = error
            if error.code == "broken":
                self._link.failed()
            if error.code == "condition_failed" or error.outcome == "done":  # the answer to all attempts
                self._used(batch)
            else:
                if error.outcome == "unknown" and self._session.id is not None:
                    self._in_doubt = batch
                if self._may_repeat(batch, error, temporary):
                    return True
                error = with_outcome(error, "unknown" if self._in_doubt else "not_done")
                if self._in_doubt or error.code == "conflict":  # its numbers may be taken
                    self._end_session()
            for call in batch:
                call.end(error)
            return False

    def _may_repeat(self, batch: list[Call], error: Error, temporary: bool) -> bool:
        """Prepares another attempt, if that is safe and may help."""
        if self._session.saved:
            # An earlier process may have sent the values, so no other session may take them.
            # All earlier numbers were acknowledged, so a gap will not close.
            return temporary and error.code != "out_of_turn"
        if self._in_doubt:
            return temporary
        for call in batch:
            call.sent = False
        if error.code == "session_expired":
            self._end_session()
            return True
        if error.code in ("bad_request", "too_large") and len(batch) > 1:  # only the call with the bad value must fail
            for call in batch:
                call.alone = True
            return True
        return temporary
