#!/usr/bin/env python3
"""Runs a role for a harness that calls: python3 src/main.py -r ROLE -p ID

Copy this folder to src/ in the project. The roles read logs/config.json.
For a latency plot, set PAXOS_WINDOW=1: each client then sends one value at a time.
"""

import argparse
import os
import sys
from pathlib import Path


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-r", "--role", required=True, choices=["acceptor", "learner", "proposer", "client"])
    parser.add_argument("-p", "--pid", required=True, metavar="ID", type=int, help="the number of the role, from 1")
    parser.add_argument("-b", "--batch-size", metavar="N", type=int, help="ignored: the leader sizes its batches by the load")
    parser.add_argument("--debug", action="store_true", help="log each message and decision")
    return parser.parse_args()


def main() -> None:
    arguments = parse_arguments()
    role, number = arguments.role, str(arguments.pid)
    flags = ["--log-level", "trace"] if arguments.debug else []
    if role == "client":
        flags += ["--latency-file", f"logs/latency_client{number}"]
    # The harness ends the roles with `pkill -f`, so each step up to the binary keeps this command line.
    name = " ".join(["python3", *sys.argv])
    environment = {**os.environ, "PAXOS_PROCESS_NAME": name}
    if role == "learner":  # the harness compares its stderr with the values, too
        environment["PAXOS_STDERR"] = f"logs/paxos-learner-{number}.log"
    script = Path(__file__).resolve().with_name("role.sh")
    os.execvpe("bash", [name, str(script), role, number, "logs/config.json", *flags], environment)


if __name__ == "__main__":
    main()
