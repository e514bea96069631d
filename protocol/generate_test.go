package protocol

import (
	"slices"
	"time"

	"pgregory.net/rapid"
)

// These generators draw well-formed values for each message and record.

const testCluster ClusterID = 0x1122334455667788

var (
	anyNumber  = rapid.OneOf(rapid.Uint64Range(0, 3), rapid.Uint64(), rapid.Just(^uint64(0)))
	someNumber = rapid.OneOf(rapid.Uint64Range(1, 3), rapid.Uint64Range(1, ^uint64(0)))
	anyBytes   = rapid.SliceOfN(rapid.Byte(), 0, 40)
	genNodeID  = rapid.Custom(func(t *rapid.T) NodeID { return NodeID(rapid.Uint32Range(1, ^uint32(0)).Draw(t, "node")) })
	genRole    = rapid.Custom(func(t *rapid.T) Role { return Role(rapid.IntRange(int(RoleClient), int(RoleServer)).Draw(t, "role")) })
	genPeer    = rapid.Custom(func(t *rapid.T) Peer { return Peer{genRole.Draw(t, "role"), genNodeID.Draw(t, "node")} })
	genTarget  = rapid.OneOf(rapid.Just(Peer{}), genPeer)
)

func number[T ~uint64](t *rapid.T) T  { return T(anyNumber.Draw(t, "number")) }
func nonzero[T ~uint64](t *rapid.T) T { return T(someNumber.Draw(t, "some")) }

func duration(t *rapid.T) time.Duration { return time.Duration(number[uint64](t) / 8) }

func anyNumber32(t *rapid.T) uint32 { return uint32(number[uint64](t)) }

var genSender = rapid.Custom(func(t *rapid.T) Sender { return Sender{genPeer.Draw(t, "peer"), number[StoreID](t)} })

var genNonce = rapid.Custom(func(t *rapid.T) (n Nonce) {
	copy(n[:], rapid.SliceOfN(rapid.Byte(), len(n), len(n)).Draw(t, "nonce"))
	return n
})

var genBallot = rapid.Custom(func(t *rapid.T) Ballot {
	return Ballot{nonzero[uint64](t), genNodeID.Draw(t, "proposer"), number[uint64](t)}
})

var genSpan = rapid.Custom(func(t *rapid.T) Span {
	a, b := nonzero[Instance](t), nonzero[Instance](t)
	return Span{min(a, b), max(a, b)}
})

var genMark = rapid.Custom(func(t *rapid.T) CommitMark {
	if rapid.Bool().Draw(t, "no mark") {
		return CommitMark{}
	}
	return CommitMark{genBallot.Draw(t, "ballot"), genSpan.Draw(t, "span")}
})

// genBindings draws bindings in ascending order of acceptors, and nil for none.
var genBindings = rapid.Custom(func(t *rapid.T) (bindings []StoreBinding) {
	ids := rapid.SliceOfNDistinct(genNodeID, 0, MaxAcceptors, rapid.ID).Draw(t, "acceptors")
	slices.Sort(ids)
	for _, id := range ids {
		bindings = append(bindings, StoreBinding{id, nonzero[StoreID](t)})
	}
	return bindings
})

var genRun = rapid.Custom(func(t *rapid.T) Run {
	r := Run{Session: nonzero[SessionID](t), First: Seq(rapid.Uint64Range(1, 1<<63).Draw(t, "first"))}
	for range rapid.IntRange(1, 20).Draw(t, "count") {
		r.Block = AppendPayload(r.Block, anyBytes.Draw(t, "payload"))
		r.Count++
	}
	return r
})

var genValue = rapid.Custom(func(t *rapid.T) Value {
	v := Value{}
	for range rapid.IntRange(0, 4).Draw(t, "items") {
		switch rapid.IntRange(0, 9).Draw(t, "kind") {
		case 0, 1, 2, 3:
			v = v.AppendOpen(genNonce.Draw(t, "nonce"))
		case 4:
			c := genChange(t)
			v = v.AppendChange(&c)
		case 5:
			v = v.AppendChange(&Change{Epoch: number[uint64](t), Settle: true})
		default:
			v = v.AppendRun(genRun.Draw(t, "run"))
		}
	}
	return v
})

