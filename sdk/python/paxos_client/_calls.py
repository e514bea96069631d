"""The calls that Client and AsyncClient share."""

from __future__ import annotations

import json
import time
from functools import partial
from typing import ClassVar, Iterable, Sequence

from ._appender import Appender
from ._attempt import Attempt, Request
from ._connection import Wait
from ._errors import Error, Outcome, failure, with_outcome
from ._fork import PerProcess
from ._io import IO
from ._iterators import taking
from ._reader import Position, Reader
from ._retry import Retry
from ._servers import TLS, Servers
from ._session import WINDOW, Session


class Calls:
    _io: ClassVar[IO]

    def __init__(
        self,
        servers: Sequence[str],
        *,
        token: str | None = None,
        tls: TLS = False,
        timeout: float = 60,
        attempt_timeout: float = 2,
    ) -> None:
        """
        servers: each is "host:port", "host" (port 5000) or a URL.
        token: the bearer token, if the servers require one.
        tls: True for HTTPS, the path of your own authority's PEM file, or a context.
        timeout: the default limit of a call, in seconds. For read and watch, it limits the time without progress.
        attempt_timeout: the time without progress after which the next server is asked.
        """
        self._servers = Servers(servers, token, tls, positive(attempt_timeout))
        self._appender = PerProcess(partial(Appender, self._servers))
        self._timeout = positive(timeout)

    def _close(self) -> None:
        self._servers.closed = True
        self._appender.get().close()
        self._servers.drop_connections()

    async def _append_all(
        self, values: Iterable[object], atomic: bool, if_length: int | None, timeout: float | None
    ) -> list[int]:
        with taking(values, encode_all) as texts:
            appender = self._appender.get()
            if if_length is not None or atomic:
                condition = '"atomic":true,' if if_length is None else f'"if_length":{natural(if_length)},'
                return await appender.append(self._io, texts, condition, self._limit(timeout))
            return await self._append_parts(appender, texts, timeout)

    async def _append_parts(self, appender: Appender, texts: list[bytes], timeout: float | None) -> list[int]:
        deadline = time.monotonic() + self._limit(timeout)
        indexes: list[int] = []
        for part in appender.split(texts):
            try:
                indexes += await appender.append(self._io, part, "", deadline - time.monotonic())
            except Error as error:
                if len(part) == len(texts) or not indexes and error.outcome == "not_done":
                    raise
                halfway = with_outcome(error, "unknown")
                halfway.indexes = indexes
                raise halfway from None
        return indexes

    async def _open_session(self, timeout: float | None) -> str:
        session = Session()
        session.id = await self._repeat(session.opening(), "client", timeout)
        session.ids = self._servers.ids
        return session.text()

    async def _append_in(self, text: str, values: Iterable[object], timeout: float | None) -> str:
        session = Session.parse(text)
        with taking(values, encode_all) as texts:
            if len(texts) > WINDOW:
                raise ValueError(f"append_in takes up to {WINDOW} values, not {len(texts)}; save the session between batches")
            first = session.seq
            try:
                if texts:
                    await self._append_compared(session, texts, timeout)
            except Error as error:
                raise session.explain(error, first) from None
            return session.text()

    async def _append_compared(self, session: Session, texts: list[bytes], timeout: float | None) -> None:
        """Appends in a saved session. The servers accept any retry of a trimmed value, so this fails for one."""
        deadline = time.monotonic() + self._limit(timeout)
        bounds = Request("/v1/list/length", ids=session.ids)
        length = await self._repeat(bounds, "length", timeout)
        indexes = await self._append_parts(self._appender.get().resume(session), texts, time_left(deadline))
        retried = indexes[0] < length
        if retried and indexes[0] < await self._repeat(bounds, "first", time_left(deadline)):
            raise failure("trimmed", f"the value at index {indexes[0]} was trimmed", "unknown")

    async def _length(self, timeout: float | None) -> int:
        return await self._repeat(Request("/v1/list/length"), "length", timeout)

    async def _trim(self, before: int, timeout: float | None) -> int:
        return await self._repeat(Request("/v1/trim", b'{"before":%d}' % natural(before)), "first", timeout)

    def _read(self, start: object, limit: int | None, after: str | None, timeout: float | None) -> Reader:
        limit = None if limit is None else natural(limit)
        return Reader(self._servers, self._io, position(start, after), self._limit(timeout), follow=False, limit=limit)

    def _watch(self, start: object, after: str | None, timeout: float | None) -> Reader:
        begin = Position("end") if start == "end" and after is None else position(start, after)
        return Reader(self._servers, self._io, begin, self._limit(timeout), follow=True)

    def _limit(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else positive(timeout)

    async def _repeat(self, request: Request, field: str, timeout: float | None) -> int:
        """Repeats an idempotent request, and returns a field of its response."""
        retry = Retry(self._servers, request.method, self._limit(timeout))
        outcome: Outcome = "not_done"
        while True:
            attempt = Attempt(self._servers, Wait(self._io, retry.silence(retry.timeout), retry.deadline))
            try:
                return await attempt.call(request, lambda answer: int(answer[field]))
            except Error as error:
                if request.body and error.outcome != "not_done":
                    outcome = "unknown"
                if not (retry.may_help(error) and await retry.pause(self._io)):
                    raise with_outcome(error, outcome) from None


def position(start: object, after: str | None) -> Position:
    if after is not None:
        return Position.after(after)
    return Position("first") if start == "first" else Position(natural(start))


def time_left(deadline: float) -> float:
    return max(deadline - time.monotonic(), 0.001)  # a timeout must be positive


def encode_all(values: Iterable[object]) -> list[bytes]:
    if isinstance(values, (str, bytes, dict)):
        raise TypeError(f"expected a list of values, not a {type(values).__name__}; write [value] for one")
    return [encode(value) for value in values]


def encode(value: object) -> bytes:
    text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    return text.encode(errors="backslashreplace")  # which writes a lone surrogate as JSON does


def natural(number: object) -> int:
    if isinstance(number, bool) or not isinstance(number, int) or number < 0:
        raise ValueError(f"expected a non-negative integer, not {number!r}")
    return int(number)


def positive(seconds: float) -> float:
    if not seconds > 0:
        raise ValueError(f"a timeout must be a positive number of seconds, not {seconds!r}")
    return seconds
