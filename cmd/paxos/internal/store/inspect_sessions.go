package store

import (
	"github.com/spf13/cobra"

	"paxos/list"
)

func newInspectSessions(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "sessions DIR",
		Short: "Print the client sessions",
		Long: `Print the client sessions, after all that this store knows to be decided.

LAST is the sequence number of the session's last applied command. USED is the value of
the list's counter when the session was last used; the session with the lowest value is
discarded first. RESULTS is the number of recent commands whose results are still known.`,
		Example: "  paxos inspect sessions paxos-data/server-1",
	}, showSessions)
}

// sessionLine is a line of inspect sessions in JSON.
type sessionLine struct {
	Session uint64 `json:"session"`
	Nonce   string `json:"nonce"`
	Last    uint64 `json:"last"`
	Used    uint64 `json:"used"`
	Results int    `json:"results"`
}

const sessionColumns = "%10v  %-32s %12v %12v %8v\n"

func showSessions(l *inspection) error {
	l.heading(sessionColumns, "SESSION", "NONCE", "LAST", "USED", "RESULTS")
	defer l.unknown()
	return l.folder.Sessions(func(s list.SessionInfo) error {
		line := sessionLine{uint64(s.ID), s.Nonce.String(), uint64(s.Last), s.Used, s.Results}
		return l.item(line, sessionColumns, s.ID, s.Nonce, s.Last, s.Used, s.Results)
	})
}