// genChange draws a well-formed change.
func genChange(t *rapid.T) Change {
	c := Change{Epoch: number[uint64](t), Next: 1}
	for range rapid.IntRange(1, 7).Draw(t, "members") {
		m := Member{
			ID: c.Next, Address: rapid.StringN(0, 20, 20).Draw(t, "address"),
			Kind: rapid.SampledFrom([]MemberKind{"", KindLearner, KindWitness}).Draw(t, "kind"),
		}
		if len(c.Voters) == 0 || rapid.Bool().Draw(t, "votes") {
			c.Voters = append(c.Voters, m)
		} else {
			c.Learners = append(c.Learners, m)
		}
		c.Next += NodeID(rapid.IntRange(1, 3).Draw(t, "gap"))
	}
	return c
}

var genAck = rapid.Custom(func(t *rapid.T) Ack { return Ack{nonzero[SessionID](t), number[Seq](t)} })

var genDecision = rapid.Custom(func(t *rapid.T) Decision {
	return Decision{nonzero[Instance](t), genValue.Draw(t, "value")}
})

// listOf draws a list. An empty list is nil, as from decoders.
func listOf[T any](t *rapid.T, g *rapid.Generator[T]) []T {
	if list := rapid.SliceOfN(g, 0, 12).Draw(t, "list"); len(list) > 0 {
		return list
	}
	return nil
}

// genPage draws a page with votes in ascending order and within its bounds.
func genPage(t *rapid.T) *Promise {
	m := &Promise{Ballot: genBallot.Draw(t, "ballot"), From: Instance(rapid.Uint64Range(1, 1<<62).Draw(t, "from"))}
	next := m.From
	for range rapid.IntRange(0, 6).Draw(t, "votes") {
		next += Instance(rapid.Uint64Range(0, 9).Draw(t, "gap"))
		m.Votes = append(m.Votes, Vote{genBallot.Draw(t, "ballot"), next, genValue.Draw(t, "value")})
		next++
	}
	if rapid.Bool().Draw(t, "more") {
		m.Next = max(next, m.From+1)
	}
	m.Trim, m.Pins = number[Instance](t), genBindings.Draw(t, "pins")
	return m
}

func genPiece(t *rapid.T) *Piece {
	data := anyBytes.Draw(t, "data")
	offset := rapid.Uint32Range(0, ^uint32(0)-uint32(len(data))).Draw(t, "offset")
	total := rapid.Uint32Range(offset+uint32(len(data)), ^uint32(0)).Draw(t, "total")
	kind, blob := genBlob(t)
	return &Piece{kind, blob, total, anyNumber32(t), offset, data}
}

// genBlob draws a kind and a number. The numbers of chunks and image pieces have 63 bits.
func genBlob(t *rapid.T) (BlobKind, uint64) {
	kind, n := rapid.SampledFrom([]BlobKind{BlobHead, BlobChunk, BlobImagePiece}).Draw(t, "kind"), number[uint64](t)
	if kind != BlobHead {
		n &^= pieceBit
	}
	return kind, n
}

func genStoreMismatch(t *rapid.T) *StoreMismatch {
	m := &StoreMismatch{genNodeID.Draw(t, "acceptor"), nonzero[StoreID](t), nonzero[StoreID](t)}
	if m.Store == m.Pinned {
		m.Store ^= 8
	}
	return m
}

func genTrimmed(t *rapid.T) *Trimmed {
	a, b := number[Instance](t), number[Instance](t)
	return &Trimmed{min(a, b), max(a, b)}
}

