#!/usr/bin/env python3
"""Several processes book seats on a replicated list, never the same seat twice.

Usage: seats.py HOST:PORT...      (the list servers; see docs/servers/building.md)
"""

import sys
import time
from contextlib import suppress
from multiprocessing import Pool

from paxos_client import Client, ConditionFailed

SEATS = range(1, 61)
AGENTS = ["ada", "bob", "cy", "dee"]


class Hall:
    """The bookings in the list up to some length."""

    def __init__(self, log: Client) -> None:
        self.log = log
        self.holders: dict[int, str] = {}
        self.length = 0
        self.catch_up()

    def catch_up(self) -> None:
        """Applies the new values. The first read begins at the first retained one."""
        for entry in self.log.read(self.length or "first"):
            if "summary" in entry.value:
                self.holders = dict(entry.value["summary"])
            elif entry.value["seat"] in self.holders:
                raise RuntimeError(f"seat {entry.value['seat']} was booked twice")
            else:
                self.holders[entry.value["seat"]] = entry.value["agent"]
            self.length = entry.index + 1


def book(servers: list[str], agent: str) -> None:
    """Books the best free seat until the hall is full. All agents want the same seat."""
    with Client(servers) as log:
        hall = Hall(log)
        while free := [seat for seat in SEATS if seat not in hall.holders]:
            time.sleep(0.03)  # the customer hesitates
            with suppress(ConditionFailed):  # another agent was faster
                log.append({"seat": free[0], "agent": agent}, if_length=hall.length)
            hall.catch_up()


def summarize(servers: list[str]) -> None:
    """Replaces all bookings by one value. The condition fails if that would drop a booking."""
    with Client(servers) as log:
        hall = Hall(log)
        log.trim(log.append({"summary": sorted(hall.holders.items())}, if_length=hall.length))
    print(f"{len(hall.holders)} seats booked, each once; the list begins with their summary")


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    with Pool(len(AGENTS)) as pool:
        pool.starmap(book, [(sys.argv[1:], agent) for agent in AGENTS])
    summarize(sys.argv[1:])
