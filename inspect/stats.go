package inspect

import (
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/protocol"
	"paxos/wal"
)

// Stats contains sizes and size distributions of a store.
type Stats struct {
	Damaged  []Finding       `json:"damaged,omitempty"` // parts that could not be counted; at most 100
	Log      LogSummary      `json:"log"`
	Database DatabaseSummary `json:"database"`
	// UsedPages and FreePages are the numbers of database pages, of PageBytes
	// each. BytesUsed is the number of bytes in use in the used pages.
	UsedPages uint64 `json:"used_pages"`
	FreePages uint64 `json:"free_pages"`
	BytesUsed int64  `json:"bytes_used"`
	Depth     int    `json:"depth"` // levels of the deepest tree
	HeadBytes uint64 `json:"head_bytes"`
	Chunks    uint64 `json:"chunks"`
	// ChunkBytes is the size of the chunks as stored, RawBytes that
	// of their content. Ratio is RawBytes divided by ChunkBytes.
	ChunkBytes int64   `json:"chunk_bytes"`
	RawBytes   int64   `json:"raw_bytes"`
	Ratio      float64 `json:"ratio"`
	// Compacted is nil if the store is damaged.
	Compacted *Compacted `json:"compacted,omitempty"`
	// LogLimit is the size of the log beyond which the running process compacts it, in bytes.
	// It is 0 if no process has reported it: a store does not record it.
	LogLimit int64 `json:"log_limit_bytes,omitempty"`

	Distributions []Distribution `json:"distributions"`
}

// Compacted is the part of the chunks that the database holds itself. For the others it refers to votes in the log.
type Compacted struct {
	Chunks     uint64 `json:"chunks"`
	ChunkBytes int64  `json:"chunk_bytes"` // as stored
	RawBytes   int64  `json:"raw_bytes"`   // of their content
}

// Distribution is the distribution of a size. Its figures are rounded up by at most 1/64.
type Distribution struct {
	Name  string `json:"name"`
	Unit  string `json:"unit"`
	Count uint64 `json:"count"`
	P50   int64  `json:"p50"`
	P90   int64  `json:"p90"`
	P99   int64  `json:"p99"`
	Max   int64  `json:"max"`
}

// sizes is a histogram of sizes. One nanosecond represents one unit.
type sizes struct{ stats.Histogram }

func (s *sizes) add(n int) { s.Add(time.Duration(n), 1) }

func (s *sizes) distribution(name, unit string) Distribution {
	q := func(x float64) int64 { return int64(s.Quantile(x)) }
	return Distribution{name, unit, s.Count(), q(0.5), q(0.9), q(0.99), int64(s.Max())}
}

// Stats reads the complete store and returns its sizes.
func (f *Folder) Stats() (Stats, error) { return summarizeAll([]*Folder{f}, f.stats) }

func (f *Folder) stats() (st Stats, err error) {
	var inLog []uint64
	err = f.readWithState(func(state *State) (err error) {
		st = Stats{Log: f.logSummary(state), Database: f.databaseSummary(), HeadBytes: state.Saved.HeadBytes}
		if f.running() {
			st.LogLimit = f.first.host.logLimit
		}
		if inLog, err = f.chunksInLog(); err != nil {
			return err
		}
		return f.pageStats(&st)
	})
	if err == nil {
		err = f.logStats(&st)
	}
	if err == nil {
		err = f.listStats(&st, inLog)
	}
	if st.Damaged = f.damage; len(st.Damaged) > 0 { // a chunk whose reference is unreadable would count as compacted
		st.Compacted = nil
	}
	return st, err
}

// chunksInLog returns the numbers of the chunks that refer to the log, in ascending order. The caller is within a read.
func (f *Folder) chunksInLog() (numbers []uint64, err error) {
	err = f.values(format.BucketInLog, nil, func(v stored) error {
		if n, err := format.DecodeNumberKey(v.key); err != nil {
			f.reportDatabase(v.at, "reference %x: %v", v.key, err)
		} else {
			numbers = append(numbers, n)
		}
		return nil
	})
	return numbers, err
}

func (f *Folder) logStats(st *Stats) error {
	var records, batchRecords, batchBytes, commands sizes
	bytes := int64(0)
	err := f.Log(wal.Position{}, func(e *LogEntry) error {
		switch e.Kind {
		case wal.KindRecord:
			bytes += e.Bytes
			records.add(len(e.Payload))
			if v, ok := e.Record.(*protocol.Voted); ok {
				commands.add(DescribeValue(v.Vote.Value).Commands)
			}
		case wal.KindCommit:
			batchRecords.add(int(e.Records))
			batchBytes.add(int(bytes + e.Bytes))
			bytes = 0
		}
		return nil
	})
	st.Distributions = append(st.Distributions,
		records.distribution("record in the log", "bytes"), batchRecords.distribution("batch in the log (one fdatasync)", "records"),
		batchBytes.distribution("batch in the log (one fdatasync)", "bytes"), commands.distribution("value in the log", "commands"))
	return err
}

// pageStats counts the pages and the bytes in use.
func (f *Folder) pageStats(st *Stats) error {
	if !f.first.hasMeta {
		return nil
	}
	w := f.walk()
	w.Data = func(_, n int64) { st.BytesUsed += n }
	err := w.Each(w.Root(), nil, func(e *pages.Element) error {
		if tree, ok := f.tree(e); ok {
			return w.Values(tree, nil, func(*pages.Element) error { return f.advanceSlowly(0) })
		}
		return nil
	})
	if err != nil {
		return err
	}
	w.Rest()
	st.UsedPages, st.FreePages, st.Depth = w.Stats.Branches+w.Stats.Leaves+w.Stats.Freelist+2, w.Stats.Free, w.Stats.Depth
	return nil
}

func (f *Folder) listStats(st *Stats, inLog []uint64) error {
	var chunks, entries sizes
	st.Compacted = new(Compacted)
	err := f.Chunks(0, func(c *Chunk) error {
		st.Chunks++
		st.ChunkBytes += int64(c.Bytes)
		st.RawBytes += int64(c.RawBytes)
		if _, refers := slices.BinarySearch(inLog, c.Number); !refers {
			st.Compacted.Chunks++
			st.Compacted.ChunkBytes += int64(c.Bytes)
			st.Compacted.RawBytes += int64(c.RawBytes)
		}
		chunks.add(c.Bytes)
		return nil
	})
	if err == nil {
		err = f.Entries(0, func(_ uint64, payload []byte) error {
			entries.add(len(payload))
			return nil
		})
	}
	if st.ChunkBytes > 0 {
		st.Ratio = float64(st.RawBytes) / float64(st.ChunkBytes)
	}
	st.Distributions = append(st.Distributions, chunks.distribution("chunk of the list, as stored", "bytes"), entries.distribution("entry of the list", "bytes"))
	return err
}
