"""The client for asyncio."""

from __future__ import annotations

import asyncio
from typing import Any, AsyncGenerator, Iterable, Literal

from ._calls import Calls
from ._io import ASYNCIO
from ._reader import AlreadyWaiting, Entry, Reader


class AsyncEntries(AsyncGenerator[Entry, None]):
    """The entries of a read or watch. Unlike a plain generator, it outlasts a cancelled wait."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self._pending: asyncio.Task[Entry | None] | None = None  # it continues if its caller is cancelled
        self._waiting = False

    async def __anext__(self) -> Entry:
        if self._waiting:
            raise AlreadyWaiting
        if self._pending or not self._reader.has_entry():
            pending = self._ensure_pending()
            self._waiting = True
            try:
                await asyncio.wait([pending])
                self._pending = None
            finally:
                self._waiting = False
                del self  # the traceback of a cancellation keeps this frame, which must not delay __del__
            entry = pending.result()
        else:
            entry = await self._reader.next()
        if entry is None:
            raise StopAsyncIteration
        return entry

    def _ensure_pending(self) -> asyncio.Task[Entry | None]:
        if not self._pending or self._pending.cancelled():  # the end of an event loop cancels it
            self._pending = asyncio.ensure_future(self._reader.next())
            # Otherwise asyncio would log an error that no caller has waited for.
            self._pending.add_done_callback(lambda task: task.cancelled() or task.exception())
        return self._pending

    async def asend(self, value: None) -> Entry:
        return await self.__anext__()

    async def athrow(self, *exception: Any) -> Entry:
        await self.aclose()
        return await super().athrow(*exception)

    async def aclose(self) -> None:
        """Ends the loop over the entries without an error, also while another task waits in it."""
        self._pending = None
        self._reader.close()

    def __del__(self) -> None:
        self._reader.close()  # a pending task would keep the reader alive


class AsyncClient(Calls):
    """Client for asyncio, with the same calls and errors. Tasks, event loops and forked processes may share it.

    An append that is cancelled has an unknown outcome. Its timeout argument tells more than a cancellation.
    """

    _io = ASYNCIO

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Calls in other tasks fail with the code closed."""
        self._close()

    async def append(self, value: object, *, if_length: int | None = None, timeout: float | None = None) -> int:
        """See Client.append."""
        return (await self.append_all([value], if_length=if_length, timeout=timeout))[0]

    async def append_all(
        self,
        values: Iterable[object],
        *,
        atomic: bool = False,
        if_length: int | None = None,
        timeout: float | None = None,
    ) -> list[int]:
        """See Client.append_all."""
        return await self._append_all(values, atomic, if_length, timeout)

    async def open_session(self, *, timeout: float | None = None) -> str:
        """See Client.open_session."""
        return await self._open_session(timeout)

    async def append_in(self, session: str, values: Iterable[object], *, timeout: float | None = None) -> str:
        """See Client.append_in."""
        return await self._append_in(session, values, timeout)

    async def length(self, *, timeout: float | None = None) -> int:
        """See Client.length."""
        return await self._length(timeout)

    async def trim(self, before: int, *, timeout: float | None = None) -> int:
        """See Client.trim."""
        return await self._trim(before, timeout)

    def read(
        self,
        start: int | Literal["first"] = "first",
        limit: int | None = None,
        *,
        after: str | None = None,
        timeout: float | None = None,
    ) -> AsyncGenerator[Entry, None]:
        """See Client.read. Use it with async for."""
        return AsyncEntries(self._read(start, limit, after, timeout))

    def watch(
        self, start: int | Literal["first", "end"] = "end", *, after: str | None = None, timeout: float | None = None
    ) -> AsyncGenerator[Entry, None]:
        """See Client.watch. Use it with async for; "end" is the end of the list when that loop begins.

        Any task may call aclose on the result, also while it waits.
        """
        return AsyncEntries(self._watch(start, after, timeout))
