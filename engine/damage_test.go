package engine

import (
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/storage/kv"
)

// flipAll flips a bit of every value in a bucket of a stopped node's database.
func flipAll(t *testing.T, n *testNode, bucket kv.Bucket) {
	db, err := kv.OpenBolt(filepath.Join(n.options.Dir, datadir.Database), false)
	must(t, err)
	defer db.Close()
	must(t, db.Update(func(tx kv.Tx) error {
		flipped := map[string][]byte{}
		must(t, tx.Each(bucket, nil, func(key, value []byte) error {
			flipped[string(key)] = append([]byte{value[0] ^ 1}, value[1:]...)
			return nil
		}))
		if len(flipped) == 0 {
			t.Errorf("the bucket %s is empty", bucket)
		}
		for key, value := range flipped {
			must(t, tx.Put(bucket, []byte(key), value))
		}
		return nil
	}))
}

func TestANodeGetsItsStateBackAfterDamage(t *testing.T) {
	t.Parallel()
	const count = 4 << 10
	for _, bucket := range []kv.Bucket{format.BucketChunks, format.BucketImages} {
		t.Run(string(bucket), simulated(func(t *testing.T) {
			nodes := newNodes(t, 3)
			if bucket == format.BucketImages {
				often(nodes)
			}
			startAll(nodes)
			overwrite(t, nodes[0], count)
			agree(t, nodes, count)
			n := nodes[2]
			if bucket == format.BucketImages {
				dropped(t, n, 1) // so it cannot do without an image
			}
			n.stop()
			flipAll(t, n, bucket)
			n.start()
			agree(t, nodes, count)
			eventually(t, "the status has the repair", func() bool {
				i := n.Status().Integrity
				return i.Repairs > 0 && i.Damaged == 0
			})
		}))
	}
}
