"""Reads HTTP/1.1 responses. http.client cannot wait in asyncio, and takes a head that was cut for a complete one.

A response that ends early raises ConnectionError, and an invalid one ValueError.
"""

from __future__ import annotations

import re
import sys

from ._connection import Connection, Wait

LONGEST_HEAD = 64 << 10
STATUS_LINE = re.compile(r"HTTP/(1\.[01]) (\d{3})\b")


class Response:
    def __init__(self, connection: Connection) -> None:
        self.status = 0
        self.headers: dict[str, str] = {}  # the names are in lower case
        self._connection = connection
        self._buffer = bytearray()
        self._keep_alive = False
        self._more_chunks = False
        self._until_closed = False  # the body has no announced end
        self._left = sys.maxsize  # bytes of the body, or of its current chunk

    def leaves_connection_idle(self) -> bool:
        """Reports whether the connection can carry another request."""
        return self._keep_alive and not (self._left or self._more_chunks or self._buffer)

    async def read_head(self, wait: Wait) -> None:
        while self.status < 200:  # a proxy may send interim responses
            first, *fields = (await self._until(b"\r\n\r\n", wait)).split("\r\n")
            status_line = STATUS_LINE.match(first)
            if not status_line:
                raise ValueError(f"not HTTP: {first[:40]!r}")
            version = status_line[1]
            self.status = int(status_line[2])
        for field in fields:
            name, _, value = field.partition(":")
            self.headers[name.lower()] = value.strip()
        self._keep_alive = version == "1.1" and "close" not in self.headers.get("connection", "").lower()
        if "chunked" in self.headers.get("transfer-encoding", "").lower():
            self._more_chunks = True
            self._left = 0
        elif "content-length" in self.headers:
            self._left = size(self.headers["content-length"], base=10)
        else:
            self._until_closed = True

    async def read(self, wait: Wait) -> bytes:
        """Returns the next part of the body, and nothing at its end."""
        if self._more_chunks and not self._left:
            await self._begin_chunk(wait)
        if self._left and not self._buffer:
            if self._until_closed:
                return await self._connection.receive(wait)
            await self._fill(wait)
        part = bytes(self._buffer[: self._left])
        del self._buffer[: len(part)]
        self._left -= len(part)
        return part

    async def _begin_chunk(self, wait: Wait) -> None:
        # The line break after the previous chunk reads as an empty line.
        line = await self._until(b"\r\n", wait) or await self._until(b"\r\n", wait)
        self._left = size(line.partition(";")[0], base=16)
        if not self._left:
            while await self._until(b"\r\n", wait):  # trailers
                pass
            self._more_chunks = False

    async def _until(self, end: bytes, wait: Wait) -> str:
        """Returns the text before an end, and consumes both."""
        while (at := self._buffer.find(end)) < 0:
            if len(self._buffer) > LONGEST_HEAD:
                raise ValueError(f"a head of more than {LONGEST_HEAD} bytes")
            await self._fill(wait)
        text = self._buffer[:at].decode("latin-1")
        del self._buffer[: at + len(end)]
        return text

    async def _fill(self, wait: Wait) -> None:
        data = await self._connection.receive(wait)
        if not data:
            raise ConnectionError("the connection was closed before the end of the response")
        self._buffer += data


def size(text: str, *, base: int) -> int:
    number = int(text, base)
    if number < 0:
        raise ValueError(f"a negative length: {text}")
    return number
