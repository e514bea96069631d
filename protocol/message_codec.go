package protocol

import "slices"

// The message bodies. Encoders and decoders list the fields in wire order.

func (*Open) Type() MessageType            { return TypeOpen }
func (m *Open) appendBody(b []byte) []byte { return append(b, m.Nonce[:]...) }
func (m *Open) decodeBody(r *reader)       { m.Nonce = r.nonce() }
func (m *Open) valid() bool                { return true }

func (*Opened) Type() MessageType { return TypeOpened }
func (m *Opened) appendBody(b []byte) []byte {
	return appendU64(append(b, m.Nonce[:]...), uint64(m.Session))
}
func (m *Opened) decodeBody(r *reader) { m.Nonce, m.Session = r.nonce(), SessionID(r.u64()) }
func (m *Opened) valid() bool          { return m.Session != 0 }

func (*Submit) Type() MessageType { return TypeSubmit }
func (m *Submit) valid() bool     { return m.Run.Check() == nil }

func (*Acks) Type() MessageType { return TypeAcks }
func (m *Acks) appendBody(b []byte) []byte {
	b = appendUv(b, uint64(len(m.Acks)))
	for _, a := range m.Acks {
		b = appendUv(b, uint64(a.Session))
		b = appendUv(b, uint64(a.Through))
	}
	return b
}
func (m *Acks) decodeBody(r *reader) {
	m.Acks = readN(r, r.count(2), func() Ack { return Ack{SessionID(r.uvarint()), Seq(r.uvarint())} })
}
func (m *Acks) valid() bool {
	return !slices.ContainsFunc(m.Acks, func(a Ack) bool { return a.Session == 0 })
}

func (*Expired) Type() MessageType            { return TypeExpired }
func (m *Expired) appendBody(b []byte) []byte { return appendU64(b, uint64(m.Session)) }
func (m *Expired) decodeBody(r *reader)       { m.Session = SessionID(r.u64()) }
func (m *Expired) valid() bool                { return m.Session != 0 }

func (*PreVote) Type() MessageType            { return TypePreVote }
func (m *PreVote) appendBody(b []byte) []byte { return appendU64(b, m.Round) }
func (m *PreVote) decodeBody(r *reader)       { m.Round = r.u64() }
func (m *PreVote) valid() bool                { return m.Round > 0 }

func (*PreVoteResponse) Type() MessageType { return TypePreVoteResponse }
func (m *PreVoteResponse) appendBody(b []byte) []byte {
	b = appendU64(b, m.Round)
	b = appendBool(b, m.Granted)
	return appendBallot(b, m.Promised)
}
func (m *PreVoteResponse) decodeBody(r *reader) {
	m.Round, m.Granted, m.Promised = r.u64(), r.bool(), r.ballot()
}
func (m *PreVoteResponse) valid() bool {
	return m.Round > 0 && (m.Promised.IsZero() || m.Promised.Valid())
}

func (*Prepare) Type() MessageType { return TypePrepare }
func (m *Prepare) appendBody(b []byte) []byte {
	b = appendBallot(b, m.Ballot)
	b = appendU64(b, uint64(m.From))
	b = appendU32(b, uint32(m.Target))
	return appendBindings(b, m.Pins)
}
func (m *Prepare) decodeBody(r *reader) {
	m.Ballot, m.From, m.Target, m.Pins = r.ballot(), r.instance(), NodeID(r.u32()), r.bindings()
}
func (m *Prepare) valid() bool { return m.Ballot.Valid() && m.From > 0 && validBindings(m.Pins) }

func (*Promise) Type() MessageType { return TypePromise }

// marksShift is how far to the left the marks of the payloads in a Promise's votes are repeated in the
// number of these votes. Versions that do not know a mark check the values in all other messages. They
// take this number for impossible, so that none of them proposes such a payload.
const marksShift = 5

func (m *Promise) marks() (marks uint64) {
	for _, v := range m.Votes {
		marks |= v.Value.marks()
	}
	return marks << marksShift
}

