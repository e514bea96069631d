//go:build soak

package main

import _ "paxos/internal/verify/counters" // for .ci/soak
