"""What the table of scenarios cannot express. 'go test -tags integration ./sdk' runs this with a server."""

import asyncio
import contextlib
import ctypes
import itertools
import json
import math
import os
import pickle
import signal
import socket
import sys
import threading
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest import mock

from paxos_client import AsyncClient, Client, ConditionFailed, Error, IndexLost, NotDone, OutcomeUnknown
from paxos_client._appender import Appender

SERVER = os.environ["LIST_SERVER"]
FORKS = [os.fork, ctypes.PyDLL(None).fork]  # the second runs no hook, as in uWSGI


class Test(unittest.TestCase):
    def client(self, *servers, **options):
        client = Client(servers or [SERVER], token=os.environ["LIST_TOKEN"] + "\n", **options)
        self.addCleanup(client.close)
        return client

    def stub(self, *responses):
        """Returns the address of a server that gives the responses in turn, and the bodies that it gets."""
        script = iter(responses)
        bodies = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                bodies.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                status, body = next(script)
                self.send_response(status)
                self.end_headers()
                self.wfile.write(json.dumps(body).encode())

            def log_message(self, *_):
                pass

        server = HTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}", bodies

    def test_bad_arguments_fail_at_once(self):
        log = self.client()
        length = log.length()
        for call in [
            lambda: Client(SERVER),
            lambda: Client([]),
            lambda: Client(["a:1,b:2"]),
            lambda: Client(["a:port"]),
            lambda: Client(["http://a"], tls=True),
            lambda: Client(["a"], token="x\ny"),
            lambda: log.append(float("nan")),
            lambda: log.append({1, 2}),
            lambda: log.append(1, if_length=False),
            lambda: log.append(1, timeout=0),
            lambda: log.append_all("text"),
            lambda: log.append_in(None, [1]),
            lambda: log.append_in(log.open_session(), "text"),
            lambda: log.read(-1),
            lambda: log.watch("last"),
            lambda: log.trim(1.5),
            lambda: Client([5000]),
            lambda: Client(["a"], token=b"x"),
            lambda: Client(["a"], tls="missing.pem"),
            lambda: Client(["a"], tls=__file__),
            lambda: Client(["a"], tls={"ca": "ca.pem"}),
            lambda: log.watch(after=5),
            lambda: log.watch(after=""),
            lambda: log.read(after="5@0123"),
        ]:
            with self.subTest(line=call.__code__.co_firstlineno), self.assertRaises((ValueError, TypeError)):
                call()
        self.assertEqual(log.length(), length)

    def test_a_watch_begins_at_the_end_of_the_list_when_it_is_created(self):
        log = self.client(f"http://{SERVER}/")
        log.append("old")
        watch = log.watch()
        log.append("new")
        self.assertEqual(next(watch).value, "new")
        watch.close()

    def in_child(self, fork, work):
        """Runs work in a forked process, where it must succeed."""
        deadline = time.monotonic() + 60
        while len(sys._current_frames()) > 1:  # a fork from C hangs if another thread waits for the interpreter
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.001)
        if (child := fork()) == 0:
            try:
                signal.alarm(60)
                work()
                os._exit(0)
            finally:
                traceback.print_exc()
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_a_forked_process_shares_neither_the_nonce_nor_the_session(self):
        for fork in FORKS:
            log = self.client()
            for _ in ("unused", "used"):
                first = log.length()
                self.in_child(fork, lambda: log.append("same"))
                self.in_child(fork, lambda: log.append("same"))
                self.assertEqual(log.append("same"), first + 2)

    @unittest.skipUnless(sys.platform == "linux", "only Linux shows when a thread is gone")
    def test_the_sender_is_gone_before_a_fork(self):
        ended = []
        run = Appender._run

        def lingering(appender):
            run(appender)
            time.sleep(0.1)  # as in the clean-up of OpenSSL
            ended.append(True)

        with mock.patch.object(Appender, "_run", lingering), mock.patch("paxos_client._fork.LONGEST_EXIT", 60):
            log = self.client()
            log.append(1)
            if (child := os.fork()) == 0:
                os._exit(0 if ended else 1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            with mock.patch.dict(sys.modules, uwsgi=mock.Mock(worker_id=lambda: 0)):
                log.append(2)
            self.assertEqual(len(ended), 2)

    def connects(self, count, call):
        """Returns the result of a call that must open a number of connections."""
        with mock.patch("socket.socket", wraps=socket.socket) as connect:
            result = call()
        self.assertEqual(connect.call_count, count)
        return result

    def test_a_forked_process_has_its_own_connections(self):
        log = self.client(attempt_timeout=60)
        log.length()
        for fork in FORKS:
            self.in_child(fork, lambda: self.connects(1, log.length))
            self.in_child(fork, log.close)
            self.connects(0, log.length)

    def test_a_forked_process_continues_a_watch_on_its_own_connection(self):
        log = self.client(attempt_timeout=60)
        for fork in FORKS:
            with contextlib.closing(log.watch(log.append("before"))) as watch:
                next(watch)
                log.append("after")
                self.in_child(fork, lambda: self.assertEqual(self.connects(1, watch.__next__).value, "after"))
                self.assertEqual(next(watch).value, "after")

    def test_a_forked_process_cannot_end_the_watch_of_its_parent(self):
        log = self.client(attempt_timeout=60)
        for fork in FORKS:
            watch = log.watch(log.append("before"))
            next(watch)
            self.in_child(fork, lambda: (log.close(), watch.close()))
            log.append("after")
            self.assertEqual(self.connects(0, watch.__next__).value, "after")

    def test_a_forked_process_does_not_reuse_the_connection_of_a_read(self):
        log = self.client(attempt_timeout=60)
        read = log.read(log.append("last"))
        next(read)
        for fork in FORKS:
            self.in_child(fork, lambda: (read.close(), self.connects(1, log.length)))

    def test_a_signal_handler_can_close_a_watch(self):
        log = self.client()
        for n in range(100):
            watch = log.watch()
            self.alarm(lambda *_: watch.close(), (1 + n % 30) / 100_000)
            self.assertEqual(list(watch), [])

    def test_no_token_can_be_none(self):
        with Client([SERVER], token=None, tls=None) as log:
            self.assertRaisesRegex(NotDone, "unauthorized", log.length)

    def test_cancellations_repeat_no_value_and_skip_no_entry(self):
        async def hurried(call, n):
            task = asyncio.ensure_future(call)
            await asyncio.sleep(n % 3 / 1000)
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                return await task

        async def run():
            async with AsyncClient([SERVER], token=os.environ["LIST_TOKEN"]) as log:
                first = await log.length()
                watch = log.watch(first)
                seen = []
                for n in range(200):
                    _, entry = await asyncio.gather(hurried(log.append(n), n), hurried(watch.__anext__(), n // 3))
                    seen += [entry] if entry else []
                last = await log.append("last")
                while not seen or seen[-1].index < last:
                    seen.append(await watch.__anext__())
                self.assertEqual(seen, [entry async for entry in log.read(first, last + 1 - first)])
                self.assertEqual(len(seen), len({entry.value for entry in seen}))

        asyncio.run(run())

    def test_an_async_watch_begins_at_the_end_of_the_list(self):
        async def run():
            async with AsyncClient([SERVER], token=os.environ["LIST_TOKEN"]) as log:
                await log.append("old")
                entry = asyncio.ensure_future(log.watch().__anext__())
                for _ in range(10_000):
                    await log.append("new")
                    if entry.done():
                        return entry.result().value

        self.assertEqual(asyncio.run(run()), "new")

    def alarm(self, handler, seconds):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, handler))
        signal.setitimer(signal.ITIMER_REAL, seconds)

    def test_interrupts_repeat_no_value(self):
        log = self.client()
        first = log.length()
        numbers = itertools.count()
        for n in range(300):
            with contextlib.suppress(KeyboardInterrupt):
                self.alarm(signal.default_int_handler, (1 + n % 30) / 100_000)
                log.append(next(numbers))
                time.sleep(60)
            log.append(next(numbers))
        values = [entry.value for entry in log.read(first)]
        self.assertEqual(len(values), len(set(values)))

    def test_a_signal_handler_can_close_the_client(self):
        for n in range(100):
            log = self.client()
            self.alarm(lambda *_: log.close(), (1 + n % 30) / 100_000)
            with self.assertRaisesRegex(Error, "closed"):
                for _ in range(10_000):
                    log.append(0)

    def test_timeouts_can_be_infinite(self):
        log = self.client(timeout=math.inf, attempt_timeout=math.inf)
        self.assertEqual(log.append(1, timeout=60) + 1, log.length())

    def test_an_error_can_be_sent_to_another_process(self):
        log = self.client()
        with self.assertRaises(ConditionFailed) as caught:
            log.append(1, if_length=1 << 40)
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).length, log.length())

    def test_a_batch_that_fails_halfway_is_not_reported_as_not_done(self):
        log = self.client()
        length = log.length()
        with self.assertRaises(OutcomeUnknown) as caught:
            log.append_all([0] * 1024 + ["x" * 20_000])
        self.assertEqual(caught.exception.indexes, list(range(length, length + 1024)))

    def test_close_ends_the_calls_of_other_threads(self):
        with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor() as threads:
            log = self.client(f"127.0.0.1:{silent.getsockname()[1]}")
            call = threads.submit(log.append, 1)
            with silent.accept()[0]:
                log.close()
                self.assertEqual((call.exception().code, call.exception().outcome), ("closed", "not_done"))
        self.assertRaises(NotDone, log.length)

    def test_close_ends_a_call_in_a_saved_session(self):
        with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor() as threads:
            log = self.client(f"127.0.0.1:{silent.getsockname()[1]}", attempt_timeout=60)
            call = threads.submit(log.append_in, self.client().open_session(), [1])
            with silent.accept()[0] as connection:
                self.assertIn(b"GET /v1/list/length", connection.recv(4096))
                connection.sendall(b'HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n{"length":0}')
                self.assertIn(b"POST /v1/list", connection.recv(4096))
                log.close()
                self.assertEqual(call.exception().code, "closed")

    def test_another_kind_of_server_is_passed_over_or_named(self):
        address, _ = self.stub((404, "<html>"), (404, "<html>"))
        self.client(address, SERVER).append(1)
        with self.assertRaisesRegex(NotDone, "status 404 is not from a list server"):
            self.client(address).append(1)
        with self.assertRaisesRegex(NotDone, "wrong_server"):
            self.client(tls=True).append(1)

    def test_a_value_without_its_index_has_used_its_number(self):
        lost = {"error": {"code": "forgotten", "message": "", "outcome": "done"}}
        address, bodies = self.stub((200, {"client": 2**53 + 1}), (410, lost), (200, {"indexes": [7]}))
        log = self.client(address)
        self.assertRaises(IndexLost, log.append, "a")
        self.assertEqual(log.append("b"), 7)
        self.assertEqual(bodies[-1], {"client": 2**53 + 1, "seq": 2, "values": ["b"]})
