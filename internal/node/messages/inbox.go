package messages

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/sys/system"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Envelope is a decoded message with its sender.
type Envelope struct {
	From  protocol.Sender
	Msg   protocol.Message
	Bytes int // of its datagram

	Source netip.AddrPort // of its datagram; zero unless the transport uses UDP
}

// Inbox receives datagrams in the event loop's goroutine, decodes them, and drops those that
// are not for this process. (A separate goroutine would cost a hand-off for each batch, which
// is more than the receiving itself.)
type Inbox struct {
	// OnHeartbeat, if not nil, is called by Receive with the ballot and the source of each valid Heartbeat.
	OnHeartbeat func(protocol.Ballot, netip.AddrPort)
	// Network, if not nil, describes the network for the log.
	Network func() string
	// Log, if not nil, gets a line for each message at the level trace.
	Log hclog.Logger

	transport transport.Transport
	unicast   transport.Unicast // the same if it is one, else nil
	cluster   protocol.ClusterID
	self      protocol.Peer
	datagrams []transport.Datagram
	envelopes []Envelope
	drops     drops
	periodic  system.Yielder
	acceptors []protocol.NodeID // that were heard, at most MaxAcceptors

	diagnosed, silenceLogged, quorumLogged bool // each warning is logged once
}

// drops counts dropped datagrams by reason, and the good ones.
type drops struct {
	foreign, version, cluster, truncated, checksum, malformed, good uint64
}

// NewInbox returns the inbox of the process self.
func NewInbox(t transport.Transport, cluster protocol.ClusterID, self protocol.Peer) *Inbox {
	return &Inbox{transport: t, unicast: transport.AsUnicast(t), cluster: cluster, self: self}
}

// Receive waits for messages, or for a Wake of the transport. The envelopes are valid until
// the next call.
func (in *Inbox) Receive() ([]Envelope, error) {
	clear(in.envelopes) // do not retain the messages
	in.envelopes = in.envelopes[:0]
	in.periodic.Yield()
	datagrams, err := in.transport.Receive(in.datagrams[:0])
	if err != nil {
		return nil, fmt.Errorf("receive from the network: %w", err)
	}
	tracing := traces(in.Log)
	for _, d := range datagrams {
		if e, ok := in.decode(d.Data); ok {
			if tracing {
				trace(in.Log, "received", e.From.Peer, e.From.ID, e.Msg)
			}
			e.Source = d.From
			in.envelopes = append(in.envelopes, e)
			in.heard(e)
		}
	}
	clear(datagrams)
	in.datagrams = datagrams
	return in.envelopes, nil
}

// heard records that a process can be heard, and from where.
func (in *Inbox) heard(e Envelope) {
	from := e.From.Peer
	if in.unicast != nil {
		in.unicast.Heard(from, e.Source)
	}
	if h, ok := e.Msg.(*protocol.Heartbeat); ok && in.OnHeartbeat != nil {
		in.OnHeartbeat(h.Ballot, e.Source)
	}
	if from.Role == protocol.RoleAcceptor && len(in.acceptors) < protocol.MaxAcceptors && !slices.Contains(in.acceptors, from.ID) {
		in.acceptors = append(in.acceptors, from.ID)
	}
}

func (in *Inbox) decode(data []byte) (Envelope, bool) {
	if from, _, err := protocol.Peek(in.cluster, data); err == nil && from.Peer == in.self {
		return Envelope{}, false // multicast returns our own messages
	}
	from, msg, err := protocol.DecodeMessage(in.cluster, data)
	if err != nil {
		in.drops.count(err)
		return Envelope{}, false
	}
	in.drops.good++
	return Envelope{From: from, Msg: msg, Bytes: len(data)}, true
}

func (d *drops) count(err error) {
	for _, c := range []struct {
		reason  error
		counter *uint64
	}{
		{protocol.ErrForeign, &d.foreign}, {protocol.ErrVersion, &d.version}, {protocol.ErrCluster, &d.cluster},
		{protocol.ErrTruncated, &d.truncated}, {protocol.ErrChecksum, &d.checksum}, {protocol.ErrMalformed, &d.malformed},
	} {
		if errors.Is(err, c.reason) {
			*c.counter++
			return
		}
	}
}

// Drops returns the number of dropped datagrams by reason.
func (in *Inbox) Drops() map[string]uint64 {
	d := &in.drops
	return map[string]uint64{
		"foreign": d.foreign, "other_version": d.version, "other_cluster": d.cluster,
		"truncated": d.truncated, "bad_checksum": d.checksum, "malformed": d.malformed,
	}
}

