package protocol

// Message is a message between processes. A decoded message
// aliases its datagram, whose buffer must not be reused; see DecodeMessage.
type Message interface {
	// Type returns the message's code on the wire.
	Type() MessageType
	// appendBody appends the encoded fields, and decodeBody decodes them.
	appendBody(b []byte) []byte
	decodeBody(r *reader)
	// valid reports whether the fields are consistent. Invalid messages are dropped as malformed.
	valid() bool
}

// Peer identifies a process by its role and id. The zero Peer represents all processes.
type Peer struct {
	Role Role
	ID   NodeID
}

// Sender is the process that sent a message and the store it uses (0: none).
type Sender struct {
	Peer
	Store StoreID
}

// Open requests a session. The nonce matches the answer to the request,
// and makes a repeated Open harmless as long as the session exists.
type Open struct{ Nonce Nonce }

// Opened answers Open with the session's id.
type Opened struct {
	Nonce   Nonce
	Session SessionID
}

// Submit sends a run of commands to the proposers.
type Submit struct{ Run Run }

// Acks informs clients which commands were applied, for several sessions at once.
type Acks struct{ Acks []Ack }

// Ack reports that the commands of a session up to Through were applied.
type Ack struct {
	Session SessionID
	Through Seq
}

// Expired informs a client that its session does not exist, or no
// longer does: the outcome of its unacknowledged commands is unknown.
type Expired struct{ Session SessionID }

// PreVote asks the acceptors whether they would follow a new leader. It changes no
// state, so a proposer that would not be elected does not disturb the current leader.
type PreVote struct{ Round uint64 }

// PreVoteResponse answers PreVote. Granted is false while the acceptor has
// contact with a leader. Promised lets the candidate choose a high enough round.
type PreVoteResponse struct {
	Round    uint64
	Granted  bool
	Promised Ballot
}

// Prepare is the phase 1a message for all instances from From on. With a
// Target, it requests the page of that acceptor's promise that starts at From.
type Prepare struct {
	Ballot Ballot
	From   Instance
	Target NodeID // 0: all acceptors
	Pins   []StoreBinding
}

// Promise is one page of the phase 1b message: the acceptor's votes for the instances
// From to Next-1, or for all from From on if Next is 0, in ascending order. All
// instances up to Trim are decided and their votes deleted (rules 5 and 6).
type Promise struct {
	Ballot Ballot
	From   Instance
	Next   Instance
	Trim   Instance
	Votes  []Vote
	Pins   []StoreBinding
}

// Nack informs a proposer that a higher ballot was promised.
type Nack struct {
	Ballot   Ballot // the rejected one
	Promised Ballot
}

// Accept is the phase 2a message. Learners receive it too, so that Accepted
// need not repeat the value. Mark reports earlier instances as decided.
type Accept struct {
	Ballot   Ballot
	Instance Instance
	Mark     CommitMark
	Value    Value
}

// Accepted is the phase 2b message for one or more instances.
type Accepted struct {
	Ballot Ballot
	Spans  []Span
}

// Heartbeat shows that the leader is alive. All instances up to Decided are decided.
// Mark identifies the ballot of their values, as far as this leader proposed them.
// Round numbers the rounds that confirm the leadership (rule 12). Full is set if no majority
// has room: commands should be refused, and acceptors with nearly full disks must vote.
type Heartbeat struct {
	Ballot  Ballot
	Decided Instance
	Round   uint64
	Full    bool
	Mark    CommitMark
	Pins    []StoreBinding
}

// HeartbeatAck answers the Heartbeat of the same Round: the acceptor has promised no higher
// ballot. Window is the number of bytes that may be in flight to the acceptor (its granted
// socket buffer). Low is set if its disk is nearly full. Applied is the last instance that
// the acceptor's process has applied, and Trim the last one in its durable checkpoint.
type HeartbeatAck struct {
	Ballot  Ballot
	Round   uint64
	Window  uint32
	Low     bool
	Applied Instance
	Trim    Instance
}

// Read asks the leader which instance a linearizable read must
// wait for (rule 12). The ID matches the answer to the request.
type Read struct{ ID uint64 }

// ReadAt answers Read. A process that has applied all instances up to Instance
// sees every command that was acknowledged to any client before the Read was sent.
type ReadAt struct {
	Target   Peer
	ID       uint64
	Instance Instance
}

// TransferLeadership announces that the owner of Ballot steps down. Target
// must start an election immediately; if it is 0, any proposer may.
type TransferLeadership struct {
	Ballot Ballot
	Target NodeID
}

// ClaimLeadership asks the owner of Ballot to transfer its leadership to the
// sender, a list server that has caught up, if the sender's Priority is higher.
type ClaimLeadership struct {
	Ballot   Ballot
	Priority uint32
}

// Checksum reports the sender's state after the list's first Index entries, so that replicas can
// compare their states. Sum covers the whole state of the state machine if Machine is set, and
// otherwise the chunk of the list that ends at Index.
type Checksum struct {
	Machine bool
	Index   uint64 // a multiple of ChunkEntries
	Sum     uint64
}

// Reconfigure submits a membership change to the proposers. The
// sender repeats it until a change of that epoch is applied.
type Reconfigure struct{ Change Change }

// Ask requests the decided values of a span from Target.
type Ask struct {
	Target Peer
	Span   Span
}

// Decided carries decisions known to the sender. Applied is the sender's highest applied instance.
// Between list servers, one without decisions ends an answer that lacks the last instance of the Ask.
type Decided struct {
	Applied   Instance
	Decisions []Decision
}

// Trimmed answers a request or a proposal for an instance that the sender has
// deleted: all instances up to Trim are decided, and available only in a checkpoint.
type Trimmed struct {
	Trim    Instance
	Applied Instance
}