func (m *Promise) appendBody(b []byte) []byte {
	b = appendBallot(b, m.Ballot)
	b = appendU64(b, uint64(m.From))
	b = appendU64(b, uint64(m.Next))
	b = appendU64(b, uint64(m.Trim))
	b = appendBindings(b, m.Pins)
	b = appendUv(b, uint64(len(m.Votes))|m.marks())
	for _, v := range m.Votes {
		b = appendVote(b, v)
	}
	return b
}
func (m *Promise) decodeBody(r *reader) {
	m.Ballot, m.From, m.Next, m.Trim, m.Pins = r.ballot(), r.instance(), r.instance(), r.instance(), r.bindings()
	count := r.uvarint()
	m.Votes = readN(r, r.fit(count&^(markBits<<marksShift), VoteOverhead-2), r.vote)
	if count != uint64(len(m.Votes))|m.marks() {
		r.failed = true
	}
}

// valid also checks that the votes are in ascending order
// and within the page's range. Rule 5 depends on it.
func (m *Promise) valid() bool {
	if !m.Ballot.Valid() || m.From == 0 || m.Next != 0 && m.Next <= m.From || !validBindings(m.Pins) {
		return false
	}
	last := m.From - 1
	for _, v := range m.Votes {
		if !v.Ballot.Valid() || v.Instance <= last || m.Next != 0 && v.Instance >= m.Next || len(v.Value) > MaxValue {
			return false
		}
		last = v.Instance
	}
	return true
}

func (*Nack) Type() MessageType { return TypeNack }
func (m *Nack) appendBody(b []byte) []byte {
	return appendBallot(appendBallot(b, m.Ballot), m.Promised)
}
func (m *Nack) decodeBody(r *reader) { m.Ballot, m.Promised = r.ballot(), r.ballot() }
func (m *Nack) valid() bool          { return m.Ballot.Valid() && m.Promised.Valid() }

func (*Accept) Type() MessageType { return TypeAccept }
func (m *Accept) appendBody(b []byte) []byte {
	b = appendMark(b, m.Mark)
	return appendVote(b, Vote{m.Ballot, m.Instance, m.Value})
}
func (m *Accept) decodeBody(r *reader) {
	m.Mark = r.mark()
	v := r.vote()
	m.Ballot, m.Instance, m.Value = v.Ballot, v.Instance, v.Value
}
func (m *Accept) valid() bool {
	return m.Ballot.Valid() && m.Instance > 0 && m.Mark.Valid() && m.Value.check() == nil
}

func (*Accepted) Type() MessageType { return TypeAccepted }
func (m *Accepted) appendBody(b []byte) []byte {
	return appendSpans(appendBallot(b, m.Ballot), m.Spans)
}
func (m *Accepted) decodeBody(r *reader) { m.Ballot, m.Spans = r.ballot(), r.spans() }
func (m *Accepted) valid() bool {
	return m.Ballot.Valid() && !slices.ContainsFunc(m.Spans, func(s Span) bool { return !s.Valid() })
}

func (*Heartbeat) Type() MessageType { return TypeHeartbeat }
func (m *Heartbeat) appendBody(b []byte) []byte {
	b = appendBallot(b, m.Ballot)
	b = appendU64(b, uint64(m.Decided))
	b = appendU64(b, m.Round)
	b = appendBool(b, m.Full)
	b = appendMark(b, m.Mark)
	return appendBindings(b, m.Pins)
}
func (m *Heartbeat) decodeBody(r *reader) {
	m.Ballot, m.Decided, m.Round, m.Full, m.Mark, m.Pins = r.ballot(), r.instance(), r.u64(), r.bool(), r.mark(), r.bindings()
}
func (m *Heartbeat) valid() bool { return m.Ballot.Valid() && m.Mark.Valid() && validBindings(m.Pins) }

func (*HeartbeatAck) Type() MessageType { return TypeHeartbeatAck }
func (m *HeartbeatAck) appendBody(b []byte) []byte {
	b = appendBallot(b, m.Ballot)
	b = appendU64(b, m.Round)
	b = appendU32(b, m.Window)
	b = appendBool(b, m.Low)
	return appendU64(appendU64(b, uint64(m.Applied)), uint64(m.Trim))
}
func (m *HeartbeatAck) decodeBody(r *reader) {
	m.Ballot, m.Round, m.Window, m.Low, m.Applied, m.Trim = r.ballot(), r.u64(), r.u32(), r.bool(), r.instance(), r.instance()
}
func (m *HeartbeatAck) valid() bool { return m.Ballot.Valid() && m.Trim <= m.Applied }

func (*Read) Type() MessageType            { return TypeRead }
func (m *Read) appendBody(b []byte) []byte { return appendU64(b, m.ID) }
func (m *Read) decodeBody(r *reader)       { m.ID = r.u64() }
func (m *Read) valid() bool                { return true }

