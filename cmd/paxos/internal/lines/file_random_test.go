package lines

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"paxos/internal/lab/testutil/size"
)

// If the file is only renamed, no end of a run may lose or repeat a value.
func TestRandomRenamesAndCrashesKeepEachValueOnce(t *testing.T) {
	for seed := range size.Among[uint64](40, 100, 400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := newRotating(t)
			r.ifGone = IfGone(seed % 2)
			var suffixes []string
			for run := range 8 {
				r.must(r.Flush(r.next))
				r.writeTo(r.next + random.Uint64N(3))
				switch random.IntN(4) {
				case 0:
					r.must(r.Close())
				case 1:
					r.kill()
				case 2:
					r.killAfter(random.IntN(5))
					appendTo = (*os.File).Write // in case the run was still overwriting
				default:
					r.must(r.file.Truncate(r.tail.After.Offset)) // the power fails
					r.kill()
					r.boot(fmt.Sprint(run))
				}
				if random.IntN(2) == 0 {
					suffixes = append(suffixes, fmt.Sprint(".", run))
					r.must(os.Rename(r.path, r.path+suffixes[len(suffixes)-1]))
				}
				r.start()
			}
			r.writeTo(r.next + 5)
			r.must(r.Close())
			var got, want string
			for _, suffix := range append(suffixes, "") {
				got += r.read(suffix)
			}
			for i := range r.next {
				want += fmt.Sprintln(i)
			}
			if got != want {
				t.Errorf("the files have %q; warnings: %s", got, &r.warnings)
			}
		})
	}
}
