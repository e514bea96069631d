"""The client against scripted bytes, for what real servers do not send."""

import asyncio
import contextlib
import gc
import json
import os
import socket
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from paxos_client import AsyncClient, Client, NotDone, OtherCluster, Trimmed
from paxos_client._connection import Connection
from paxos_client._retry import FIRST_BATCH, LARGEST_BATCH, Link
from paxos_client._servers import MOST_IDLE

PATIENCE = 60
CLUSTER = "0123456789abcdef"
HEADERS = f"Paxos-Cluster: {CLUSTER}\r\nPaxos-First: 10\r\nPaxos-Length: 12\r\nConnection: close\r\n".encode()
HEADERS += b"Content-Type: application/x-ndjson\r\n"
EVENTS = b"HTTP/1.1 200 OK\r\n\r\n"


def framings(status, body):
    """Returns a response with each way to mark its end."""
    head = b"HTTP/1.1 %d X\r\n%s" % (status, HEADERS)
    chunks = b"".join(b"%x;x=y\r\n%s\r\n" % (len(part), part) for part in (body[:2], body[2:]))
    return [
        head + b"content-length: %d\r\n\r\n%s" % (len(body), body),
        b"HTTP/1.1 103 Hints\r\n\r\n" + head + b"Transfer-Encoding: chunked\r\n\r\n" + chunks + b"0\r\nA: b\r\n\r\n",
        head + b"\r\n" + body,
    ]


