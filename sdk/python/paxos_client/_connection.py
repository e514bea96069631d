"""A TCP connection, with or without TLS."""

from __future__ import annotations

import os
import socket
import ssl
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Callable, TypeVar

from ._io import IO, RECEIVE_BYTES, Address

T = TypeVar("T")

SEND_BYTES = 16 << 10  # each such part that the network takes counts as progress


@dataclass(frozen=True)
class Wait:
    """How to wait for the network, and for how long."""

    io: IO
    silence: float  # the seconds that may pass without progress
    deadline: float  # in time.monotonic(), whatever the progress

    def timeout(self) -> float:
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise socket.timeout("timed out")
        return min(self.silence, left)


class Connection:
    """TLS runs in memory. So one connection serves both ways to wait, and gevent need not patch a context."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self.pid = os.getpid()
        self._socket = socket.socket(address.family)
        self._closing = threading.RLock()  # otherwise interrupt could meet a descriptor that is in use again
        self._tls: ssl.SSLObject | None = None
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()

    async def connect(self, wait: Wait) -> None:
        with suppress(OSError, AttributeError):  # not every system has these
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # Otherwise the kernel takes megabytes at once, and hides their progress.
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, 2 * SEND_BYTES)
        await wait.io.connect(self._socket, self.address, wait.timeout())

    async def start_tls(self, context: ssl.SSLContext, host: str, wait: Wait) -> None:
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        await self._drive_tls(self._tls.do_handshake, wait)

    async def send(self, data: bytes, wait: Wait) -> None:
        for at in range(0, len(data), SEND_BYTES):
            part = data[at : at + SEND_BYTES]
            if self._tls:
                await self._drive_tls(partial(self._tls.write, part), wait)
            else:
                await wait.io.send(self._socket, part, wait.timeout())

    async def receive(self, wait: Wait) -> bytes:
        """Returns the next bytes, and none at the end."""
        if not self._tls:
            return await wait.io.receive(self._socket, wait.timeout())
        try:
            return await self._drive_tls(partial(self._tls.read, RECEIVE_BYTES), wait)
        except ssl.SSLEOFError:  # many proxies close without notice; the reader checks that it has everything
            return b""

    async def _drive_tls(self, step: Callable[[], T], wait: Wait) -> T:
        """Moves bytes between TLS and the socket until a step succeeds."""
        while True:
            with suppress(ssl.SSLWantReadError):
                result = step()
                await self._flush_tls(wait)
                return result
            await self._flush_tls(wait)
            data = await wait.io.receive(self._socket, wait.timeout())
            if not data:
                raise ssl.SSLEOFError(ssl.SSL_ERROR_EOF, "the server closed the connection")
            self._incoming.write(data)

    async def _flush_tls(self, wait: Wait) -> None:
        if self._outgoing.pending:
            await wait.io.send(self._socket, self._outgoing.read(), wait.timeout())

    def is_open(self) -> bool:
        """Reports whether the server has kept an idle connection. A request on a closed one would be in doubt."""
        try:
            self._socket.setblocking(False)
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def interrupt(self) -> None:
        """Ends the wait of another thread or task, which then closes the connection."""
        if self.pid == os.getpid():  # a shutdown would also end the connection for the parent
            with self._closing, suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        """Closes the connection in this process. It sends nothing, so a parent can go on using it."""
        with self._closing:
            self._socket.close()
