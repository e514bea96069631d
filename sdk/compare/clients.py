"""Generates load with a Python client: python3 clients.py CLIENT HOST:PORT. See internal/lab/compare/measure/clients.go."""

from __future__ import annotations

import json
import secrets
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPResponse
from typing import Any, Iterator

from paxos_client import Client


class Ours:
    def __init__(self, address: str) -> None:
        self._log = Client([address])
        self.append = self._log.append

    def replay(self, start: int, count: int) -> Iterator[Any]:
        return (entry.value for entry in self._log.read(start, count))


class Plain(threading.local):
    """A connection for each thread, without sessions, retries or deadlines."""

    def __init__(self, address: str) -> None:
        self._connection = HTTPConnection(address)

    def _send(self, method: str, path: str, body: bytes | None = None) -> HTTPResponse:
        self._connection.request(method, path, body)
        response = self._connection.getresponse()
        if response.status != 200:
            raise OSError(f"{method} {path}: {response.read()!r}")
        return response

    def append(self, value: object) -> Any:
        return json.load(self._send("POST", "/v1/list", json.dumps({"value": value}).encode()))

    def replay(self, start: int, count: int) -> Iterator[Any]:
        with self._send("GET", f"/v1/list?format=ndjson&from={start}&limit={count}") as response:
            for line in response:
                yield json.loads(line.decode())


def run(client: Ours | Plain, start: int, replay: int, callers: int, bytes: int, seconds: float) -> int:
    """Runs a phase, and returns the number of its values."""
    characters = bytes - len('{"text":""}')
    if replay:
        first = done = 0
        for value in client.replay(start, replay):
            number = int(value["text"][:16], 16)
            if done == 0:
                first = number
            if len(value["text"]) != characters or number != first + done:
                raise ValueError(f"value {done} is {value}")
            done += 1
        return done

    end = time.monotonic() + seconds

    def append_until_end(_: int) -> int:
        value = {"text": secrets.token_hex(characters)[characters:]}
        done = 0
        while done == 0 or time.monotonic() < end:
            client.append(value)
            done += 1
        return done

    with ThreadPoolExecutor(callers) as threads:
        return sum(threads.map(append_until_end, range(callers)))


if __name__ == "__main__":
    name, address = sys.argv[1:]
    client: Ours | Plain = Ours(address) if name == "paxos-python" else Plain(address)
    for line in sys.stdin:
        print(run(client, **json.loads(line)), flush=True)
