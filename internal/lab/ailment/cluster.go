package ailment

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"

	"paxos/internal/core/health"
)

// CheckpointBytes is the setting with which the members of a Cluster must run, so that a single value reaches the database.
const CheckpointBytes = 4096

// Cluster adapts one way of running the product to Check. Members are indexes of its hosts.
type Cluster interface {
	// Run runs a member, with the shipped timeouts, until it fails or ctx ends.
	Run(ctx context.Context, member int) error
	// Leads reports whether a member leads.
	Leads(member int) bool
	// Append appends a value as a client of one member. It does not retry a refusal.
	Append(ctx context.Context, member int, value string) error
	// Read returns a text with all values, from a linearizable read.
	Read(ctx context.Context, member int) (string, error)
	// Look returns what an operator sees of each member.
	Look() []Sight
}

// Shrinker is a Cluster whose members can be removed.
type Shrinker interface {
	// RefusesRemoval asks one member to remove another, and returns an error unless that is refused.
	RefusesRemoval(ctx context.Context, at, member int) error
}

// Sight is what a member shows. A pointer is nil if the product has no such sign there.
type Sight struct {
	Condition    health.Condition // empty: no answer
	Metrics      string           // in the text format of Prometheus
	Alive, Ready *bool
	MayFail      *int
}

// Scrape returns the text of a page of metrics.
func Scrape(page http.Handler) string {
	w := httptest.NewRecorder()
	page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return w.Body.String()
}

func (s Sight) raises(a *alert) bool {
	_, rest, _ := strings.Cut(s.Metrics, "\n"+a.series+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	return err == nil && a.holds(value)
}
