"""The calls of a client."""

from __future__ import annotations

import json
import os
import ssl
import time
from dataclasses import dataclass
from functools import cached_property, partial
from http.client import HTTPResponse
from typing import Any, Callable, Generator, Iterable, Iterator, Literal, Sequence

from ._appender import Appender, split
from ._errors import Error, Outcome, with_outcome
from ._fork import PerProcess
from ._transport import Retry, Transport

# An idle watch gets a comment this often, in seconds.
KEEP_ALIVE = 2


@dataclass(frozen=True)
class Entry:
    """A value of the list. The text is its JSON, with every digit of every number."""

    index: int
    text: str

    @cached_property
    def value(self) -> Any:
        return json.loads(self.text)


@dataclass
class Cursor:
    """The position of a read or watch, which outlasts its attempts."""

    index: int | None  # of the next entry; None: the first retained one, until a server has named it

    @staticmethod
    def at(start: object) -> Cursor:
        return Cursor(None if start == "first" else natural(start))

    def take(self, text: str) -> Entry:
        assert self.index is not None
        self.index += 1
        return Entry(self.index - 1, text)


class Client:
    """A client of the list servers. Threads and forked processes may share it, and a program needs only one.

    Each call is repeated, at any server, until it has a result or its timeout has passed.

    servers: each is "host:port", "host" (port 5000) or a URL.
    token: the bearer token, if the servers require one.
    tls: True for HTTPS, or a context with your own certificates.
    timeout: the default limit of a call, in seconds. For read and watch, it limits the time without progress.
    attempt_timeout: the time after which the next server is asked.
    """

    def __init__(
        self,
        servers: Sequence[str],
        *,
        token: str = "",
        tls: bool | ssl.SSLContext = False,
        timeout: float = 60,
        attempt_timeout: float = 2,
    ) -> None:
        self._transport = Transport(servers, token.strip(), tls, positive(attempt_timeout))
        self._appender = PerProcess(partial(Appender, self._transport))
        self._timeout = positive(timeout)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections. Calls in other threads fail with the code closed."""
        self._transport.closed = True
        self._appender.get().close()
        self._transport.drop_connections()

    def append(self, value: object, *, if_length: int | None = None, timeout: float | None = None) -> int:
        """Appends a JSON value exactly once, and returns its index.

        With if_length, it raises ConditionFailed unless the list has that length.
        """
        return self.append_all([value], if_length=if_length, timeout=timeout)[0]

    def append_all(
        self,
        values: Iterable[object],
        *,
        atomic: bool = False,
        if_length: int | None = None,
        timeout: float | None = None,
    ) -> list[int]:
        """Appends values in their order, each exactly once, and returns their indexes.

        With atomic or if_length, 1 to 1,024 values are appended at consecutive indexes, or none.
        Otherwise a failure can leave the leading values in the list, and is then OutcomeUnknown.
        """
        if isinstance(values, (str, bytes, dict)):
            raise TypeError(f"append_all takes a list of values, not a {type(values).__name__}; use append for one")
        texts = [encode(value) for value in values]
        if if_length is not None:
            return self._appender.get().append(texts, f'"if_length":{natural(if_length)},', self._limit(timeout))
        if atomic:
            return self._appender.get().append(texts, '"atomic":true,', self._limit(timeout))
        deadline = time.monotonic() + self._limit(timeout)
        indexes: list[int] = []
        for part in split(texts):
            try:
                indexes += self._appender.get().append(part, "", deadline - time.monotonic())
            except Error as error:
                if len(part) == len(texts) or not indexes and error.outcome == "not_done":
                    raise
                halfway = with_outcome(error, "unknown")
                halfway.indexes = indexes
                raise halfway from None
        return indexes

    def length(self, *, timeout: float | None = None) -> int:
        """Returns the index after the last value. Like all reads, it is linearizable."""
        return self._call("/v1/list/length", None, "length", timeout)

    def trim(self, before: int, *, timeout: float | None = None) -> int:
        """Drops the values before an index, and returns the first index that the list retains."""
        return self._call("/v1/trim", b'{"before":%d}' % natural(before), "first", timeout)

    def read(
        self, start: int | Literal["first"] = "first", limit: int | None = None, *, timeout: float | None = None
    ) -> Generator[Entry, None, None]:
        """Yields the entries from start on, up to limit of them or to the end of the list, in constant memory.

        It never skips an entry: if the next one was trimmed, it raises Trimmed.
        """
        return self._read(Cursor.at(start), None if limit is None else natural(limit), self._limit(timeout))

    def watch(
        self, start: int | Literal["first", "end"] = "end", *, timeout: float | None = None
    ) -> Generator[Entry, None, None]:
        """Yields the entries from start on, including future ones, each once and in order.

        It never skips an entry: if the next one was trimmed, it raises Trimmed.
        """
        return self._watch(Cursor.at(self.length(timeout=timeout) if start == "end" else start), self._limit(timeout))

    def _read(self, cursor: Cursor, left: int | None, timeout: float) -> Generator[Entry, None, None]:
        def attempt(seconds: float) -> Iterator[Entry]:
            nonlocal left
            start = "" if cursor.index is None else f"&from={cursor.index}"
            limit = "" if left is None else f"&limit={left}"
            with self._transport.request(f"/v1/list?format=ndjson{start}{limit}", None, seconds) as response:
                if cursor.index is None:  # a release that cannot trim sends no header
                    cursor.index = int(response.headers.get("Paxos-First", 0))
                available = max(int(response.headers["Paxos-Length"]) - cursor.index, 0)
                left = available if left is None else min(left, available)
                for line in lines(response):
                    left -= 1
                    yield cursor.take(line)
                if left:
                    raise ConnectionError("the response ended early")

        return self._stream(attempt, timeout)

    def _watch(self, cursor: Cursor, timeout: float) -> Generator[Entry, None, None]:
        def attempt(seconds: float) -> Iterator[Entry | None]:
            with self._transport.request(f"/v1/watch?from={cursor.index}", None, seconds + KEEP_ALIVE) as response:
                for line in lines(response):
                    if line.startswith("id: ") and line != f"id: {cursor.index}":
                        raise ValueError(f"{line} in place of {cursor.index}")
                    if line.startswith("data: "):
                        yield cursor.take(line.removeprefix("data: "))
                    elif line.startswith(":"):
                        yield None
                raise ConnectionError("the server ended the watch")

        if cursor.index is None:  # a read learns the first index, even of an empty list, before a policy can move it
            yield from self._read(cursor, None, timeout)
        yield from self._stream(attempt, timeout)

    def _limit(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else positive(timeout)

    def _call(self, path: str, body: bytes | None, field: str, timeout: float | None) -> int:
        """Repeats an idempotent request, and returns a field of its response."""
        retry = Retry(self._transport, self._limit(timeout))
        outcome: Outcome = "not_done"
        while True:
            try:
                with self._transport.request(path, body, retry.limit()) as response:
                    return int(json.load(response)[field])
            except Error as error:
                if body is not None and error.outcome != "not_done":
                    outcome = "unknown"
                if not (retry.may_help(error) and retry.pause()):
                    raise with_outcome(error, outcome) from None

    def _stream(
        self, attempt: Callable[[float], Iterator[Entry | None]], timeout: float
    ) -> Generator[Entry, None, None]:
        """Yields the entries of attempts until one ends without an error. None is a sign of life."""
        retry = Retry(self._transport, timeout)
        while True:
            pid = os.getpid()
            try:
                for entry in attempt(retry.limit()):
                    if entry is not None:
                        yield entry
                    retry.restart()  # after the caller's turn, which may take any time
                    self._transport.check_open()
                    if os.getpid() != pid:  # the caller has forked, and the connection is its parent's
                        break
                else:
                    return
            except Error as error:
                if not (retry.may_help(error) and retry.pause()):
                    raise with_outcome(error, "not_done") from None


def encode(value: object) -> bytes:
    text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    return text.encode(errors="backslashreplace")  # which writes a lone surrogate as JSON does


def lines(response: HTTPResponse) -> Iterator[str]:
    """Yields the complete lines of a response, without their ends."""
    while (line := response.readline()).endswith(b"\n"):
        yield line[:-1].decode()


def natural(number: object) -> int:
    if isinstance(number, bool) or not isinstance(number, int) or number < 0:
        raise ValueError(f"expected a non-negative integer, not {number!r}")
    return int(number)


def positive(seconds: float) -> float:
    if not seconds > 0:
        raise ValueError(f"a timeout must be a positive number of seconds, not {seconds!r}")
    return seconds
