"""How long an attempt may take, whether another follows, and how much it carries: see docs/servers/clients.md."""

from __future__ import annotations

import math
import random
import time

from ._errors import Error
from ._io import IO
from ._servers import Method, Servers

# After these errors, another attempt or another server may succeed.
TEMPORARY = frozenset(
    {"bad_answer", "broken", "busy", "damaged", "internal", "out_of_turn", "timeout", "unavailable", "unreachable"}
)

SHORTEST_SILENCE = 0.25  # in seconds; a shorter one is no sign of a failure

# In bytes.
SMALLEST_BATCH = 4 << 10
FIRST_BATCH = 32 << 10
LARGEST_BATCH = 512 << 10  # half of the servers' limit on a body
ORDINARY_VALUE = 16 << 10  # the largest one without --max-value
MOST_HIDDEN = 2 << 20  # what tunnels and proxies may have taken but not delivered
MIB = 1 << 20

BATCHES_PER_ATTEMPT = 4  # so many full batches must cross the link within the attempt timeout
FASTEST_GROWTH = 4  # from one batch to the next


class Retry:
    """The attempts of one call."""

    def __init__(self, servers: Servers, method: Method, timeout: float) -> None:
        self._method = method
        self._servers = servers
        self.timeout = timeout
        self.restart()

    def restart(self) -> None:
        """Begins anew, because the call has made progress."""
        self._began = time.monotonic()
        self.deadline = self._began + self.timeout
        self._failures = 0
        self._wrong_servers = 0
        self._excused = False

    def excuse(self) -> None:
        """Begins anew when a watch breaks off, once until the next progress: this process may have been paused."""
        if not self._excused:
            self.restart()
            self._excused = True

    def silence(self, timeout: float) -> float:
        """Returns how long the next attempt may make no progress, for a caller with this timeout."""
        now = time.monotonic()
        base = self._servers.attempt_timeout
        grown = min(max(base, (now - self._began) / 2), 8 * base)  # all servers may be slow
        needed = 2 * max(self._servers.latest_wait[self._method], now - self._began)
        share = max(timeout / 3, SHORTEST_SILENCE, needed)  # it leaves time for another server
        return max(min(grown, share, self.deadline - now), 0.001)

    def may_help(self, error: Error) -> bool:
        """Records a failure, and reports whether another attempt may succeed."""
        self._failures += 1
        self._wrong_servers = self._wrong_servers + 1 if error.code == "wrong_server" else 0
        if error.code == "wrong_server":
            return self._wrong_servers < len(self._servers.all)
        return error.code in TEMPORARY and error.outcome != "done"

    async def pause(self, io: IO) -> bool:
        """Waits for up to 250 ms, at random so that clients spread out. Reports whether time is left."""
        pause = 0.001 * (1 << min(self._failures, 8)) * random.SystemRandom().uniform(0.5, 1)  # forks share a seed
        await io.sleep(max(min(pause, self.deadline - time.monotonic()), 0))
        return time.monotonic() < self.deadline


class Link:
    """The size of a batch that suits the link to the servers."""

    def __init__(self, attempt_timeout: float) -> None:
        self.batch_bytes = FIRST_BATCH
        self._target = attempt_timeout / BATCHES_PER_ATTEMPT
        self._overhead = math.inf  # what distance and disks cost, whatever the size

    def answered(self, size: int, seconds: float) -> None:
        """Records the time of a request with so many bytes of values."""
        if self.batch_bytes < size <= ORDINARY_VALUE:
            # The request could not have been smaller. One of twice the size shows whether the link or the disk is slow.
            self._overhead = seconds
            self.batch_bytes = 2 * size
            return
        if seconds < self._overhead or size <= SMALLEST_BATCH:  # the latter notices a disk that has become slow
            self._overhead = seconds
        transfer = max(seconds - self._overhead, self._target / FASTEST_GROWTH)
        fits = int(size * self._target / transfer)
        if transfer > self._target or fits > self.batch_bytes:
            self.batch_bytes = min(max(fits, SMALLEST_BATCH), LARGEST_BATCH)

    def failed(self) -> None:
        self.batch_bytes = min(self.batch_bytes, FIRST_BATCH)

    def stretch(self, size: int) -> float:
        """Returns the factor for the wait after a body: the servers must store it, and it may still be in buffers."""
        return 1 + size / MIB + min(size, MOST_HIDDEN) / (BATCHES_PER_ATTEMPT * self.batch_bytes)
