#!/usr/bin/env python3
"""Several processes book seats on a replicated list, never the same seat twice.

Usage: seats.py HOST:PORT...      (the list servers; see docs/building.md)
"""

import json
import random
import sys
import time
from http.client import HTTPException
from multiprocessing import Pool
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

SEATS = range(1, 61)
AGENTS = ["ada", "bob", "cy", "dee"]


class Hall:
    """The bookings in the list up to some length."""

    def __init__(self, servers: list[str]) -> None:
        self.servers = servers
        self.holders: dict[int, str] = {}
        self.length = 0

    def call(self, path: str, body: object = None) -> Any:
        """Sends a request to any server until one answers. Returns None if a condition fails."""
        data = None if body is None else json.dumps(body).encode()
        for _ in range(300):
            request = Request(f"http://{random.choice(self.servers)}{path}", data)
            try:
                with build_opener(ProxyHandler({})).open(request, timeout=5) as response:
                    return json.load(response)
            except HTTPError as error:
                if error.code == 412:
                    return None
                if error.code not in (429, 503):
                    raise RuntimeError(error.read().decode()) from None
            except (OSError, HTTPException):
                pass  # the server is down; with a condition, even an append is safe to repeat
            time.sleep(0.1)
        raise TimeoutError(f"no server answers {path}")

    def catch_up(self) -> None:
        """Applies the new values. The first read begins at the first retained one."""
        page = self.call(f"/v1/list?from={self.length}" if self.length else "/v1/list")
        for value in page["values"]:
            if "summary" in value:
                self.holders = dict(value["summary"])
            elif value["seat"] in self.holders:
                raise RuntimeError(f"seat {value['seat']} was booked twice")
            else:
                self.holders[value["seat"]] = value["agent"]
        self.length = page["next"]

    def append(self, value: object) -> bool:
        """Appends a value unless the list has grown since catch_up."""
        return self.call("/v1/list", {"value": value, "if_length": self.length}) is not None


def book(servers: list[str], agent: str) -> None:
    """Books the best free seat until the hall is full. All agents want the same seat."""
    hall = Hall(servers)
    hall.catch_up()
    while free := [seat for seat in SEATS if seat not in hall.holders]:
        time.sleep(0.03)  # the customer hesitates
        hall.append({"seat": free[0], "agent": agent})
        hall.catch_up()  # only the list shows who has won


def summarize(servers: list[str]) -> None:
    """Replaces all bookings by one value."""
    hall = Hall(servers)
    hall.catch_up()
    while not hall.append({"summary": sorted(hall.holders.items())}):
        hall.catch_up()
    hall.call("/v1/trim", {"before": hall.length})
    print(f"{len(hall.holders)} seats booked, each once; the list begins with their summary")


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    with Pool(len(AGENTS)) as pool:
        pool.starmap(book, [(sys.argv[1:], agent) for agent in AGENTS])
    summarize(sys.argv[1:])
