package machine

import (
	"testing"
	"time"

	"paxos/internal/core/fetch"
	"paxos/internal/node/links"
	"paxos/protocol"
)

func TestOnlyTheAlarmForTheLinkReportsIsLate(t *testing.T) {
	m := firstOf(t, protocol.Member{ID: 1}, protocol.Member{ID: 2}, protocol.Member{ID: 3})
	m.Fetcher = fetch.NewFetcher(fetch.FetcherConfig{})
	reports, others := 0, 0
	for now := reportedAt; now < reportedAt.Add(3*time.Second); {
		m.Tick(now)
		m.Links.SendReports(now, func(protocol.Time, *protocol.LinkReport) {}, &m.out)
		due, _ := m.Deadline()
		alarm, _ := m.Alarm()
		if own, _ := m.Proposer.Deadline(); alarm == own {
			others++
		} else if due == m.Links.Deadline() && alarm.Sub(due) == links.Every/20 && alarm < own {
			reports++
		} else {
			t.Fatalf("alarm %v, deadline %v, the proposer's %v", alarm, due, own)
		}
		now = alarm
	}
	if reports == 0 || others == 0 {
		t.Errorf("%d alarms for reports, %d for the proposer", reports, others)
	}
}
