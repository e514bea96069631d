//go:build soak

package main

import _ "paxos/internal/lab/local/process" // for .ci/soak
