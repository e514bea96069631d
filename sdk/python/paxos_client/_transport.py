"""Single HTTP requests to the list servers, and the pace at which they are repeated."""

from __future__ import annotations

import json
import random
import ssl
import time
from collections import deque
from contextlib import contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Iterator, Sequence
from urllib.parse import urlsplit

from ._errors import Error, Outcome, failure
from ._fork import PerProcess

DEFAULT_PORT = 5000
LONGEST_ATTEMPT = 3600  # in seconds; a socket cannot wait for ever
ID_HEADERS = ("Paxos-Cluster", "Paxos-Founding")

# After these errors, another attempt or another server may succeed.
TEMPORARY = frozenset(
    {"bad_answer", "broken", "busy", "damaged", "internal", "out_of_turn", "timeout", "unavailable", "unreachable"}
)


class Server:
    """The address of a server, and the idle connections to it."""

    def __init__(self, address: str, tls: bool | ssl.SSLContext) -> None:
        is_url = "://" in address
        url = urlsplit(address if is_url else f"{'https' if tls else 'http'}://{address}")
        schemes = ("https",) if tls else ("http", "https")
        if not url.hostname or url.scheme not in schemes or "," in url.netloc or len(address.split()) != 1:
            raise ValueError(f"{address!r} is neither host:port nor a URL with {' or '.join(schemes)}")
        self.name = address
        self.prefix = url.path.rstrip("/")
        self.host = url.hostname
        self.port = url.port or ({"http": 80, "https": 443}[url.scheme] if is_url else DEFAULT_PORT)
        self.tls: ssl.SSLContext | None = None
        if url.scheme == "https":
            self.tls = tls if isinstance(tls, ssl.SSLContext) else ssl.create_default_context()
        self.idle: PerProcess[deque[HTTPConnection]] = PerProcess(deque, close_all)  # append and pop need no lock

    def connect(self, timeout: float) -> HTTPConnection:
        """Returns an open connection. Its errors mean that nothing was sent."""
        with suppress(IndexError):
            while not is_open(connection := self.idle.get().pop()):
                connection.close()
            return connection
        if self.tls:
            connection = HTTPSConnection(self.host, self.port, timeout=timeout, context=self.tls)
        else:
            connection = HTTPConnection(self.host, self.port, timeout=timeout)
        try:
            connection.connect()
        except (OSError, UnicodeError) as error:  # the latter for an invalid host name
            connection.close()
            without_tls = getattr(error, "reason", None) == "WRONG_VERSION_NUMBER"
            code = "wrong_server" if without_tls or isinstance(error, ssl.SSLCertVerificationError) else "unreachable"
            raise failure(code, f"server {self.name}: connect: {error}", "not_done") from error
        return connection


def close_all(idle: deque[HTTPConnection]) -> None:
    """Closes connections in this process. It sends nothing, so a parent can go on using them."""
    with suppress(IndexError):
        while True:
            idle.pop().close()


def is_open(connection: HTTPConnection) -> bool:
    """Reports whether the server has kept an idle connection. A request on a closed one would be in doubt."""
    try:
        connection.sock.setblocking(False)
        connection.sock.recv(1)
    except OSError as error:
        return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
    return False


