"""One request to one server."""

from __future__ import annotations

import json
import socket
import ssl
import time
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from typing import Any, Callable, Iterator, TypeVar

from ._connection import Connection, Wait
from ._errors import Error, Outcome, failure
from ._http import Response
from ._retry import SHORTEST_SILENCE, TEMPORARY
from ._servers import Method, Servers

T = TypeVar("T")

CLUSTER = "paxos-cluster"
FOUNDING = "paxos-founding"
ORIGIN = r"[0-9a-f]{16}(?:\.[0-9a-f]{16})?"  # both ids, as a cursor or a session names them

LONGEST_JSON = 1 << 20
SEND_STRETCH = 4  # limits Request.stretch during the upload; full buffers on the way take more only in bursts


def ids_in(origin: str) -> dict[str, str]:
    return {name: value for name, value in zip((CLUSTER, FOUNDING), origin.split(".")) if value}


def origin_of(ids: dict[str, str]) -> str:
    return ".".join(ids[name] for name in (CLUSTER, FOUNDING) if name in ids)


@dataclass(frozen=True)
class Request:
    path: str
    body: bytes = b""  # makes it a POST
    stretch: float = 1  # the factor for the wait for the response
    ids: dict[str, str] = field(default_factory=dict)  # of the cluster that must answer, in place of the client's

    @property
    def method(self) -> Method:
        return "POST" if self.body else "GET"


