package servers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/size"
)

// The token changes while a server waits for its founding, serves, or waits for a rebuild.
func TestARevokedTokenIsRefusedInEveryPhaseOfAServer(t *testing.T) {
	for seed := range size.Among[uint64](3, 6, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 0))
				pods := newPods(t, 3)
				file := tokenFile(t, "first")
				p := pods[r.IntN(len(pods))]
				p.token = "first"
				for round := range 4 {
					p.start("--token-file", file)
					time.Sleep(time.Duration(1+r.IntN(3000)) * time.Millisecond)
					next := fmt.Sprint("token", round)
					writeFile(t, file, next)
					time.Sleep(3 * pollFiles)
					for _, other := range pods {
						if other != p {
							other.start("--token-file", file)
						}
					}
					for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
						if answer := p.request("/v1/status", ""); strings.HasPrefix(answer, "401") {
							break
						} else if strings.HasPrefix(answer, "200") || time.Now().After(end) {
							t.Fatalf("round %d: the revoked token gets %.60s", round, answer)
						}
					}
					p.token = next
					for _, other := range pods {
						other.await("/readyz", "", "200 OK")
					}
					for _, other := range pods {
						other.stop()
					}
					if lost := []string{"nothing", ".", datadir.Database}[r.IntN(3)]; lost != "nothing" {
						ok(t, os.RemoveAll(filepath.Join(p.dir, lost)))
					}
				}
			})
		})
	}
}