class Transport:
    """Sends requests to one server until it fails, and then to the next. Threads may share it."""

    def __init__(self, servers: Sequence[str], token: str, tls: bool | ssl.SSLContext, attempt_timeout: float) -> None:
        if isinstance(servers, str) or not servers:
            raise ValueError('servers must be a list such as ["n1:5000", "n2:5000"]')
        if not (token.isascii() and token.isprintable()):
            raise ValueError("the token contains a line break or another special character")
        self.servers = [Server(address, tls) for address in servers]
        self.attempt_timeout = min(attempt_timeout, LONGEST_ATTEMPT)
        self.closed = False
        self._current = 0
        self._headers = {"Content-Type": "application/json"}
        if token:
            self._headers["Authorization"] = f"Bearer {token}"

    def check_open(self) -> None:
        if self.closed:
            raise failure("closed", "the client was closed", "not_done")

    def drop_connections(self) -> None:
        for server in self.servers:
            close_all(server.idle.get())

    @contextmanager
    def request(self, path: str, body: bytes | None, timeout: float) -> Iterator[HTTPResponse]:
        """Sends a request once, and provides its successful response. The timeout limits each wait.

        Failures to read or parse the response within the block are raised as an Error, too.
        """
        self.check_open()
        at = self._current
        try:
            with self._exchange(self.servers[at], path, body, timeout) as response:
                yield response
        except Error as error:
            if error.code in TEMPORARY or error.code in ("other_cluster", "wrong_server"):
                self._current = (at + 1) % len(self.servers)
            raise

    @contextmanager
    def _exchange(self, server: Server, path: str, body: bytes | None, timeout: float) -> Iterator[HTTPResponse]:
        # The server gives up a little earlier, so that its reason arrives in time.
        headers = {**self._headers, "Timeout": f"{max(round(900 * timeout), 1)}ms"}
        connection = server.connect(timeout)
        reusable = False
        try:
            connection.sock.settimeout(timeout)
            with suppress(ConnectionError, ssl.SSLEOFError):  # a server refuses a long body before it has read it
                connection.request("GET" if body is None else "POST", server.prefix + path, body, headers)
            with connection.getresponse() as response:
                if response.status != 200:
                    raise refusal(server, response)
                self._bind(server, response)
                yield response
                reusable = response.isclosed() and not response.will_close and not self.closed
        except (OSError, HTTPException) as error:
            raise failure("broken", f"server {server.name}: {error!r}", "unknown") from error
        except (ValueError, LookupError, TypeError) as error:
            raise failure("bad_answer", f"server {server.name}: invalid response: {error!r}", "unknown") from error
        finally:
            if reusable:
                server.idle.get().append(connection)
            else:
                connection.close()

    def _bind(self, server: Server, response: HTTPResponse) -> None:
        """Makes later requests name the cluster of the first response, so that another cluster refuses them."""
        for name in ID_HEADERS:
            value = response.headers[name]
            if value and self._headers.setdefault(name, value) != value:
                raise failure("other_cluster", f"server {server.name} has another {name}: {value}", "unknown")


def refusal(server: Server, response: HTTPResponse) -> Error:
    """Returns the error for a response whose status is not 200."""
    try:
        error = json.loads(response.read(64 << 10))["error"]
        # An expired session makes earlier attempts unknown, but the caller keeps track of those.
        outcome: Outcome = "not_done" if error.get("unsent") else error["outcome"]
        details = {name: error[name] for name in ("first", "length") if name in error}
        return failure(error["code"], f"server {server.name}: {error['message']}", outcome, **details)
    except (ValueError, LookupError, TypeError, AttributeError):
        passing = response.status >= 500 or response.status in (408, 429)  # as from a proxy
        message = f"server {server.name}: status {response.status} is not from a list server; check the address and TLS"
        return failure("bad_answer" if passing else "wrong_server", message, "unknown")


class Retry:
    """The attempts of one call."""

    def __init__(self, transport: Transport, timeout: float) -> None:
        self._transport = transport
        self._timeout = timeout
        self.restart()

    def restart(self) -> None:
        """Begins anew, because the call has made progress."""
        self._began = time.monotonic()
        self._failures = 0
        self._wrong_servers = 0

    def limit(self) -> float:
        """Returns the timeout of the next attempt. It grows, because all servers may be slow."""
        elapsed = time.monotonic() - self._began
        base = self._transport.attempt_timeout
        return max(min(max(base, elapsed / 2), 8 * base, self._timeout - elapsed), 0.001)

    def may_help(self, error: Error) -> bool:
        """Records a failure, and reports whether another attempt may succeed."""
        self._failures += 1
        self._wrong_servers = self._wrong_servers + 1 if error.code == "wrong_server" else 0
        if error.code == "wrong_server":
            return self._wrong_servers < len(self._transport.servers)
        return error.code in TEMPORARY and error.outcome != "done"

    def pause(self) -> bool:
        """Waits for up to 250 ms, at random so that clients spread out. Reports whether time is left."""
        pause = 0.001 * (1 << min(self._failures, 8)) * random.SystemRandom().uniform(0.5, 1)  # forks share a seed
        left = self._began + self._timeout - time.monotonic()
        time.sleep(max(min(pause, left), 0))
        return pause < left