func (*ReadAt) Type() MessageType { return TypeReadAt }
func (m *ReadAt) appendBody(b []byte) []byte {
	return appendU64(appendU64(appendPeer(b, m.Target), m.ID), uint64(m.Instance))
}
func (m *ReadAt) decodeBody(r *reader) { m.Target, m.ID, m.Instance = r.peer(), r.u64(), r.instance() }
func (m *ReadAt) valid() bool          { return m.Target.valid() }

func (*TransferLeadership) Type() MessageType { return TypeTransferLeadership }
func (m *TransferLeadership) appendBody(b []byte) []byte {
	return appendU32(appendBallot(b, m.Ballot), uint32(m.Target))
}
func (m *TransferLeadership) decodeBody(r *reader) { m.Ballot, m.Target = r.ballot(), NodeID(r.u32()) }
func (m *TransferLeadership) valid() bool          { return m.Ballot.Valid() }

func (*ClaimLeadership) Type() MessageType { return TypeClaimLeadership }
func (m *ClaimLeadership) appendBody(b []byte) []byte {
	return appendU32(appendBallot(b, m.Ballot), m.Priority)
}
func (m *ClaimLeadership) decodeBody(r *reader) { m.Ballot, m.Priority = r.ballot(), r.u32() }
func (m *ClaimLeadership) valid() bool          { return m.Ballot.Valid() && m.Priority > 0 }

func (*Checksum) Type() MessageType { return TypeChecksum }
func (m *Checksum) appendBody(b []byte) []byte {
	return appendU64(appendU64(appendBool(b, m.Machine), m.Index), m.Sum)
}
func (m *Checksum) decodeBody(r *reader) { m.Machine, m.Index, m.Sum = r.bool(), r.u64(), r.u64() }
func (m *Checksum) valid() bool          { return m.Index > 0 && m.Index%ChunkEntries == 0 }

func (*Reconfigure) Type() MessageType            { return TypeReconfigure }
func (m *Reconfigure) appendBody(b []byte) []byte { return appendChange(b, &m.Change) }
func (m *Reconfigure) decodeBody(r *reader)       { m.Change = *r.change() }
func (m *Reconfigure) valid() bool                { return m.Change.Check() == nil }

func (*Ask) Type() MessageType { return TypeAsk }
func (m *Ask) appendBody(b []byte) []byte {
	b = appendPeer(b, m.Target)
	b = appendU64(b, uint64(m.Span.First))
	return appendU64(b, uint64(m.Span.Last))
}
func (m *Ask) decodeBody(r *reader) { m.Target, m.Span = r.peer(), Span{r.instance(), r.instance()} }
func (m *Ask) valid() bool          { return m.Target.valid() && m.Span.Valid() }

func (*Decided) Type() MessageType { return TypeDecided }
func (m *Decided) appendBody(b []byte) []byte {
	b = appendU64(b, uint64(m.Applied))
	b = appendUv(b, uint64(len(m.Decisions)))
	for _, d := range m.Decisions {
		b = appendU64(b, uint64(d.Instance))
		b = appendBytes(b, d.Value)
	}
	return b
}
func (m *Decided) decodeBody(r *reader) {
	m.Applied = r.instance()
	m.Decisions = readN(r, r.count(DecisionOverhead-2), func() Decision {
		return Decision{r.instance(), Value(r.bytes())}
	})
}
func (m *Decided) valid() bool {
	return !slices.ContainsFunc(m.Decisions, func(d Decision) bool { return d.Instance == 0 || d.Value.check() != nil })
}

func (*Trimmed) Type() MessageType { return TypeTrimmed }
func (m *Trimmed) appendBody(b []byte) []byte {
	return appendU64(appendU64(b, uint64(m.Trim)), uint64(m.Applied))
}
func (m *Trimmed) decodeBody(r *reader) { m.Trim, m.Applied = r.instance(), r.instance() }
func (m *Trimmed) valid() bool          { return m.Applied >= m.Trim }

func (*Fetch) Type() MessageType { return TypeFetch }
func (m *Fetch) appendBody(b []byte) []byte {
	b = appendPeer(b, m.Target)
	b = appendBlob(b, m.Kind, m.Number)
	return appendU32(appendU32(b, m.Offset), m.Length)
}
func (m *Fetch) decodeBody(r *reader) {
	m.Target = r.peer()
	m.Kind, m.Number = r.blob()
	m.Offset, m.Length = r.u32(), r.u32()
}
func (m *Fetch) valid() bool { return m.Target.valid() && m.Kind.valid() }