// messages has a generator for each message type.
var messages = map[MessageType]func(t *rapid.T) Message{
	TypeOpen:    func(t *rapid.T) Message { return &Open{genNonce.Draw(t, "nonce")} },
	TypeOpened:  func(t *rapid.T) Message { return &Opened{genNonce.Draw(t, "nonce"), nonzero[SessionID](t)} },
	TypeSubmit:  func(t *rapid.T) Message { return &Submit{genRun.Draw(t, "run")} },
	TypeAcks:    func(t *rapid.T) Message { return &Acks{listOf(t, genAck)} },
	TypeExpired: func(t *rapid.T) Message { return &Expired{nonzero[SessionID](t)} },
	TypePreVote: func(t *rapid.T) Message { return &PreVote{nonzero[uint64](t)} },
	TypePreVoteResponse: func(t *rapid.T) Message {
		promised := rapid.OneOf(rapid.Just(Ballot{}), genBallot).Draw(t, "promised")
		return &PreVoteResponse{nonzero[uint64](t), rapid.Bool().Draw(t, "granted"), promised}
	},
	TypePrepare: func(t *rapid.T) Message {
		target := NodeID(anyNumber32(t))
		return &Prepare{genBallot.Draw(t, "ballot"), nonzero[Instance](t), target, genBindings.Draw(t, "pins")}
	},
	TypePromise: func(t *rapid.T) Message { return genPage(t) },
	TypeNack: func(t *rapid.T) Message {
		return &Nack{genBallot.Draw(t, "ballot"), genBallot.Draw(t, "promised")}
	},
	TypeAccept: func(t *rapid.T) Message {
		return &Accept{genBallot.Draw(t, "ballot"), nonzero[Instance](t), genMark.Draw(t, "mark"), genValue.Draw(t, "value")}
	},
	TypeAccepted: func(t *rapid.T) Message { return &Accepted{genBallot.Draw(t, "ballot"), listOf(t, genSpan)} },
	TypeHeartbeat: func(t *rapid.T) Message {
		return &Heartbeat{genBallot.Draw(t, "ballot"), number[Instance](t), number[uint64](t), rapid.Bool().Draw(t, "full"), genMark.Draw(t, "mark"), genBindings.Draw(t, "pins")}
	},
	TypeHeartbeatAck: func(t *rapid.T) Message {
		trim := number[Instance](t)
		applied := max(trim, number[Instance](t))
		return &HeartbeatAck{genBallot.Draw(t, "ballot"), number[uint64](t), anyNumber32(t), rapid.Bool().Draw(t, "low"), applied, trim}
	},
	TypeAsk:     func(t *rapid.T) Message { return &Ask{genTarget.Draw(t, "target"), genSpan.Draw(t, "span")} },
	TypeDecided: func(t *rapid.T) Message { return &Decided{number[Instance](t), listOf(t, genDecision)} },
	TypeTrimmed: func(t *rapid.T) Message { return genTrimmed(t) },
	TypeFetch: func(t *rapid.T) Message {
		kind, blob := genBlob(t)
		return &Fetch{genTarget.Draw(t, "target"), kind, blob, anyNumber32(t), anyNumber32(t)}
	},
	TypePiece:         func(t *rapid.T) Message { return genPiece(t) },
	TypeStoreMismatch: func(t *rapid.T) Message { return genStoreMismatch(t) },
	TypeRead:          func(t *rapid.T) Message { return &Read{number[uint64](t)} },
	TypeReadAt: func(t *rapid.T) Message {
		return &ReadAt{genTarget.Draw(t, "target"), number[uint64](t), number[Instance](t)}
	},
	TypeRetain: func(t *rapid.T) Message {
		m := &Retain{Epoch: number[uint64](t), Before: number[uint64](t), Clock: number[uint64](t), Fence: number[uint64](t), Floor: number[uint64](t)}
		if m.Epoch > 0 && rapid.Bool().Draw(t, "policy") {
			m.Policy = &Retention{number[uint64](t), number[uint64](t), number[uint64](t) % MaxAgeSeconds}
		}
		return m
	},
	TypeProgressReport: func(t *rapid.T) Message {
		return &ProgressReport{genTarget.Draw(t, "asked"), number[uint64](t), genProgress(t), genProgress(t)}
	},
	TypeProgressSeen: func(t *rapid.T) Message {
		return &ProgressSeen{number[uint64](t), genSighting(t)}
	},
	TypeSightings: func(t *rapid.T) Message {
		return &Sightings{genTarget.Draw(t, "via"), rapid.SliceOfN(rapid.Custom(genSighting), 1, 3).Draw(t, "seen")}
	},
	TypeCompare:  func(t *rapid.T) Message { return genCompare(t) },
	TypeCompared: func(t *rapid.T) Message { return &Compared{*genCompare(t), number[uint64](t)} },
	TypeFounding: func(t *rapid.T) Message {
		vote := FoundingVote{ID: number[FoundingID](t)}
		if vote.ID != 0 && rapid.Bool().Draw(t, "open") {
			vote.Ballot = genBallot.Draw(t, "ballot")
		}
		return &Founding{vote, genBallot.Draw(t, "leader"), rapid.Bool().Draw(t, "promised"), rapid.Bool().Draw(t, "answer")}
	},
	TypePing: func(t *rapid.T) Message {
		return &Ping{genTarget.Draw(t, "target"), number[uint64](t), Time(duration(t)), rapid.Bool().Draw(t, "answer"), duration(t)}
	},
	TypeLinkReport: func(t *rapid.T) Message {
		return &LinkReport{
			Life: number[uint64](t), At: Time(duration(t)), Sent: number[uint64](t), Urgent: rapid.Bool().Draw(t, "urgent"),
			EchoLife: number[uint64](t), Echo: Time(duration(t)), Held: duration(t),
			Received: number[uint64](t), Missing: number[uint64](t), Refusals: number[uint64](t),
			Applied: number[Instance](t), FarBehind: rapid.Bool().Draw(t, "behind"), Fit: rapid.Bool().Draw(t, "fit"),
			Ballot: genBallot.Draw(t, "ballot"), Fresh: Time(duration(t)), Quorum: duration(t),
			HandsOver: rapid.Bool().Draw(t, "hands over"), Priority: anyNumber32(t),
			Padding: rapid.SliceOfN(rapid.Byte(), 1, 9).Draw(t, "padding"),
		}
	},
	TypeReconfigure: func(t *rapid.T) Message { return &Reconfigure{genChange(t)} },
	TypeTransferLeadership: func(t *rapid.T) Message {
		return &TransferLeadership{genBallot.Draw(t, "ballot"), NodeID(anyNumber32(t))}
	},
	TypeClaimLeadership: func(t *rapid.T) Message {
		return &ClaimLeadership{genBallot.Draw(t, "ballot"), max(anyNumber32(t), 1)}
	},
	TypeChecksum: func(t *rapid.T) Message {
		chunks := rapid.Uint64Range(1, 1<<53).Draw(t, "chunks")
		return &Checksum{rapid.Bool().Draw(t, "machine"), chunks * ChunkEntries, number[uint64](t)}
	},
}

