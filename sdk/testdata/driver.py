"""Executes the requests of drivers_test.go with a Python client: one line of JSON in, one out.

The argument is the class: Client, whose calls run in threads, or AsyncClient.
"""

import asyncio
import json
import socket
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor

import paxos_client

CLASSES = {
    paxos_client.NotDone: "not done",
    paxos_client.OutcomeUnknown: "unknown",
    paxos_client.ConditionFailed: "condition failed",
    paxos_client.Trimmed: "trimmed",
    paxos_client.OtherCluster: "other cluster",
}
Client = getattr(paxos_client, sys.argv[1])
BLOCKS = Client is paxos_client.Client


def strict_context(create=ssl.create_default_context, **options):
    """Checks certificates as Python does from 3.13 on."""
    context = create(**options)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    return context


ssl.create_default_context = strict_context


def run(method, *args, **options):
    return asyncio.to_thread(method, *args, **options) if BLOCKS else method(*args, **options)


async def next_of(found):
    if BLOCKS:
        return await run(next, found, None)
    async for entry in found:
        return entry


async def entries(found, count=None):
    got = {"entries": []}
    while len(got["entries"]) != count and (e := await next_of(found)):
        got["entries"].append(f"{e.index}={json.dumps(e.value, ensure_ascii=False, separators=(',', ':'))}")
        got["cursor"] = e.cursor
    return got


def resolve_to(hosts):
    real = socket.getaddrinfo

    def getaddrinfo(name, *args, **options):
        is_ours = name == "list.test" and not options.get("flags")
        return [address for host in (hosts if is_ours else [name]) for address in real(host, *args, **options)]

    socket.getaddrinfo = getaddrinfo


class Driver:
    client = None

    async def open(self, r):
        if self.client:
            await run(self.client.close)
        if "hosts" in r:
            resolve_to(r["hosts"])
        self.client = Client(r["servers"], token=r["token"], tls=r.get("authority"))

    async def append(self, r):
        values = [json.loads(text) for text in r["values"]]
        options = {"if_length": r.get("ifLength"), "timeout": r["timeout"] / 1000}
        if len(values) == 1:
            return {"numbers": [await run(self.client.append, values[0], **options)]}
        return {"numbers": await run(self.client.append_all, values, atomic=r.get("atomic", False), **options)}

    async def session(self, r):
        return {"session": await run(self.client.open_session)}

    async def resume(self, r):
        values = map(json.loads, r.get("values", []))
        try:
            return {"session": await run(self.client.append_in, r["session"], values, timeout=r["timeout"] / 1000)}
        except ValueError as e:
            return {"class": "bad argument", "message": str(e)}

    async def together(self, r):
        async def lane(steps):
            return [await self.handle(step) for step in steps]

        return {"lanes": await asyncio.gather(*map(lane, r["lanes"]))}

    async def length(self, r):
        return {"numbers": [await run(self.client.length, timeout=r["timeout"] / 1000)]}

    async def trim(self, r):
        return {"numbers": [await run(self.client.trim, r["start"], timeout=r["timeout"] / 1000)]}

    async def read(self, r):
        return await entries(self.client.read(r["start"], r.get("count"), after=r.get("after"), timeout=r["timeout"] / 1000))

    async def watch(self, r):
        self.watching = self.client.watch(r["start"], after=r.get("after"), timeout=r["timeout"] / 1000)

    async def next(self, r):
        return await entries(self.watching, r["count"])

    async def interrupt(self, r):
        waiting = asyncio.ensure_future(entries(self.watching))
        await asyncio.sleep(0.1)
        await run(self.watching.close if BLOCKS else self.watching.aclose)
        return await waiting

    async def handle(self, r):
        try:
            return await getattr(self, r["op"])(r) or {}
        except paxos_client.Error as e:
            details = [getattr(e, name) for name in ("first", "length") if hasattr(e, name)]
            return {"class": CLASSES[type(e)], "code": e.code, "message": str(e), "numbers": details}


async def serve(driver, request):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(32))  # a thread for each lane
    return await driver.handle(request)


driver = Driver()
for line in sys.stdin.buffer:  # each request has an event loop of its own, which clients and watches must outlast
    print(json.dumps(asyncio.run(serve(driver, json.loads(line)))), flush=True)
