"""The two ways to wait: by blocking a thread, and in asyncio.

The logic of both clients is written once, as coroutines that wait only through an IO. With BLOCKING they never
suspend, so finish runs them without an event loop.

Names in socket, queue and time are looked up at each use, because a gevent worker replaces them after the import.
"""

from __future__ import annotations

import asyncio
import queue
import socket
import threading
import time
from contextlib import suppress
from typing import Any, Awaitable, Coroutine, NamedTuple, Protocol, TypeVar, cast

T = TypeVar("T")

RECEIVE_BYTES = 64 << 10
LONGEST_WAIT = threading.TIMEOUT_MAX / 2  # longer ones overflow


class Address(NamedTuple):
    family: int
    target: tuple[Any, ...]  # the argument of connect


class Signal(Protocol):
    """Wakes one waiter, from any thread."""

    def set(self) -> None: ...

    async def wait(self, timeout: float) -> None:
        """Returns when the signal is set, or the time is over."""


class IO(Protocol):
    """Timeouts are in seconds, and raise socket.timeout."""

    async def resolve(self, host: str, port: int, timeout: float) -> list[Address]: ...

    async def connect(self, sock: socket.socket, address: Address, timeout: float) -> None: ...

    async def send(self, sock: socket.socket, data: bytes, timeout: float) -> None: ...

    async def receive(self, sock: socket.socket, timeout: float) -> bytes: ...

    async def sleep(self, seconds: float) -> None: ...

    def signal(self) -> Signal: ...


def addresses_of(host: str, port: int, flags: int = 0) -> list[Address]:
    found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=flags)
    return [Address(family, target) for family, _, _, _, target in found]


def finish(call: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that waits only through BLOCKING."""
    try:
        call.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking call was suspended")


class BlockingSignal:
    def __init__(self) -> None:
        self._queue: queue.SimpleQueue[None] = queue.SimpleQueue()  # unlike threading.Event, it survives signal handlers

    def set(self) -> None:
        self._queue.put(None)

    async def wait(self, timeout: float) -> None:
        with suppress(queue.Empty):
            self._queue.get(timeout=min(timeout, LONGEST_WAIT))


class Blocking:
    async def resolve(self, host: str, port: int, timeout: float) -> list[Address]:
        return addresses_of(host, port)  # only the system's resolver can limit this

    async def connect(self, sock: socket.socket, address: Address, timeout: float) -> None:
        sock.settimeout(timeout)
        sock.connect(address.target)

    async def send(self, sock: socket.socket, data: bytes, timeout: float) -> None:
        sock.settimeout(timeout)
        sock.sendall(data)

    async def receive(self, sock: socket.socket, timeout: float) -> bytes:
        sock.settimeout(timeout)
        return sock.recv(RECEIVE_BYTES)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def signal(self) -> Signal:
        return BlockingSignal()


class AsyncioSignal:
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._event = asyncio.Event()

    def set(self) -> None:
        with suppress(RuntimeError):  # the loop is closed, so nothing waits
            self._loop.call_soon_threadsafe(self._event.set)

    async def wait(self, timeout: float) -> None:
        timer = self._loop.call_later(min(timeout, LONGEST_WAIT), self._event.set)
        try:
            await self._event.wait()
        finally:
            timer.cancel()


class Asyncio:
    """It uses plain sockets, which belong to no event loop. So a client can outlast a loop, or serve several."""

    async def resolve(self, host: str, port: int, timeout: float) -> list[Address]:
        with suppress(socket.gaierror):  # an IP address needs no thread
            return addresses_of(host, port, socket.AI_NUMERICHOST)
        return await within(timeout, asyncio.to_thread(addresses_of, host, port))

    async def connect(self, sock: socket.socket, address: Address, timeout: float) -> None:
        sock.setblocking(False)
        await within(timeout, asyncio.get_running_loop().sock_connect(sock, address.target))

    async def send(self, sock: socket.socket, data: bytes, timeout: float) -> None:
        sock.setblocking(False)
        await within(timeout, asyncio.get_running_loop().sock_sendall(sock, data))

    async def receive(self, sock: socket.socket, timeout: float) -> bytes:
        sock.setblocking(False)
        return await within(timeout, asyncio.get_running_loop().sock_recv(sock, RECEIVE_BYTES))

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def signal(self) -> Signal:
        return AsyncioSignal()


async def within(timeout: float, step: Awaitable[T]) -> T:
    """Is like asyncio.wait_for, which can swallow a cancellation before Python 3.12."""
    task = asyncio.ensure_future(step)
    try:
        await asyncio.wait([task], timeout=timeout)
        if not task.done():
            raise socket.timeout("timed out")
    except (asyncio.CancelledError, socket.timeout):
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)  # the loop must forget the socket before it is closed
        raise
    return task.result()


BLOCKING: IO = Blocking()
ASYNCIO: IO = Asyncio()
