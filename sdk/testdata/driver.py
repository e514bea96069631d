"""Executes the requests of drivers_test.go with the Python client: one line of JSON in, one out."""

import json
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import islice

import paxos_client

CLASSES = {
    paxos_client.NotDone: "not done",
    paxos_client.OutcomeUnknown: "unknown",
    paxos_client.ConditionFailed: "condition failed",
    paxos_client.Trimmed: "trimmed",
    paxos_client.OtherCluster: "other cluster",
}


class Driver:
    client = None

    def open(self, r):
        if self.client:
            self.client.close()
        tls = "authority" in r and ssl.create_default_context(cafile=r["authority"])
        self.client = paxos_client.Client(r["servers"], token=r["token"], tls=tls)

    def append(self, r):
        values = [json.loads(text) for text in r["values"]]
        options = {"if_length": r.get("ifLength"), "timeout": r["timeout"] / 1000}
        if len(values) == 1:
            return {"numbers": [self.client.append(values[0], **options)]}
        return {"numbers": self.client.append_all(values, atomic=r.get("atomic", False), **options)}

    def together(self, r):
        with ThreadPoolExecutor(len(r["lanes"])) as threads:
            return {"lanes": list(threads.map(lambda lane: [self.handle(step) for step in lane], r["lanes"]))}

    def length(self, r):
        return {"numbers": [self.client.length(timeout=r["timeout"] / 1000)]}

    def trim(self, r):
        return {"numbers": [self.client.trim(r["start"], timeout=r["timeout"] / 1000)]}

    def read(self, r):
        return entries(self.client.read(r["start"], r.get("count"), timeout=r["timeout"] / 1000))

    def watch(self, r):
        self.watching = self.client.watch(r["start"])

    def next(self, r):
        return entries(islice(self.watching, r["count"]))

    def handle(self, r):
        try:
            return getattr(self, r["op"])(r) or {}
        except paxos_client.Error as e:
            details = [getattr(e, name) for name in ("first", "length") if hasattr(e, name)]
            return {"class": CLASSES[type(e)], "code": e.code, "message": str(e), "numbers": details}


def entries(found):
    return {"entries": [f"{e.index}={json.dumps(e.value, ensure_ascii=False, separators=(',', ':'))}" for e in found]}


driver = Driver()
for line in sys.stdin.buffer:
    print(json.dumps(driver.handle(json.loads(line))), flush=True)
