package args

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/cockroachdb/datadriven"

	"paxos/internal/lab/transcript"
	"paxos/protocol"
)

// Incarnation is that of all ballots in a transcript.
const Incarnation = 0xf

// Ballot parses a ballot of the form "round.proposer". The highest round is "max".
func Ballot(s string) (b protocol.Ballot) {
	if s != "" {
		s = strings.Replace(s, "max", strconv.FormatUint(math.MaxUint64, 10), 1)
		if _, err := fmt.Sscanf(s, "%d.%d", &b.Round, &b.Proposer); err != nil {
			panic(err)
		}
		b.Incarnation = Incarnation
	}
	return b
}

// List returns the values of an argument.
func List(d *datadriven.TestData, key string) []string {
	for _, arg := range d.CmdArgs {
		if arg.Key == key {
			return arg.Vals
		}
	}
	return nil
}

// Words returns the arguments that have no value.
func Words(d *datadriven.TestData) (words []string) {
	for _, arg := range d.CmdArgs {
		if len(arg.Vals) == 0 {
			words = append(words, arg.Key)
		}
	}
	return words
}

// Text returns the value of an argument, or "" unless it has exactly one.
func Text(d *datadriven.TestData, key string) string {
	if vals := List(d, key); len(vals) == 1 {
		return vals[0]
	}
	return ""
}

// Number returns an argument as a number, or 0.
func Number(d *datadriven.TestData, key string) (n uint64) {
	if s := Text(d, key); s != "" {
		if _, err := fmt.Sscan(s, &n); err != nil {
			panic(err)
		}
	}
	return n
}

// Bindings parses the argument "pins", a list of bindings of the form "acceptor:store"
// with the store in hexadecimal.
func Bindings(d *datadriven.TestData) (bindings []protocol.StoreBinding) {
	for _, p := range List(d, "pins") {
		var binding protocol.StoreBinding
		if _, err := fmt.Sscanf(p, "%d:%x", &binding.Acceptor, &binding.Store); err != nil {
			panic(err)
		}
		bindings = append(bindings, binding)
	}
	return bindings
}

// Nothing is the output of a step without any.
const Nothing = "nothing"

// Output returns what a step of a core requests, in the order in which its parts may take effect.
func Output(out *protocol.Output) string {
	var b strings.Builder
	for _, s := range out.Now {
		fmt.Fprintf(&b, "now  %s: %s\n", transcript.Recipient(s), transcript.Message(s.Msg))
	}
	for _, rec := range out.Records {
		switch rec := rec.(type) {
		case *protocol.Promised:
			fmt.Fprintf(&b, "log  promised %s\n", rec.Ballot)
		case *protocol.Voted:
			fmt.Fprintf(&b, "log  voted %d@%s %q\n", rec.Vote.Instance, rec.Vote.Ballot, rec.Vote.Value)
		case *protocol.StoreBound:
			fmt.Fprintf(&b, "log  bound %v\n", rec.Pin)
		case *protocol.Round:
			fmt.Fprintf(&b, "log  round %d\n", rec.Round)
		}
	}
	held := out.TakeHeld()
	for _, s := range held.Release() {
		fmt.Fprintf(&b, "held %s: %s\n", transcript.Recipient(s), transcript.Message(s.Msg))
	}
	for _, d := range out.Decided {
		fmt.Fprintf(&b, "decided %d %q\n", d.Instance, d.Value)
	}
	if out.Fatal != nil {
		fmt.Fprintf(&b, "FATAL %v\n", out.Fatal)
	}
	if b.Len() == 0 {
		return Nothing
	}
	return b.String()
}
