//go:build soak

package main

import _ "paxos/internal/lab/counters" // for .ci/soak
