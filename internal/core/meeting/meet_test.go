package meeting

import (
	"testing"

	"paxos/protocol"
)

type (
	stores = map[protocol.NodeID]protocol.StoreID
	ids    = []protocol.NodeID
	change = func(*Card)
)

// member returns the card of a voter in a working cluster of three, after the changes.
func member(id protocol.NodeID, changes ...change) Card {
	c := Card{
		Cluster: 7, Founding: 1, Stores: stores{1: 10, 2: 20, 3: 30}, Member: id, Used: true, First: ids{1, 2, 3}, Members: ids{1, 2, 3}, Next: 4,
		Self:    Self{Voter: true, Progress: &protocol.ProgressReport{Life: 2, Began: protocol.Progress{Offset: 100}, Reached: protocol.Progress{Offset: 200}}},
		Contact: Contact{Expects: 1},
	}
	for _, change := range changes {
		change(&c)
	}
	return c
}

func nothing(c *Card)    { *c = Card{} }
func noID(c *Card)       { c.Founding = 0 }
func twin(c *Card)       { c.Founding, c.Stores = 2, stores{1: 11, 2: 21, 3: 31} }
func renamed(c *Card)    { c.Cluster = 8 }
func listed(c *Card)     { c.Contact.Listed = true }
func unexpected(c *Card) { c.Contact.Expects = 0 }
func learner(c *Card)    { c.Self.Voter = false }
func copied(c *Card)     { c.Self.Voter, c.Self.Copied = false, true }
func current(c *Card)    { c.Self.Current = true }
func alone(c *Card)      { c.Self.Alone = true }
func grown(c *Card)      { c.First, c.Epoch = ids{1}, 4 }
func lone(c *Card)       { c.First, c.Members, c.Self.Alone = ids{1}, ids{1}, true }
func unused(c *Card)     { c.Founding, c.Used, c.Stores = 0, false, stores{c.Member: c.store()} }
func wiped(c *Card)      { unused(c); c.Stores[c.Member] += 5 }
func without1(c *Card) {
	c.Epoch, c.Members, c.Contact.Expects = 1, ids{2, 3}, 0
	delete(c.Stores, 1)
}

func binds(id protocol.NodeID, store protocol.StoreID) change {
	return func(c *Card) { c.Stores[id] = store }
}

func expects(id protocol.NodeID) change { return func(c *Card) { c.Contact.Expects = id } }

func certain(c *Card) { c.Contact.Certain = true }

func votersFrom(i protocol.Instance) change { return func(c *Card) { c.From, c.Self.Applied = i, 500 } }

func saw(store protocol.StoreID, life, offset uint64) change {
	return func(c *Card) {
		c.Seen = []protocol.Sighting{{Store: store, Life: life, Reached: protocol.Progress{Offset: offset}}}
	}
}

