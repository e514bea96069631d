"""Appends three values at once, and reads them. Usage: example_asyncio.py HOST:PORT..."""

import asyncio
import sys

from paxos_client import AsyncClient


async def main() -> None:
    async with AsyncClient(sys.argv[1:]) as log:
        indexes = await asyncio.gather(*(log.append(n) for n in (10, 20, 30)))
        async for entry in log.read(start=indexes[0]):
            print(entry.index, entry.value)


asyncio.run(main())
