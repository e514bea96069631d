package server

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"time"

	"paxos/internal/node"
)

// POST /v1/values takes plain values from programs such as log shippers. Its invariants:
//
//   - The whole body is checked before anything is appended. It is decoded twice, because
//     a list of its values could take many times the memory of its text.
//   - A part is submitted only after the previous one is applied. So success means that all
//     values are durable and in order, and a failure leaves a prefix of them.
//   - Once a value may be in the list, every error has the outcome unknown.
//   - Server.bodies bounds the bytes that have arrived, and Server.decoding what is made of them. A request that
//     holds a share of the latter waits only for the cluster: not for its sender, a turn or a further share.

const (
	// maxBulkBytes limits a body, before and after decompression. The default batches of rsyslog (10 MiB) and
	// Vector (10 MB, or about 11.2 MB with escapes) fit, and so does a value of MaxValueBytes.
	maxBulkBytes = 12 << 20
	// partBytes is the size at which a part with fewer than maxBatch values is submitted.
	partBytes = 1 << 20
	// decodingBytes is the size of Server.decoding. The largest body leaves space for small ones.
	decodingBytes = 16 << 20
	// decoderBytes covers the state of gzip, or the slices and positions of a part's values.
	decoderBytes = 64 << 10
	// maxGrowth is the size of a control character in a JSON string.
	maxGrowth = len(`\u0000`)
	// gzipMagic begins a gzip file. It is not valid UTF-8, so no body of values begins with it.
	gzipMagic = "\x1f\x8b"
)

// appendBulk handles POST /v1/values.
func (x *exchange) appendBulk() error {
	d, err := x.bulkDecoder()
	if err != nil {
		return err
	}
	text, release, err := x.bulkText()
	if err != nil {
		return err
	}
	d.text = text
	count, changed, err := x.appendInParts(d)
	release() // before the response, for which the client may be slow
	if err != nil {
		return err
	}
	// Shippers do not read the response, so the operator learns of a change here.
	x.s.metrics.changedLines.Add(float64(changed))
	if changed > 0 && d.keep == keepLines {
		x.s.changes.Warn(x.s.log, "kept bad lines as text", "client", x.r.RemoteAddr, "changed", changed)
	}
	x.out = fmt.Appendf(x.out[:0], `{"count": %d`, count)
	if changed > 0 || d.keep == keepAll {
		x.out = fmt.Appendf(x.out, `, "changed": %d`, changed)
	}
	x.out = append(x.out, "}\n"...)
	return x.reply()
}

// bulkDecoder returns a decoder with the settings of the request, but without its text.
func (x *exchange) bulkDecoder() (d decoder, err error) {
	q, err := x.waitingQuery()
	if err != nil {
		return d, err
	}
	d = decoder{limits: &x.s.limits}
	switch {
	case q.Get("lenient") == "true":
		d.keep = keepAll
	case q.Get("lenient") == "false":
		d.keep = keepNone
	case q.Has("lenient"):
		return d, bad("query parameter lenient must be true or false, not %.80q", q.Get("lenient"))
	}
	d.format, d.latin1, err = formatOf(x.r.Header)
	return d, err
}

// reportRefusal logs and counts a batch that would be refused again: a shipper drops it, or repeats it for ever.
func (x *exchange) reportRefusal(rt *route, err error) {
	if x.code/100 != 4 {
		return
	}
	x.s.metrics.refusedBatches.Inc()
	x.s.refusals.Warn(x.s.log, "refused a batch of values", append(x.origin(rt), "status", x.code, "error", err)...)
}

// bulkText returns the decompressed body. The memory for it and for one part is reserved until release is called.
func (x *exchange) bulkText() (text []byte, release func(), err error) {
	compressed, err := isGzip(x.r.Header)
	if err != nil {
		return nil, nil, err
	}
	if !compressed && bytes.HasPrefix(x.body, []byte(gzipMagic)) {
		return nil, nil, bad("the body looks like gzip; add the header Content-Encoding: gzip")
	}
	if !compressed {
		release, err = x.awaitMemory(partMemory(len(x.body)))
		return x.body, release, err
	}
	// The size in gzip's trailer may be false, and covers only the last member. So a first pass counts the bytes.
	// It reserves more than it needs, so that only a few such passes compete with the engine for the processors.
	if release, err = x.awaitMemory(partMemory(maxBulkBytes)); err != nil {
		return nil, nil, err
	}
	size, err := gunzip(io.Discard, x.body)
	release()
	if err != nil {
		return nil, nil, err
	}
	if release, err = x.awaitMemory(size + partMemory(size)); err != nil {
		return nil, nil, err
	}
	out := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead)) // with less, it would grow at the end
	_, _ = gunzip(out, x.body)                                  // the first pass has succeeded
	return out.Bytes(), release, nil
}

// partMemory estimates the memory for one part of a text: its values, and the engine's copy of them.
func partMemory(textBytes int) int { return decoderBytes + 2*min(maxGrowth*textBytes, partBytes) }

// awaitMemory reserves bytes of Server.decoding.
func (x *exchange) awaitMemory(size int) (release func(), err error) {
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return nil, err
	}
	defer cancel()
	began := time.Now()
	if x.s.decoding.Acquire(ctx, int64(size)) != nil {
		return nil, busy("too many large requests at once")
	}
	x.waited += time.Since(began)
	return func() { x.s.decoding.Release(int64(size)) }, nil
}

// gunzip decompresses all members of a body, and returns their size.
func gunzip(out io.Writer, body []byte) (int, error) {
	var size int64
	in, err := gzip.NewReader(bytes.NewReader(body))
	if err == nil {
		size, err = io.Copy(out, io.LimitReader(in, maxBulkBytes+1))
	}
	if err != nil {
		return 0, bad("the body is not complete and valid gzip, as its Content-Encoding states: %v", err)
	}
	if size > maxBulkBytes {
		return 0, bulkTooLarge()
	}
	return int(size), nil
}

func bulkTooLarge() *failure {
	return tooLarge("request body too large: the limit is %d bytes after decompression; send smaller batches", maxBulkBytes)
}

// appendInParts checks all values of a body, appends them, and returns their number, and the result of decoder.each.
func (x *exchange) appendInParts(d decoder) (total, changed int, err error) {
	var appended, size int
	if _, err := d.each(func([]byte) error { total++; return nil }); err != nil {
		return 0, 0, err
	}
	// Each part gets the whole timeout. With one deadline for all, a large body on slow
	// disks or links would never succeed, and each retry would append its beginning again.
	x.waited = 0
	changed, err = d.each(func(value []byte) error {
		x.payloads = append(x.payloads, value)
		size += len(value)
		count := len(x.payloads)
		if count < maxBatch && size < partBytes && appended+count < total {
			return nil
		}
		if _, err := x.appendPayloads(appendRequest{}); err != nil {
			f := failureOf(err)
			if f.Outcome == notDone && appended == 0 {
				return err
			}
			done := fmt.Sprintf("at least %d of %d values were appended", appended, total)
			if total == 1 {
				done = "the value may have been appended"
			}
			// The status of the cause may promise that nothing was done, or make a shipper drop the rest.
			return fmt.Errorf("%w: %s: %s", node.ErrUnknown, done, f.Message)
		}
		appended += count
		size = 0
		clear(x.payloads) // a pooled exchange must not keep the text in memory
		x.payloads = x.payloads[:0]
		return nil
	})
	return total, changed, err
}