// BlobKind is the kind of data that Fetch and Piece carry.
type BlobKind uint8

// The kinds of blobs.
const (
	// BlobHead is a list's state without its chunks. Its number is
	// the applied instance that it represents; 0 requests the newest.
	BlobHead BlobKind = iota + 1
	// BlobChunk is a chunk of the list. Its number is its index in the list, from 0.
	BlobChunk
	// BlobImagePiece is a piece of an image of a state machine. Its number consists
	// of the image's generation (31 bits) and the piece's index (32 bits).
	BlobImagePiece
)

// Fetch requests the bytes Offset to Offset+Length-1 of a blob from Target.
type Fetch struct {
	Target Peer
	Kind   BlobKind
	Number uint64
	Offset uint32
	Length uint32
}

// Piece is a part of a blob. Total is the blob's length in bytes,
// Sum its CRC-32C. Total is 0 if the sender does not have the blob.
type Piece struct {
	Kind   BlobKind
	Number uint64
	Total  uint32
	Sum    uint32
	Offset uint32
	Data   []byte
}

// StoreMismatch informs an acceptor that its votes are bound to another store:
// its own store was wiped, copied or swapped, and it must stop (rule 10). Only a
// proposer that holds a majority's promises, and with them their bindings, sends it.
type StoreMismatch struct {
	Acceptor NodeID
	Store    StoreID // the acceptor's current store, whose votes do not count
	Pinned   StoreID // the store whose votes count
}

// MessageType is a message's code on the wire. Codes are never reused.
type MessageType uint8

// The message types.
const (
	TypeOpen MessageType = iota + 1
	TypeOpened
	TypeSubmit
	TypeAcks
	TypeExpired
	TypePreVote
	TypePreVoteResponse
	TypePrepare
	TypePromise
	TypeNack
	TypeAccept
	TypeAccepted
	TypeHeartbeat
	TypeHeartbeatAck
	TypeAsk
	TypeDecided
	TypeTrimmed
	TypeFetch
	TypePiece
	TypeStoreMismatch
	TypeRead
	TypeReadAt
	TypeTransferLeadership
	TypeReconfigure
	TypeClaimLeadership
	TypeChecksum
	TypeRetain
	TypeProgressReport
	TypeProgressSeen
	TypeSightings
	TypeCompare
	TypeCompared
	TypeFounding
	TypeLinkReport
	TypePing
	messageTypes // one past the last
)

func (t MessageType) String() string {
	if t < messageTypes {
		return messageTable[t].name
	}
	return "unknown"
}

// messageTable has the name and a constructor for each message type.
var messageTable = [messageTypes]struct {
	name  string
	empty func() Message
}{
	TypeOpen:               {"open", func() Message { return new(Open) }},
	TypeOpened:             {"opened", func() Message { return new(Opened) }},
	TypeSubmit:             {"submit", func() Message { return new(Submit) }},
	TypeAcks:               {"acks", func() Message { return new(Acks) }},
	TypeExpired:            {"expired", func() Message { return new(Expired) }},
	TypePreVote:            {"prevote", func() Message { return new(PreVote) }},
	TypePreVoteResponse:    {"prevote-response", func() Message { return new(PreVoteResponse) }},
	TypePrepare:            {"prepare", func() Message { return new(Prepare) }},
	TypePromise:            {"promise", func() Message { return new(Promise) }},
	TypeNack:               {"nack", func() Message { return new(Nack) }},
	TypeAccept:             {"accept", func() Message { return new(Accept) }},
	TypeAccepted:           {"accepted", func() Message { return new(Accepted) }},
	TypeHeartbeat:          {"heartbeat", func() Message { return new(Heartbeat) }},
	TypeHeartbeatAck:       {"heartbeat-ack", func() Message { return new(HeartbeatAck) }},
	TypeAsk:                {"ask", func() Message { return new(Ask) }},
	TypeDecided:            {"decided", func() Message { return new(Decided) }},
	TypeTrimmed:            {"trimmed", func() Message { return new(Trimmed) }},
	TypeFetch:              {"fetch", func() Message { return new(Fetch) }},
	TypePiece:              {"piece", func() Message { return new(Piece) }},
	TypeStoreMismatch:      {"store-mismatch", func() Message { return new(StoreMismatch) }},
	TypeRead:               {"read", func() Message { return new(Read) }},
	TypeReadAt:             {"read-at", func() Message { return new(ReadAt) }},
	TypeTransferLeadership: {"transfer-leadership", func() Message { return new(TransferLeadership) }},
	TypeReconfigure:        {"reconfigure", func() Message { return new(Reconfigure) }},
	TypeClaimLeadership:    {"claim-leadership", func() Message { return new(ClaimLeadership) }},
	TypeChecksum:           {"checksum", func() Message { return new(Checksum) }},
	TypeRetain:             {"retain", func() Message { return new(Retain) }},
	TypeProgressReport:     {"progress-report", func() Message { return new(ProgressReport) }},
	TypeProgressSeen:       {"progress-seen", func() Message { return new(ProgressSeen) }},
	TypeSightings:          {"sightings", func() Message { return new(Sightings) }},
	TypeCompare:            {"compare", func() Message { return new(Compare) }},
	TypeCompared:           {"compared", func() Message { return new(Compared) }},
	TypeFounding:           {"founding", func() Message { return new(Founding) }},
	TypeLinkReport:         {"link-report", func() Message { return new(LinkReport) }},
	TypePing:               {"ping", func() Message { return new(Ping) }},
}

// newMessage returns an empty message of type t, or nil if t is unknown.
func newMessage(t MessageType) Message {
	if t >= messageTypes || messageTable[t].empty == nil {
		return nil
	}
	return messageTable[t].empty()
}