func TestEachCaseOfAMeeting(t *testing.T) {
	for name, c := range map[string]struct {
		own, other Card
		relation   Relation
		outcome    Outcome
	}{
		"one cluster":                       {member(1), member(2), Same, Continues},
		"one id, and a wrong binding":       {member(1), member(2, binds(1, 11)), Same, Continues},
		"no id, and common bindings":        {member(1), member(2, noID), Same, Continues},
		"an earlier release":                {member(1), Card{}, Unknown, Continues},
		"another name":                      {member(1), member(2, renamed, listed), Other, Continues},
		"another founding":                  {member(1), member(2, twin, listed), Other, Continues},
		"no id, and other stores":           {member(4), member(5, twin, noID), Other, Continues},
		"no id, and another own store":      {member(1), member(2, noID, binds(1, 11)), Other, Continues},
		"no id, and another store there":    {member(1), member(2, noID, binds(2, 21)), Other, Continues},
		"no id, and a disputed third":       {member(1), member(2, noID, binds(3, 31)), Unknown, Continues},
		"a wiped peer":                      {member(1), member(2, wiped), Unknown, Continues},
		"two founders":                      {member(1, unused), member(2, unused, listed), Unknown, Continues},
		"two founders in a dispute":         {member(1, unused), member(2, unused, binds(1, 11)), Unknown, Continues},
		"two founders with other files":     {member(1, unused), member(2, unused, renamed, listed), Other, Continues},
		"a late founder":                    {member(1, unused), member(2, binds(1, 0), listed), Unknown, Continues},
		"a late founder that is bound":      {member(1, unused), member(2, listed), Same, Continues},
		"a bound founder at a peer's place": {member(1, unused), member(2, expects(3)), Same, Continues},
		"an agreed founder, and a twin":     {member(1, unused, binds(2, 20), binds(3, 30)), member(2, twin), Unknown, Continues},
		"alone, and removed":                {member(1, lone), member(2, without1), Older, Outdated},
		"a learner beside a grown one":      {member(4, unused, learner), member(2, grown, listed), Other, Beside},
		"a learner beside a lone one":       {member(4, unused, learner), member(1, lone, listed), Unknown, Continues},
		"wiped":                             {member(1, wiped), member(2), Other, Wiped},
		"wiped, and rebuilt before":         {member(1, wiped), member(2, without1, expects(4), binds(4, 40)), Other, Wiped},
		"wiped, and moved before":           {member(1, wiped), member(2, unexpected, listed), Other, Wiped},
		"wiped, and removed before":         {member(1, wiped), member(2, without1, listed), Older, Removed},
		"a founder, called by mistake":      {member(1, unused), member(2, twin, unexpected), Unknown, Continues},
		"a founder, called by a shrunk":     {member(1, unused), member(2, twin, without1, grown), Unknown, Continues},
		"a founder beside a restored one":   {member(1, unused), member(2, renamed, listed), Other, Beside},
		"a founder, called by that one":     {member(1, unused), member(2, renamed), Other, Continues},
		"a founder beside a grown one":      {member(1, unused), member(2, grown, listed), Other, Beside},
		"a learner with a stale file":       {member(1, unused, learner), member(2, renamed, listed), Other, Continues},
		"a learner, called by a twin":       {member(1, unused, learner), member(2, twin), Unknown, Continues},
		"a lone founder in a place":         {member(1, twin, lone), member(2, grown), Other, Displaced},
		"the same without an id":            {member(1, wiped, lone), member(2, grown), Other, Displaced},
		"a lone founder, wrongly bound":     {member(1, lone), member(2, binds(1, 11)), Same, Continues},
		"a lone founder, added in error":    {member(1, twin, lone), member(2, expects(4)), Other, Continues},
		"a lone founder at an old place":    {member(1, twin, noID, lone), member(2, expects(3)), Other, Continues},
		"the last of three":                 {member(1, twin, alone), member(2), Other, Continues},
		"a founder that has grown":          {member(1, twin, grown), member(2), Other, Continues},
		"a list from a twin":                {member(1, twin, copied), member(2), Other, Miscopied},
		"a list from the cluster":           {member(1, copied), member(2), Same, Continues},
		"a list, and a twin nearby":         {member(1, copied), member(2, twin, expects(3)), Other, Continues},
		"seen at its last stop":             {member(1), member(2, saw(10, 1, 100)), Same, Continues},
		"seen beyond that":                  {member(1), member(2, saw(10, 1, 101)), Older, Outdated},
		"seen in this life":                 {member(1), member(2, saw(10, 2, 200)), Same, Continues},
		"seen beyond its memory":            {member(1), member(2, saw(10, 2, 201)), Older, Outdated},
		"another store was seen":            {member(1), member(2, saw(30, 1, 900)), Same, Continues},
		"removed":                           {member(1), member(2, without1), Older, Removed},
		"removed from a twin":               {member(1), member(2, twin, without1), Other, Continues},
		"removed from an older copy":        {member(1, grown), member(2, without1), Same, Continues},
		"added after the other's time":      {member(4, learner), member(2, grown), Same, Continues},
		"past a change that it lacks":       {member(1, votersFrom(1)), member(2, grown, votersFrom(500), certain), Older, Outdated},
		"the same without a majority":       {member(1, votersFrom(1)), member(2, grown, votersFrom(500)), Same, Continues},
		"the same, and not bound":           {member(1, votersFrom(1)), member(2, grown, votersFrom(500), certain, binds(1, 0)), Same, Continues},
		"before a change":                   {member(1, votersFrom(1)), member(2, grown, votersFrom(501), certain), Same, Continues},
		"before a new learner":              {member(1, votersFrom(1)), member(2, grown, votersFrom(1), certain), Same, Continues},
		"behind an earlier release":         {member(1, votersFrom(1)), member(2, grown, certain), Same, Continues},
		"behind":                            {member(1, current), member(2, grown), Same, Continues},
		"alone, and perhaps behind":         {member(1, lone), member(2, grown), Same, Continues},
		"alone, and passed":                 {member(1, lone, current), member(2, grown), Older, Outdated},
		"alone, and not passed":             {member(1, lone, current), member(2), Same, Continues},
	} {
		if got, want := Meet(c.own, c.other), (Verdict{c.relation, c.outcome}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

// cards returns the card of a member after each subset of the changes.
func cards(id protocol.NodeID, changes ...change) (all []Card) {
	for subset := range 1 << len(changes) {
		c := member(id)
		for i, change := range changes {
			if subset&(1<<i) != 0 {
				change(&c)
			}
		}
		all = append(all, c)
	}
	return all
}

func TestTheInvariantsHoldForAllCombinations(t *testing.T) {
	foreign := cards(2, noID, renamed, listed, grown, without1, unused, expects(3), saw(11, 1, 900), nothing)
	for _, own := range cards(1, noID, grown, alone, current, learner, copied, unused) {
		for id := range own.Stores {
			own.Stores[id] += 100
		}
		own.Founding *= 9
		if got := Meet(own, Card{}); got != (Verdict{}) {
			t.Fatalf("%+v and an empty card: %+v", own, got)
		}
		loneFounder := own.Self.Alone && len(own.First) == 1
		established := own.HasList() && !own.Self.Copied && !loneFounder
		for _, other := range foreign {
			if got := Meet(own, other); got.Relation == Same || established && got.Outcome != Continues {
				t.Fatalf("%+v and another cluster's %+v: %+v", own, other, got)
			}
		}
	}
}
