"""What all calls of a client share: its servers, the path that works, and the connections."""

from __future__ import annotations

import math
import os
import re
import ssl
import time
from collections import deque
from contextlib import suppress
from typing import Literal, Sequence, Union
from urllib.parse import quote, urlsplit

from ._connection import Connection
from ._errors import failure
from ._fork import PerProcess
from ._io import Address

Method = Literal["GET", "POST"]
TLS = Union[bool, str, "os.PathLike[str]", ssl.SSLContext, None]

DEFAULT_PORT = 5000
MOST_IDLE = 32  # connections to one server
LONGEST_ATTEMPT = 3600  # in seconds; a socket cannot wait for ever


class Server:
    """The name of a server, and the idle connections to it."""

    def __init__(self, address: str, tls: ssl.SSLContext | None) -> None:
        if not isinstance(address, str):
            raise TypeError(f'a server must be a string such as "n1:5000", not a {type(address).__name__}')
        self.name = re.sub(r"(?s)^(\w+://)?.*@", r"\1", address)  # for errors, which must not show a password
        is_url = "://" in address
        schemes = ("https",) if tls else ("http", "https")
        invalid = ValueError(f"{self.name!r} is neither host:port nor a URL with {' or '.join(schemes)}")
        try:
            url = urlsplit(address if is_url else f"{schemes[0]}://{address}")
            port = url.port
        except ValueError:  # its text may have a part of the password
            raise invalid from None
        if not url.hostname or url.scheme not in schemes or "," in url.netloc or len(address.split()) != 1:
            raise invalid
        self.prefix = quote(url.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
        self.host = url.hostname
        self._usual_port = 443 if url.scheme == "https" else 80
        self.port = port or (self._usual_port if is_url else DEFAULT_PORT)
        self.tls = (tls or ssl.create_default_context()) if url.scheme == "https" else None
        self.idle: PerProcess[deque[Connection]] = PerProcess(deque, close_all)  # append and pop need no lock
        self._failed_at: dict[Address, float] = {}

    def host_header(self) -> str:
        host = f"[{self.host.partition('%')[0]}]" if ":" in self.host else self.host.encode("idna").decode()
        return host if self.port == self._usual_port else f"{host}:{self.port}"

    def take_idle(self) -> Connection | None:
        with suppress(IndexError):
            while not (connection := self.idle.get().pop()).is_open():
                connection.close()
            return connection
        return None

    def keep_idle(self, connection: Connection) -> None:
        idle = self.idle.get()
        idle.append(connection)
        if len(idle) > MOST_IDLE:
            with suppress(IndexError):  # other threads have taken them all
                idle.popleft().close()

    def avoid(self, address: Address) -> None:
        self._failed_at[address] = time.monotonic()

    def in_order(self, addresses: list[Address]) -> list[Address]:
        """Returns the present addresses of the name, with the latest failure last. It forgets all others."""
        failed_at = {address: self._failed_at.get(address, -math.inf) for address in addresses}
        self._failed_at = failed_at
        return sorted(addresses, key=lambda address: failed_at[address])


def close_all(idle: deque[Connection]) -> None:
    with suppress(IndexError):
        while True:
            idle.pop().close()


def context_of(tls: TLS) -> ssl.SSLContext | None:
    if not tls:
        return None
    if isinstance(tls, int):
        return ssl.create_default_context()
    if isinstance(tls, (str, os.PathLike)):
        try:
            return ssl.create_default_context(cafile=tls)
        except OSError as error:
            raise ValueError(f"tls: read {os.fspath(tls)!r}: {error}; name the PEM file of your authority") from None
    if not hasattr(tls, "wrap_bio"):  # not isinstance, because gevent replaces the class
        raise TypeError(f"tls must be True, the path of a PEM file or an ssl.SSLContext, not a {type(tls).__name__}")
    return tls


def authorization(token: str | None) -> dict[str, str]:
    """Returns the header for a token, if there is one."""
    if token is None:
        return {}
    if not isinstance(token, str):
        raise TypeError(f"the token must be a string or None, not a {type(token).__name__}")
    token = token.removeprefix("\ufeff").strip()  # as editors save it
    if not (token.isascii() and token.isprintable()):
        raise ValueError("the token contains a line break or another special character")
    return {"Authorization": f"Bearer {token}"} if token else {}


class Servers:
    """Requests go to one server until it fails, and then to the next. Threads may share this."""

    def __init__(self, addresses: Sequence[str], token: str | None, tls: TLS, attempt_timeout: float) -> None:
        if isinstance(addresses, str) or not addresses:
            raise ValueError('servers must be a list such as ["n1:5000", "n2:5000"]')
        context = context_of(tls)
        self.all = [Server(address, context) for address in addresses]
        self.current = self.all[0]
        self.authorization = authorization(token)
        self.ids: dict[str, str] = {}  # of the cluster that answered first, by header
        self.attempt_timeout = min(attempt_timeout, LONGEST_ATTEMPT)
        # In seconds: the wait for the latest success, or a longer one since. Reads may be quick while writes are slow.
        self.latest_wait: dict[Method, float] = {"GET": 0, "POST": 0}
        self.busy: PerProcess[set[Connection]] = PerProcess(set)
        self.closed = False

    def check_open(self) -> None:
        if self.closed:
            raise failure("closed", "the client was closed", "not_done")

    def leave(self, server: Server, connection: Connection | None) -> None:
        """Makes the next attempt take another path than one that has failed."""
        if connection:
            server.avoid(connection.address)
        if self.current is server:  # calls that fail together move on only once
            self.current = self.all[(self.all.index(server) + 1) % len(self.all)]
        self._close_idle()  # whatever has ended one connection may have ended them all

    def drop_connections(self) -> None:
        for connection in self.busy.get().copy():
            connection.interrupt()
        self._close_idle()

    def _close_idle(self) -> None:
        for server in self.all:
            close_all(server.idle.get())
