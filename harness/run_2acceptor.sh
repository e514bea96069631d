#!/usr/bin/env bash
# A run with 2 of the 3 acceptors, which are a majority: all values must be learned.
#
#   run_2acceptor.sh PROJECT COUNT
. "$(dirname -- "${BASH_SOURCE[0]}")/steps.sh"

setup "$@"
need_three_acceptors
acceptors=2
start_cluster
start_clients
finish
