package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Status contains fields of a server's GET /v1/status.
type Status struct {
	ID      int    `json:"id"`
	Leads   bool   `json:"leads"`
	Leader  int    `json:"leader"` // 0: unknown
	Decided uint64 `json:"decided"`
	Applied uint64 `json:"applied"`
	Length  uint64 `json:"length"` // of the list
	Trim    uint64 `json:"trim"`

	// Members are the members of the cluster that the server knows.
	Members []Member `json:"members"`

	Integrity Integrity `json:"integrity"`
}

// Integrity is what a server reports about damage to its store.
type Integrity struct {
	Recovering    bool      `json:"recovering"`  // it may have lost votes, and makes no promises yet
	Damaged       int       `json:"damaged"`     // parts that wait for a repair
	ScrubbedAt    time.Time `json:"scrubbed_at"` // end of the scrubber's last pass; zero: none
	Problem       string    `json:"problem"`
	NeedsOperator bool      `json:"needs_operator"`
}

// Votes reports whether the server is a voter among the members that it knows.
func (s *Status) Votes() bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool { return m.ID == s.ID && m.Voter })
}

// Member is one of Status.Members.
type Member struct {
	ID      int    `json:"id"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"`
}

// patience is the time limit for a request.
const patience = 2 * time.Second

// Client returns a client that reaches the servers
// in their network, with the cluster's TLS settings.
func (c *Cluster) Client() *http.Client { return c.client }

// URL returns the URL of path on server i.
func (c *Cluster) URL(i int, path string) string {
	scheme := "http"
	if c.options.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + c.Address(i) + path
}

// Status requests the status of server i.
func (c *Cluster) Status(ctx context.Context, i int) (Status, error) {
	var s Status
	body, err := c.get(ctx, i, "/v1/status")
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	if err != nil {
		return s, fmt.Errorf("get the status of server %d: %w", i, err)
	}
	return s, nil
}

// Ready reports whether server i is ready.
func (c *Cluster) Ready(ctx context.Context, i int) bool {
	_, err := c.get(ctx, i, "/readyz")
	return err == nil
}

func (c *Cluster) get(ctx context.Context, i int, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL(i, path), nil)
	if err != nil {
		return nil, err
	}
	if c.options.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.options.Token)
	}
	answer, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, 1<<20))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %.200s", answer.Status, body)
	}
	return body, err
}

// Leader returns the server that leads and that a majority of the
// voters it knows report as their leader, or 0 if there is none.
func (c *Cluster) Leader(ctx context.Context) int {
	all := make([]Status, c.Count()) // zero for the servers that do not respond
	c.eachRunning(func(i int) { all[i-1], _ = c.Status(ctx, i) })
	for i, s := range all {
		if !s.Leads || s.Leader != s.ID {
			continue
		}
		voters, agree := 0, 0
		for _, m := range s.Members {
			if !m.Voter {
				continue
			}
			// A rebuilt server has a new ID, so IDs are not the numbers of the servers.
			if voters++; slices.ContainsFunc(all, func(v Status) bool { return v.ID == m.ID && v.Leader == s.ID }) {
				agree++
			}
		}
		if agree > voters/2 {
			return i + 1
		}
	}
	return 0
}

// eachRunning calls ask concurrently for every running server.
func (c *Cluster) eachRunning(ask func(i int)) {
	var asked sync.WaitGroup
	for i := 1; i <= c.Count(); i++ {
		if c.Running(i) {
			asked.Go(func() { ask(i) })
		}
	}
	asked.Wait()
}

// WaitLeader waits until there is a leader, and returns it. It
// returns an error when ctx ends or a server exits unexpectedly.
func (c *Cluster) WaitLeader(ctx context.Context) (leader int, err error) {
	err = c.Wait(ctx, "a leader", func() bool {
		leader = c.Leader(ctx)
		return leader != 0
	})
	return leader, err
}

// WaitReady waits until a majority of the servers is ready.
func (c *Cluster) WaitReady(ctx context.Context) error {
	return c.Wait(ctx, "a majority to be ready", func() bool {
		ready := make(chan int, c.Count())
		c.eachRunning(func(i int) {
			if c.Ready(ctx, i) {
				ready <- i
			}
		})
		return len(ready) > c.Count()/2
	})
}

// Wait polls answer until it returns true. It returns an error when ctx
// ends or a server exits unexpectedly. what names the condition in errors.
func (c *Cluster) Wait(ctx context.Context, what string, answer func() bool) error {
	return c.Set.Wait(ctx, what, func() (bool, error) { return answer(), nil })
}