class Attempt:
    """Use call. For a long response, use send and read it within translating_errors, and then close."""

    def __init__(self, servers: Servers, wait: Wait) -> None:
        self.wait = wait
        self.connection: Connection | None = None
        self.seconds = 0.0  # from the first byte of the request to the head of the response
        self._servers = servers
        self._server = servers.current
        self._response: Response | None = None  # once its head is complete
        self._reusable = True
        self._interrupted = False
        self._began = time.monotonic()

    async def call(self, request: Request, take: Callable[[Any], T]) -> T:
        """Returns what take makes of the JSON of a successful response."""
        with closing(self), self.translating_errors():
            return take(json.loads(await self._body(await self.send(request))))

    @contextmanager
    def translating_errors(self) -> Iterator[None]:
        """Raises failures to read or parse a response as an Error, and leaves a path that has failed."""
        try:
            yield
        except Error as error:
            if error.code in TEMPORARY or error.code in ("other_cluster", "wrong_server"):
                self._leave()
            raise
        except OSError as error:
            self._leave()
            raise self._failure("broken", repr(error), "unknown") from error
        except (ValueError, LookupError, TypeError) as error:
            self._leave()
            raise self._failure("bad_answer", f"invalid response: {error!r}", "unknown") from error
        except BaseException:
            # Callers that cancel sooner than an attempt ends must get away from a frozen server, too.
            if not self._response and time.monotonic() - self._began >= SHORTEST_SILENCE:
                self._leave()
            raise

    async def send(self, request: Request) -> Response:
        """Sends the request, and returns its response if that has status 200."""
        self._check_wanted()
        try:
            idle = self._server.take_idle()
            connection = self._use(idle) if idle else await self._connect()
            self._check_wanted()  # an interruption may have come before there was a connection
            response = await self._exchange(connection, request)
        finally:
            waited = time.monotonic() - self._began
            self._servers.latest_wait[request.method] = max(self._servers.latest_wait[request.method], waited)
        self._response = response
        if response.status != 200:
            raise self._refusal(response, await self._body(response))
        self._bind(request, response)
        self._servers.latest_wait[request.method] = waited  # a quick failure tells nothing about the other servers
        return response

    def interrupt(self) -> None:
        """Makes the attempt fail, from any thread. That does not count against its server."""
        self._interrupted = True
        if connection := self.connection:
            connection.interrupt()

    def close(self) -> None:
        connection = self.connection
        self.connection = None  # before the check of _interrupted, so that an idle connection is never interrupted
        if not connection:
            return
        busy = self._servers.busy.get()
        inherited = connection not in busy
        busy.discard(connection)
        complete = self._response is not None and self._response.leaves_connection_idle()
        if complete and self._reusable and not (inherited or self._interrupted or self._servers.closed):
            self._server.keep_idle(connection)
        else:
            connection.close()

    def _check_wanted(self) -> None:
        self._servers.check_open()
        if self._interrupted:
            raise failure("closed", "the call was closed", "not_done")

    def _use(self, connection: Connection) -> Connection:
        self.connection = connection
        self._servers.busy.get().add(connection)
        return connection

    def _leave(self) -> None:
        self._reusable = False
        if not self._interrupted:
            self._servers.leave(self._server, self.connection)

    def _failure(self, code: str, message: str, outcome: Outcome, **details: int) -> Error:
        return failure(code, f"server {self._server.name}: {message}", outcome, **details)

    async def _connect(self) -> Connection:
        """Opens a connection. Its errors mean that nothing was sent."""
        try:
            connection = await self._reach_an_address()
            if self._server.tls:
                await connection.start_tls(self._server.tls, self._server.host, self.wait)
            return connection
        except (OSError, UnicodeError) as error:  # the latter for an invalid host name
            without_tls = getattr(error, "reason", None) in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
            code = "wrong_server" if without_tls or isinstance(error, ssl.SSLCertVerificationError) else "unreachable"
            raise self._failure(code, f"connect: {error}", "not_done") from error

    async def _reach_an_address(self) -> Connection:
        server = self._server
        addresses = server.in_order(await self.wait.io.resolve(server.host, server.port, self.wait.timeout()))
        # The time suffices for two silent addresses, such as one for IPv6 and one for IPv4.
        tries = min(len(addresses), 2)
        wait = replace(self.wait, silence=self.wait.silence / tries)
        for address in addresses:
            self._check_wanted()
            try:
                connection = self._use(Connection(address))
                await connection.connect(wait)
                return connection
            except OSError as error:
                last_error = error
            self.close()
            server.avoid(address)
            if isinstance(last_error, socket.timeout):
                tries -= 1
            if not tries:
                break
        raise last_error

    async def _exchange(self, connection: Connection, request: Request) -> Response:
        began = time.monotonic()
        sending = replace(self.wait, silence=self.wait.silence * min(request.stretch, SEND_STRETCH))
        answering = replace(self.wait, silence=self.wait.silence * request.stretch)
        try:
            await connection.send(self._head(request, answering.timeout()) + request.body, sending)
        except ConnectionError:  # a server refuses a long body before it has read it
            self._reusable = False
        response = Response(connection)
        await response.read_head(answering)
        self.seconds = time.monotonic() - began
        return response

    def _head(self, request: Request, timeout: float) -> bytes:
        headers = {
            "Host": self._server.host_header(),
            "Accept-Encoding": "identity",
            "Timeout": f"{max(round(900 * timeout), 1)}ms",  # a little less, so that the server's reason arrives in time
            **self._servers.authorization,
            **self._servers.ids,
            **request.ids,
        }
        if request.body:
            headers["Content-Type"] = "application/json"
            headers["Content-Length"] = str(len(request.body))
        fields = "".join(f"{name.title()}: {value}\r\n" for name, value in headers.items())
        return f"{request.method} {self._server.prefix}{request.path} HTTP/1.1\r\n{fields}\r\n".encode("latin-1")

    async def _body(self, response: Response) -> bytearray:
        body = bytearray()
        while len(body) < LONGEST_JSON and (part := await response.read(self.wait)):
            body += part
        return body

    def _bind(self, request: Request, response: Response) -> None:
        """Makes later requests name the cluster of the first response, so that another cluster refuses them."""
        for name in (CLUSTER, FOUNDING):
            value = response.headers.get(name)
            # A proxy may have dropped the ids of the request.
            if value and (request.ids.get(name, value) != value or self._servers.ids.setdefault(name, value) != value):
                raise self._failure("other_cluster", f"it has another {name.title()}: {value}", "unknown")

    def _refusal(self, response: Response, body: bytearray) -> Error:
        """Returns the error for a response whose status is not 200."""
        with suppress(ValueError, LookupError, TypeError, AttributeError):
            error = json.loads(body)["error"]
            # An expired session makes earlier attempts unknown, but the caller keeps track of those.
            outcome: Outcome = "not_done" if error.get("unsent") else error["outcome"]
            details = {name: error[name] for name in ("first", "length") if name in error}
            return self._failure(error["code"], error["message"], outcome, **details)
        if CLUSTER in response.headers:  # a proxy that announces no length hides a cut
            return self._failure("bad_answer", f"status {response.status} with an incomplete body", "unknown")
        if response.status == 413:
            message = "a proxy has refused the request as too large; raise its limit, in nginx client_max_body_size"
            return self._failure("too_large", message, "not_done")
        passing = response.status >= 500 or response.status in (408, 429)  # as from a proxy
        message = f"status {response.status} is not from a list server; check the address and TLS"
        return self._failure("bad_answer" if passing else "wrong_server", message, "unknown")
