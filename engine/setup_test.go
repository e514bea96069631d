package engine_test

import (
	"log"

	"paxos/internal/lab/local/servers"
)

// address returns a free loopback address.
func address() string {
	free, err := servers.FreeAddresses(1)
	if err != nil {
		log.Fatal(err)
	}
	return free[0]
}
