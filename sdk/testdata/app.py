"""A web application for hosts_test.go. As in real ones, its clients are created, and used, before the workers fork."""

import os

from paxos_client import AsyncClient, Client

SERVERS = [os.environ["LIST_SERVER"]]
OPTIONS = {"token": os.environ["LIST_TOKEN"], "tls": os.environ["LIST_AUTHORITY"], "timeout": 20}

log = Client(SERVERS, **OPTIONS)
async_log = AsyncClient(SERVERS, **OPTIONS)
log.append("started")


def wsgi(environ, start_response):
    """/append appends the same value each time, which workers with one session would take for retries.

    /await waits for the value "end", and must leave its worker free meanwhile. Both return the index.
    """
    if environ["PATH_INFO"] == "/append":
        index = log.append("same")
    else:
        index = next(entry.index for entry in log.watch(log.append("waiting")) if entry.value == "end")
    start_response("200 OK", [("Connection", "close")])
    return [b"%d" % index]


async def asgi(scope, receive, send):
    if scope["path"] == "/append":
        index = await async_log.append("same")
    else:
        async for entry in async_log.watch(await async_log.append("waiting")):
            if entry.value == "end":
                index = entry.index
                break
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": b"%d" % index})