class Test(unittest.TestCase):
    def setUp(self):
        self.threads = ThreadPoolExecutor()
        self.addCleanup(self.threads.shutdown)

    def listen(self):
        """Returns an address, and a function that returns the next connection with the head of its request."""
        listener = socket.create_server(("127.0.0.1", 0))
        listener.settimeout(PATIENCE)
        self.addCleanup(listener.close)

        def accept():
            connection = listener.accept()[0]
            connection.settimeout(PATIENCE)
            self.addCleanup(connection.close)
            return connection, connection.recv(4096).decode()

        return f"127.0.0.1:{listener.getsockname()[1]}", accept

    def client(self, *servers, kind=Client):
        """Returns a client that no timeout helps."""
        client = kind(servers, timeout=9 * PATIENCE, attempt_timeout=3 * PATIENCE)
        self.addCleanup(client._close)
        return client

    def test_a_response_may_be_cut_at_any_byte(self):
        def first_retained(log):
            with self.assertRaises(Trimmed) as caught:
                next(log.read(0))
            return caught.exception.first

        address, accept = self.listen()
        trimmed = json.dumps({"error": {"code": "trimmed", "message": "", "outcome": "not_done", "first": 10}}).encode()
        for status, body, call, want in [
            (200, b'{"length": 12}', Client.length, 12),
            (200, b"123\n", lambda log: [(e.cursor, e.value) for e in log.read(limit=1)], [(f"10@{CLUSTER}", 123)]),
            (410, trimmed, first_retained, 10),
        ]:
            for response in framings(status, body):
                for cut in range(len(response)):
                    result = self.threads.submit(call, self.client(address))
                    with accept()[0] as connection:
                        connection.sendall(response[:cut])
                    connection, request = accept()
                    with connection:
                        connection.sendall(framings(200, b"")[0] if "limit=0" in request else response)
                    self.assertEqual(result.result(PATIENCE), want, response[:cut])

    def test_an_invalid_response_is_passed_over(self):
        address, accept = self.listen()
        result = self.threads.submit(list, self.client(address).read(12))
        for response in [
            b"SSH-2.0\r\n\r\n",
            b"x" * 70_000,
            b"HTTP/1.1 200 OK\r\n" + HEADERS + b"Content-Length: -1\r\n\r\n",
            framings(200, b"1\n")[0],  # a value beyond the length
            framings(200, b"")[0],
        ]:
            accept()[0].sendall(response)
        self.assertEqual(result.result(PATIENCE), [])

    def test_a_watch_outlasts_one_pause_of_its_process(self):
        address, accept = self.listen()
        clock = time.monotonic
        pauses = []

        async def oversleep(_):
            pauses.append(10 * PATIENCE)
            raise socket.timeout

        with mock.patch("time.monotonic", lambda: clock() + sum(pauses)):
            with mock.patch("paxos_client._reader.Stream.lines", oversleep):
                entry = self.threads.submit(next, self.client(address).watch(0))
                accept()[0].sendall(EVENTS)
                accept()[0].sendall(EVENTS)
                self.assertIsInstance(entry.exception(PATIENCE), NotDone)

    def test_of_two_first_calls_only_one_chooses_the_cluster(self):
        address, accept = self.listen()
        log = self.client(address)
        response = framings(200, b'{"length": 12}')[0]
        late = self.threads.submit(log.length)
        connection, _ = accept()
        early = self.threads.submit(log.length)
        accept()[0].sendall(response)
        self.assertEqual(early.result(PATIENCE), 12)
        connection.sendall(response.replace(CLUSTER.encode(), b"f" * 16))
        self.assertIsInstance(late.exception(PATIENCE), OtherCluster)

    def test_a_cursor_is_checked_even_if_its_ids_do_not_reach_the_server(self):
        address, accept = self.listen()
        entry = self.threads.submit(next, self.client(address).read(after="10@" + "f" * 16))
        accept()[0].sendall(framings(200, b"1\n")[0])
        self.assertIsInstance(entry.exception(PATIENCE), OtherCluster)

    def test_a_watch_skips_no_entry(self):
        address, accept = self.listen()
        entry = self.threads.submit(next, self.client(address).watch(5))
        accept()[0].sendall(EVENTS + b"id: 6\ndata: 66\n\n")
        accept()[0].sendall(EVENTS + b"id: 5\ndata: 55\n\n")
        self.assertEqual(entry.result(PATIENCE).value, 55)

    def test_closing_a_watch_ends_its_wait_and_keeps_the_server(self):
        address, accept = self.listen()
        log = self.client(address, self.listen()[0])
        for answer in (b"", EVENTS, b""):
            watch = log.watch(0)
            entries = self.threads.submit(list, watch)
            connection, _ = accept()
            connection.sendall(answer)
            watch.close()
            self.assertEqual(entries.result(PATIENCE), [])

    def test_neither_a_second_waiter_nor_a_forked_process_disturbs_a_wait(self):
        address, accept = self.listen()
        watch = self.client(address).watch(0)
        entry = self.threads.submit(next, watch)
        if (child := os.fork()) == 0:
            try:
                watch.close()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        connection, _ = accept()
        self.assertRaisesRegex(ValueError, "another thread", next, watch)
        if (child := os.fork()) == 0:
            try:
                watch.close()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        connection.sendall(EVENTS + b"id: 0\ndata: 1\n\n")
        self.assertEqual(entry.result(PATIENCE).value, 1)

    def test_an_async_watch_keeps_its_request_until_it_is_dropped(self):
        address, accept = self.listen()

        async def poll():
            watch = self.client(address, kind=AsyncClient).watch(0)
            first = asyncio.ensure_future(watch.__anext__())
            connection, _ = await asyncio.to_thread(accept)
            with self.assertRaisesRegex(ValueError, "another thread or task"):
                await watch.__anext__()
            first.cancel()
            await asyncio.wait([first])
            connection.sendall(EVENTS + b"id: 0\ndata: 1\n\n")
            self.assertEqual((await asyncio.wait_for(watch.__anext__(), PATIENCE)).value, 1)
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(watch.__anext__(), 0.01)
            del watch, first
            await asyncio.sleep(0)  # until then, this task holds the exception that has woken it
            gc.collect()
            self.assertEqual(await asyncio.to_thread(connection.recv, 1), b"")

        asyncio.run(poll())

    def test_a_cancelled_loop_closes_its_watch(self):
        address, accept = self.listen()
        log = self.client(address, kind=AsyncClient)

        async def follow():
            try:
                async for _ in log.watch(0):
                    pass
            except asyncio.CancelledError as error:
                return error  # so the task keeps the traceback

        async def cancel():
            task = asyncio.ensure_future(follow())
            connection, _ = await asyncio.to_thread(accept)
            task.cancel()
            self.assertEqual(await asyncio.to_thread(connection.recv, 1), b"")

        asyncio.run(cancel())

    def test_a_crowd_of_calls_leaves_few_connections(self):
        address, accept = self.listen()
        log = self.client(address, kind=AsyncClient)
        crowd = range(2 * MOST_IDLE)

        async def calls():
            await asyncio.gather(*(log.length() for _ in crowd))

        with mock.patch.object(Connection, "close", autospec=True, side_effect=Connection.close) as close:
            done = self.threads.submit(asyncio.run, calls())
            for connection, _ in [accept() for _ in crowd]:
                connection.sendall(b'HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\n{"length": 1}')
            done.result(PATIENCE)
        self.assertEqual(len(crowd) - close.call_count, MOST_IDLE)

    def test_closing_the_client_ends_a_watch_that_waits(self):
        address, accept = self.listen()
        log = self.client(address)
        entries = self.threads.submit(list, log.watch(0))
        accept()
        log.close()
        self.assertEqual(entries.exception(PATIENCE).code, "closed")

    def test_a_watch_that_is_dropped_closes_its_connection(self):
        address, accept = self.listen()
        log = self.client(address)
        self.threads.submit(lambda: next(log.watch(0)))
        connection, _ = accept()
        connection.sendall(EVENTS + b"id: 0\ndata: 1\n\n")
        self.assertEqual(connection.recv(1), b"")

    def test_cancelled_calls_leave_a_frozen_server(self):
        frozen, accept_frozen = self.listen()
        address, accept = self.listen()
        log = self.client(frozen, address, kind=AsyncClient)

        async def calls():
            first = asyncio.ensure_future(log.length())
            await asyncio.to_thread(accept_frozen)
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(first, 0.3)
            return await log.length()

        length = self.threads.submit(asyncio.run, calls())
        accept()[0].sendall(framings(200, b'{"length": 12}')[0])
        self.assertEqual(length.result(PATIENCE), 12)

    def test_no_error_shows_a_password(self):
        address, _ = self.listen()
        for form in ["http://ada:%s@" + address, "ada:%s@" + address, "ftp://ada:%s@a", "http://ada:%s/x@a", "http://ada:%s x@a"]:
            server = form % "hunter2"
            with self.assertRaises((ValueError, NotDone)) as caught:
                self.client(server).length(timeout=0.01)
            self.assertNotIn("hunter2", "".join(traceback.format_exception(type(caught.exception), caught.exception, None)))

    def test_the_batch_follows_the_link_and_not_the_disk(self):
        for disk in (0.001, 1.5):
            link = Link(attempt_timeout=2)
            link.answered(40, disk)
            for rate, want in [(1e9, LARGEST_BATCH), (100_000, 50_000), (20_000, 10_000), (1e9, LARGEST_BATCH)]:
                link.answered(40, disk)
                for _ in range(4):
                    link.answered(link.batch_bytes, disk + link.batch_bytes / rate)
                link.answered(40, disk + 1)  # a small append during an election
                self.assertAlmostEqual(link.batch_bytes, want, delta=1)
            link.failed()
            self.assertEqual(link.batch_bytes, FIRST_BATCH)

    def test_batches_grow_again_when_a_disk_has_become_slow(self):
        for value in (100, 5000, 16_000):
            link = Link(attempt_timeout=2)
            link.answered(40, 0.001)
            for _ in range(15):
                link.answered(max(link.batch_bytes // value, 1) * value, 0.8)
            self.assertEqual(link.batch_bytes, LARGEST_BATCH, value)