func (*Piece) Type() MessageType { return TypePiece }
func (m *Piece) appendBody(b []byte) []byte {
	b = appendBlob(b, m.Kind, m.Number)
	b = appendU32(b, m.Total)
	b = appendU32(b, m.Sum)
	b = appendU32(b, m.Offset)
	return appendBytes(b, m.Data)
}
func (m *Piece) decodeBody(r *reader) {
	m.Kind, m.Number = r.blob()
	m.Total, m.Sum, m.Offset = r.u32(), r.u32(), r.u32()
	m.Data = r.bytes()
}
func (m *Piece) valid() bool {
	return m.Kind.valid() && uint64(m.Offset)+uint64(len(m.Data)) <= uint64(m.Total)
}

func (*StoreMismatch) Type() MessageType { return TypeStoreMismatch }
func (m *StoreMismatch) appendBody(b []byte) []byte {
	b = appendU32(b, uint32(m.Acceptor))
	return appendU64(appendU64(b, uint64(m.Store)), uint64(m.Pinned))
}
func (m *StoreMismatch) decodeBody(r *reader) {
	m.Acceptor, m.Store, m.Pinned = NodeID(r.u32()), StoreID(r.u64()), StoreID(r.u64())
}
func (m *StoreMismatch) valid() bool {
	return m.Acceptor.Valid() && m.Store != 0 && m.Pinned != 0 && m.Store != m.Pinned
}

// Sizes for code that fills datagrams, in bytes. No
// message is larger than its overhead plus its elements.
const (
	// VoteOverhead is the maximum size of a vote without its value.
	VoteOverhead = ballotSize + 8 + 3
	// DecisionOverhead is the maximum size of a decision without its value.
	DecisionOverhead = 8 + 3
	// PieceOverhead is the maximum size of a Piece without its data.
	PieceOverhead = 1 + 8 + 4 + 4 + 4 + 5
	// PageOverhead is the maximum size of a Promise or a Decided without its votes or decisions.
	PageOverhead = ballotSize + 8 + 8 + 8 + 3 + BindingSize*MaxAcceptors + 5
	// AcceptOverhead is the maximum size of an Accept without its value.
	AcceptOverhead = 1 + ballotSize + 16 + VoteOverhead

	ballotSize = 8 + 4 + 8
)

func (k BlobKind) valid() bool { return k >= BlobHead && k <= BlobImagePiece }

// pieceBit marks the number of an image piece on the wire, where it has the kind of a chunk.
const pieceBit = 1 << 63

func appendBlob(b []byte, k BlobKind, number uint64) []byte {
	if k == BlobImagePiece {
		k, number = BlobChunk, number|pieceBit
	}
	return appendU64(append(b, byte(k)), number)
}

func (r *reader) blob() (k BlobKind, number uint64) {
	switch k, number = BlobKind(r.u8()), r.u64(); {
	case k > BlobChunk:
		return 0, number
	case k == BlobChunk && number&pieceBit != 0:
		return BlobImagePiece, number &^ pieceBit
	}
	return k, number
}

// valid reports whether p is a process or the zero Peer.
func (p Peer) valid() bool { return p == Peer{} || p.Role.Valid() && p.ID.Valid() }

func validBindings(bindings []StoreBinding) bool {
	for i, p := range bindings {
		if !p.Acceptor.Valid() || p.Store == 0 || i > 0 && p.Acceptor <= bindings[i-1].Acceptor {
			return false
		}
	}
	return true
}

func appendPeer(b []byte, p Peer) []byte { return appendU32(append(b, byte(p.Role)), uint32(p.ID)) }

func (r *reader) peer() Peer { return Peer{Role(r.u8()), NodeID(r.u32())} }

func appendVote(b []byte, v Vote) []byte { return append(appendVoteHead(b, v), v.Value...) }

func appendVoteHead(b []byte, v Vote) []byte {
	b = appendBallot(b, v.Ballot)
	b = appendU64(b, uint64(v.Instance))
	return appendUv(b, uint64(len(v.Value)))
}

func (r *reader) vote() Vote {
	return Vote{Ballot: r.ballot(), Instance: r.instance(), Value: Value(r.bytes())}
}