func genSighting(t *rapid.T) Sighting {
	return Sighting{number[StoreID](t), number[uint64](t), genProgress(t)}
}

func genProgress(t *rapid.T) Progress {
	return Progress{number[uint64](t), number[uint64](t), number[uint64](t)}
}

func genCompare(t *rapid.T) *Compare {
	return &Compare{CompareSubject(rapid.IntRange(1, int(CompareLength)).Draw(t, "subject")), max(number[uint64](t), 1)}
}

var genMessage = rapid.Custom(func(t *rapid.T) Message {
	typ := MessageType(rapid.IntRange(1, int(messageTypes)-1).Draw(t, "type"))
	return messages[typ](t)
})

// valueWithPart returns a value with a part of a large command.
func valueWithPart(part []byte) Value {
	return Value{}.AppendRun(Run{Session: 1, First: 1, Count: 1, Block: AppendPart(nil, part)})
}

// records has a generator for each record type.
var records = map[RecordType]func(t *rapid.T) Record{
	RecordPromised: func(t *rapid.T) Record { return &Promised{genBallot.Draw(t, "ballot")} },
	RecordVoted: func(t *rapid.T) Record {
		return &Voted{Vote{genBallot.Draw(t, "ballot"), nonzero[Instance](t), genValue.Draw(t, "value")}}
	},
	RecordRound: func(t *rapid.T) Record { return &Round{nonzero[uint64](t)} },
	RecordStoreBound: func(t *rapid.T) Record {
		return &StoreBound{StoreBinding{genNodeID.Draw(t, "acceptor"), nonzero[StoreID](t)}}
	},
	RecordLearned: func(t *rapid.T) Record { return &Learned{Decision{nonzero[Instance](t), genValue.Draw(t, "value")}} },
	RecordLearnedVotes: func(t *rapid.T) Record {
		a, b := nonzero[Instance](t), nonzero[Instance](t)
		return &LearnedVotes{CommitMark{genBallot.Draw(t, "ballot"), Span{min(a, b), max(a, b)}}}
	},
	RecordVotedPart: func(t *rapid.T) Record {
		return &Voted{Vote{genBallot.Draw(t, "ballot"), nonzero[Instance](t), valueWithPart(append([]byte{1}, anyBytes.Draw(t, "part")...))}}
	},
	RecordVotedFragment: func(t *rapid.T) Record {
		return &Voted{Vote{genBallot.Draw(t, "ballot"), nonzero[Instance](t), valueWithPart(append([]byte{FragmentKind}, anyBytes.Draw(t, "part")...))}}
	},
}

// examples returns a few messages of each type, always the same ones.
func examples() (all []Message) {
	for typ := TypeOpen; typ < messageTypes; typ++ {
		g := rapid.Custom(messages[typ])
		for seed := range 4 {
			all = append(all, g.Example(seed))
		}
	}
	return all
}
