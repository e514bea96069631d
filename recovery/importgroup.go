package recovery

import "paxos/server/value"

const (
	importBatch      = 1024      // values in a request
	importBatchBytes = 512 << 10 // bytes of their texts
	requestsPerSave  = 64        // full requests in a group; two groups are in memory
)

// request holds the values of one call to the list, or of several on a slow link.
type request struct {
	values []value.Value
	bytes  int
	sum    uint32 // of all lines up to the last value
}

// requestGroup holds the values of an import that one write of the journal records.
type requestGroup struct {
	requests []request
	values   uint64
	bytes    int
	firstSum uint32 // see Journal.SumFirst
}

// add adds a value. sum covers all lines up to it.
func (g *requestGroup) add(v value.Value, sum uint32) {
	size := len(v.String()) + 1
	if g.values == 0 || len(g.last().values) == importBatch || g.last().bytes+size > importBatchBytes {
		g.requests = append(g.requests, request{})
	}
	r := g.last()
	r.values = append(r.values, v)
	r.bytes += size
	r.sum = sum
	g.values++
	g.bytes += size
}

func (g *requestGroup) last() *request { return &g.requests[len(g.requests)-1] }

func (g *requestGroup) full() bool {
	return g.values >= requestsPerSave*importBatch || g.bytes >= requestsPerSave*importBatchBytes
}
