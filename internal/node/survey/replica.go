package survey

import (
	"fmt"

	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// replica copies the state of an acceptor's list, without its values: first the head of the last
// checkpoint, then the decisions after it. A learner by itself would begin with the acceptor's whole log.
type replica struct {
	cfg     Config
	list    *list.State
	source  proposer.Follower // the acceptor that is copied, and the instance to reach
	fetcher *fetch.Fetcher    // nil unless the head is being fetched
	learner *learner.Learner  // nil unless the decisions are being fetched
	err     error
}

func newReplica(cfg Config) replica {
	return replica{cfg: cfg, list: list.New(list.Options{SessionsOnly: true, Members: cfg.First})}
}

func (r *replica) step(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	if from.ID != r.source.ID || r.err != nil {
		return
	}
	switch msg := msg.(type) {
	case *protocol.Piece:
		if r.fetcher != nil {
			r.fetcher.Step(now, from, msg, out)
		}
	case *protocol.Decided, *protocol.Trimmed:
		if r.learner != nil {
			r.learner.Step(now, from, msg, out)
			r.apply(out)
		}
	}
}

// apply takes the learner's decisions from out.
func (r *replica) apply(out *protocol.Output) {
	for _, d := range out.Decided {
		var effects protocol.Effects
		r.list.Apply(d.Instance, d.Value, &effects)
		if effects.Unknown != nil {
			r.err = fmt.Errorf("apply instance %s: %w; upgrade this program", d.Instance, effects.Unknown)
			break
		}
	}
	out.Decided = nil
}

// tick advances the copy until it has reached the furthest acceptor. It returns when it is due again, if ever.
func (r *replica) tick(now protocol.Time, furthest proposer.Follower, out *protocol.Output) (protocol.Time, bool) {
	if r.list.Applied() >= furthest.Applied {
		r.fetcher = nil
		r.learner = nil
		return 0, false
	}
	if furthest.Applied > r.source.Applied || r.needsNewerHead() {
		r.source = furthest
		r.learner = nil
		r.fetcher = fetch.NewFetcher(fetch.FetcherConfig{Window: r.cfg.Window})
		r.fetcher.Start(now, peer(r.source.ID), out)
	}
	if r.fetcher != nil {
		r.fetcher.Tick(now, out)
		head, fetched := r.fetcher.TakeHead()
		if !fetched && r.fetcher.Failed() == nil { // it fails if the acceptor has no checkpoint yet
			return r.fetcher.Deadline()
		}
		if protocol.Instance(head.Number) > r.list.Applied() {
			r.restore(head.Data)
		}
		r.fetcher = nil
		r.startLearner(now, out)
	}
	r.learner.Tick(now, out)
	return r.learner.Deadline()
}

// needsNewerHead reports whether the source has dropped the next decision from its log.
func (r *replica) needsNewerHead() bool {
	if r.learner == nil {
		return false
	}
	_, _, behind := r.learner.Behind()
	return behind
}

func (r *replica) restore(data []byte) {
	head, _, _ := catchup.SplitTrailer(data)
	if err := r.list.Restore(head); err != nil {
		r.err = fmt.Errorf("read the checkpoint of acceptor %s: %w", r.source.ID, err)
	}
}

func (r *replica) startLearner(now protocol.Time, out *protocol.Output) {
	source := peer(r.source.ID)
	config := learner.Config{Quorum: r.cfg.Quorum, Peers: []protocol.Peer{source}, ReplyBytes: r.cfg.Window}
	r.learner = learner.New(config, r.list.Applied(), nil)
	// A learner asks only for instances that it knows to be decided.
	r.learner.Step(now, protocol.Sender{Peer: source}, &protocol.Decided{Applied: r.source.Applied}, out)
}
