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
import json
import math
import queue
import secrets
import threading
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from typing import Iterator

from ._errors import Error, failure, with_outcome
from ._transport import Retry, Transport

BATCH_VALUES = 1024
BATCH_BYTES = 512 << 10  # half of the servers' limit on a body
LONGEST_WAIT = threading.TIMEOUT_MAX / 2  # longer ones overflow


@dataclass(eq=False)
class Call:
    """Values that go into one request, and their result."""

    texts: list[bytes]
    condition: str  # further fields of the request, each with its comma
    alone: bool  # it must not share a request
    sent: bool = False  # a request with it may take effect
    result: list[int] | Error | None = None
    # The class is looked up late: a gevent worker replaces it after the fork, and the original would block the sender.
    ended: queue.SimpleQueue[None] = field(default_factory=lambda: queue.SimpleQueue())

    def end(self, result: list[int] | Error) -> None:
        """Sets the result, unless the call has one."""
        if self.result is None:
            self.result = result
            self.ended.put(None)


@dataclass
class Session:
    nonce: str = field(default_factory=lambda: secrets.token_hex(16))
    id: int | None = None  # None until it is open
    seq: int = 1  # the number of the next value


def split(texts: list[bytes]) -> Iterator[list[bytes]]:
    """Yields the values in parts that fit a request."""
    part: list[bytes] = []
    size = 0
    for text in texts:
        if part and (len(part) == BATCH_VALUES or size + len(text) > BATCH_BYTES):
            yield part
            part = []
            size = 0
        part.append(text)
        size += len(text)
    if part:
        yield part


class Appender:
    """Sends the calls of all threads from a thread of its own, which runs only while calls wait."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._lock = threading.RLock()  # guards the fields below, and those of the calls
        self._calls: deque[Call] = deque()  # in order, including those in flight
        self._running = False
        self._last_error: Error | None = None  # since the last success
        # An interrupted caller may have started a thread without setting _running, so there can be two.
        self._sending = threading.Lock()  # held by the one that sends; guards the fields below
        self._session = Session()
        self._in_doubt: list[Call] = []

    def append(self, texts: list[bytes], condition: str, timeout: float) -> list[int]:
        """Appends values that fit one request, and returns their indexes."""
        call = Call(texts, condition, alone=bool(condition))
        try:
            with self._lock:
                self._transport.check_open()
                if timeout > 0:
                    self._calls.append(call)
                if not self._running:
                    _thread.start_new_thread(self._run, ())
                    self._running = True
            with suppress(queue.Empty):
                call.ended.get(timeout=min(max(timeout, 0), LONGEST_WAIT))
        finally:  # also after a KeyboardInterrupt
            with self._lock:
                self._give_up(call, "deadline", "no answer in time")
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
        retry = Retry(self._transport, math.inf)  # each caller watches its own deadline
        with self._sending:
            while batch := self._next_batch():
                try:
                    if self._session.id is None:
                        self._open(retry.limit())
                    else:
                        self._send(batch, retry.limit())
                    retry.restart()
                except Exception as caught:  # if this thread died, all later calls would wait in vain
                    error = caught if isinstance(caught, Error) else failure("unexpected", repr(caught), "unknown")
                    if self._failed(batch, error, retry.may_help(error)):
                        retry.pause()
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
            if batch and (call.alone or batch[0].alone or count > BATCH_VALUES or size > BATCH_BYTES):
                break
            batch.append(call)
        return batch

    def _end_session(self) -> None:
        self._session = Session()
        self._in_doubt = []

    def _open(self, timeout: float) -> None:
        body = json.dumps({"nonce": self._session.nonce}).encode()
        with self._transport.request("/v1/sessions", body, timeout) as response:
            self._session.id = int(json.load(response)["client"])

    def _send(self, batch: list[Call], timeout: float) -> None:
        texts = [text for call in batch for text in call.texts]
        head = f'{{"client":{self._session.id},"seq":{self._session.seq},{batch[0].condition}"values":['
        body = head.encode() + b",".join(texts) + b"]}"
        with self._transport.request("/v1/list", body, timeout * (1 + (len(body) >> 20))) as response:
            indexes = json.load(response)["indexes"]
            if len(indexes) != len(texts):
                raise ValueError(f"{len(indexes)} indexes for {len(texts)} values")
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
