package servers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"paxos/cmd/paxos/internal/cli"
)

// leadership identifies a leader, which may answer at several addresses.
type leadership struct {
	address string // as a member
	ballot  string
}

// differentLists names the servers that lead different lists. It returns "" if there are none.
func differentLists(ctx context.Context, s cli.ListServers, views []ServerView) string {
	leaders := slices.DeleteFunc(slices.Clone(views), func(v ServerView) bool { return v.Status == nil || !v.Status.Leads })
	if len(leaders) < 2 {
		return ""
	}
	var names []string
	for _, v := range leaders {
		if slices.ContainsFunc(leaders, func(other ServerView) bool { return v.ids.contradict(other.ids) }) {
			names = append(names, v.Address)
		}
	}
	if names == nil { // copies of a cluster share their ids, and some clusters have none
		names = confirmedLeaders(ctx, s, leaders)
	}
	if len(names) < 2 {
		return ""
	}
	return fmt.Sprintf("the servers %s lead different lists; correct the cluster file, or stop the cluster that should not run", strings.Join(names, " and "))
}

// confirmedLeaders returns one address of each leader that a majority confirms.
//
// All leaders were elected before this call. Of two leaders of one list, a majority can therefore
// confirm only the later one (rule 12).
func confirmedLeaders(ctx context.Context, s cli.ListServers, leaders []ServerView) (names []string) {
	confirmed := make([]leadership, len(leaders))
	var asked sync.WaitGroup
	for i, v := range leaders {
		asked.Go(func() { confirmed[i] = confirm(ctx, s, v) })
	}
	asked.Wait()
	for i, l := range confirmed {
		if l != (leadership{}) && !slices.Contains(confirmed[:i], l) {
			names = append(names, leaders[i].Address)
		}
	}
	return names
}

// confirm returns the leadership that a server has reported if a majority confirms it, and else the zero value.
func confirm(ctx context.Context, s cli.ListServers, v ServerView) leadership {
	c, err := clientOf(s, v.Address, nil)
	if err != nil {
		return leadership{}
	}
	defer c.Close()
	if _, err := c.Length(ctx); err != nil {
		return leadership{}
	}
	// A server that has stepped down meanwhile has passed the read to its successor.
	if after, err := c.Status(ctx, ""); err != nil || !after.Leads || after.Ballot != v.Status.Ballot {
		return leadership{}
	}
	return leadership{address: v.Status.Address, ballot: v.Status.Ballot}
}