// LogFields returns the same counts for a log line, and those of a sealed transport.
func (in *Inbox) LogFields() []any {
	d, tr := &in.drops, in.transport.Stats()
	return []any{
		"foreign", d.foreign, "other_version", d.version, "other_cluster", d.cluster,
		"truncated", d.truncated, "bad_checksum", d.checksum, "malformed", d.malformed,
		"unauthentic", tr.Unauthentic, "stale", tr.Stale, "replayed", tr.Replayed, "crowded", tr.Crowded,
	}
}

// DiagnoseDrops reports whether every received datagram was dropped for a reason that a user can remove. It logs that once.
func (in *Inbox) DiagnoseDrops(log hclog.Logger) bool {
	if in.drops.good > 0 {
		return false
	}
	if what, remedy := diagnosis(&in.drops, in.transport.Stats()); what != "" && !in.diagnosed {
		in.diagnosed = true
		log.Warn("received only datagrams "+what, slices.Concat(in.WithNetwork("remedy", remedy, "cluster", in.cluster.String()), in.LogFields())...)
	}
	return in.diagnosed
}

// Diagnose calls DiagnoseDrops, and logs a warning, once, if no datagram was received.
func (in *Inbox) Diagnose(log hclog.Logger) {
	if in.drops.good > 0 || in.DiagnoseDrops(log) {
		return
	}
	stats := in.transport.Stats()
	_, connected := in.transport.(transport.Connected) // such a transport reports missing peers itself
	if connected || in.silenceLogged || in.drops != (drops{}) || stats.ReceivedDatagrams+stats.Replayed+stats.Crowded > 0 {
		return
	}
	in.silenceLogged = true
	log.Warn("received no datagrams", in.WithNetwork("remedy", in.SilenceRemedy())...)
}

// DiagnoseQuorum logs a warning, once, if fewer acceptors were heard than a majority. Where the network
// drops multicast, a proposer still hears the acceptors on its own host.
func (in *Inbox) DiagnoseQuorum(log hclog.Logger, majority int) {
	if in.quorumLogged || in.drops.good == 0 || len(in.acceptors) >= majority {
		return
	}
	in.quorumLogged = true
	log.Warn("received datagrams from too few acceptors", in.WithNetwork("acceptors", len(in.acceptors), "majority", majority, "remedy", in.SilenceRemedy())...)
}

// Warned reports whether Diagnose, DiagnoseDrops or DiagnoseQuorum has logged a warning.
func (in *Inbox) Warned() bool { return in.diagnosed || in.silenceLogged || in.quorumLogged }

// WithNetwork returns the fields of a log line, after one that describes the network, if that is known.
func (in *Inbox) WithNetwork(fields ...any) []any {
	if in.Network == nil {
		return fields
	}
	return append([]any{"network", in.Network()}, fields...)
}

// SilenceRemedy returns what to do if processes that should be heard are not.
func (in *Inbox) SilenceRemedy() string {
	const start = "start a proposer and a majority of the acceptors; paxos status --config FILE shows which answer; if they run but do not answer, "
	if in.unicast != nil {
		return start + "compare the addresses in their config files, and let the firewall admit UDP to them"
	}
	return start + "use the same key and --interface on all hosts; if multicast stops after some minutes, enable an IGMP querier on the switch; " +
		"if the network drops multicast, put the addresses of proposers and acceptors into the config file (paxos help config-file)"
}

// diagnosis returns what is wrong with all datagrams, and the remedy, or empty
// strings if that is unknown. Authentic datagrams are better evidence than others.
func diagnosis(d *drops, tr transport.Stats) (what, remedy string) {
	switch {
	case d.cluster > 0:
		return "of other clusters", "use the same config, number of acceptors, --cluster and PAXOS_CLUSTER on all hosts"
	case tr.Stale > 0:
		return "with an old timestamp", "synchronize the clocks of the hosts"
	case tr.Unauthentic > 0:
		return "that fail authentication", "use the same key (key_file, --key-file, PAXOS_KEY_FILE) and cluster name on all hosts"
	case d.checksum > 0:
		return "with a wrong checksum", "if the other hosts have a key (key_file, --key-file, PAXOS_KEY_FILE), use it here, too"
	}
	return "", ""
}
