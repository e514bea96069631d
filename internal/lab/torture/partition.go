package torture

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"paxos/internal/lab/local/servers"
)

// grudge lists, for each member, the members whose packets it drops. The term is Jepsen's.
type grudge [][]int

// componentsGrudge returns a grudge that isolates the groups from each other.
func componentsGrudge(count int, groups ...[]int) grudge {
	g := make(grudge, count)
	for _, group := range groups {
		for _, i := range group {
			for j := range count {
				if !slices.Contains(group, j) {
					g[i] = append(g[i], j)
				}
			}
		}
	}
	return g
}

// shape draws a partition and returns it with a description.
type shape func(all []member, leader int, r *rand.Rand) (grudge, string)

// randomHalves splits the members into two random halves, the smaller one first.
func randomHalves(all []member, _ int, r *rand.Rand) (grudge, string) {
	order := r.Perm(len(all))
	a, b := order[:len(all)/2], order[len(all)/2:]
	return componentsGrudge(len(all), a, b), list(all, a) + " | " + list(all, b)
}

// oneWay makes some members drop all packets from the others, which still receive theirs.
func oneWay(all []member, _ int, r *rand.Rand) (grudge, string) {
	order := r.Perm(len(all))
	cut := 1 + r.IntN(len(all)-1)
	g := make(grudge, len(all))
	for _, i := range order[:cut] {
		g[i] = slices.Sorted(slices.Values(order[cut:]))
	}
	return g, list(all, order[:cut]) + " do not hear " + list(all, order[cut:])
}

// isolatedLeader isolates the leader, or a random member that can lead if the leader is unknown.
func isolatedLeader(all []member, leader int, r *rand.Rand) (grudge, string) {
	if leader == unknownLeader {
		may := where(all, func(m member) bool { return m.leads })
		leader = may[r.IntN(len(may))]
	}
	others := where(all, func(m member) bool { return m.name != all[leader].name })
	return componentsGrudge(len(all), []int{leader}, others), list(all, []int{leader}) + " | " + list(all, others)
}

// majorityRing connects every voter to a different majority of the voters: they
// form a ring and each receives from its nearest neighbours. Every non-voter
// takes the position of a random voter and has the same links.
func majorityRing(all []member, _ int, r *rand.Rand) (grudge, string) {
	ring := voters(all)
	r.Shuffle(len(ring), func(i, j int) { ring[i], ring[j] = ring[j], ring[i] })
	place := make([]int, len(all)) // position in the ring
	for i := range all {
		if place[i] = slices.Index(ring, i); place[i] < 0 {
			place[i] = r.IntN(len(ring))
		}
	}
	g := make(grudge, len(all))
	for i := range all {
		for j := range all {
			if !near(place[i], place[j], len(ring)) {
				g[i] = append(g[i], j)
			}
		}
	}
	return g, "ring " + list(all, ring)
}

// near reports whether the members at two positions of a ring are connected.
// Each one reaches enough neighbours on either side for a majority, itself
// included. In a ring of three that would connect all of them, so three form a
// line in which only the middle one reaches both others.
func near(a, b, places int) bool {
	reach, apart := (places/2+1)/2, max(a, b)-min(a, b)
	if 2*reach+1 >= places {
		return apart <= reach
	}
	return min(apart, places-apart) <= reach
}

// list returns the names of some members.
func list(all []member, some []int) string {
	var names []string
	for _, i := range some {
		names = append(names, all[i].name)
	}
	return strings.Join(names, " ")
}

// links are the connections between the members, in a separate network. When
// several nemeses cut links at a time, a link works only if none of them cuts it.
type links struct {
	network *servers.Network
	count   int // of members; member i is number i+1 in the network
	// lossy are the network numbers whose packets can be dropped: the members and,
	// with the multicast roles, the clients, which resend their datagrams themselves.
	lossy []int

	mu      sync.Mutex
	grudges map[string]grudge // by nemesis
	applied [][]int
}

func newLinks(network *servers.Network, count int, clients bool) *links {
	l := &links{network: network, count: count, grudges: make(map[string]grudge), applied: make([][]int, count)}
	for i := range count {
		l.lossy = append(l.lossy, i+1)
	}
	if clients {
		l.lossy = append(l.lossy, 0)
	}
	return l
}

// cut replaces the partition of a nemesis; nil removes it.
func (l *links) cut(by string, g grudge) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grudges[by] = g
	for i := range l.count {
		deaf := deafTo(l.grudges, i)
		if slices.Equal(deaf, l.applied[i]) {
			continue
		}
		if err := l.network.Deafen(i+1, deaf...); err != nil {
			return err
		}
		l.applied[i] = deaf
	}
	return nil
}

// deafTo returns the network numbers of all members whose packets member i must drop.
func deafTo(all map[string]grudge, i int) []int {
	to := make(map[int]bool)
	for _, g := range all {
		if g == nil {
			continue
		}
		for _, j := range g[i] {
			to[j+1] = true
		}
	}
	return slices.Sorted(maps.Keys(to))
}

// lose sets the packet loss of all links, in percent; 0 ends it.
func (l *links) lose(percent int) error {
	for _, i := range l.lossy {
		others := slices.DeleteFunc(slices.Clone(l.lossy), func(j int) bool { return j == i })
		if err := l.network.Lose(i, percent, others...); err != nil {
			return err
		}
	}
	return nil
}
