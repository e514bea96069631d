package play

import (
	"encoding/json"
	"testing"

	"paxos/internal/lab/testutil/size"
)

// triesAtMost is more than the search needs for three servers.
const triesAtMost = 600

func TestServersNeverDisagreeWithAllRules(t *testing.T) {
	for servers := minServers; servers <= 5; servers++ {
		s := search{setup: Setup{Servers: servers}}
		for s.tried < 60/size.Stride(10) {
			if s.step(); s.found != nil {
				text, _ := json.Marshal(s.result)
				t.Fatalf("two servers disagree: %s", text)
			}
		}
	}
}
