package client

import (
	"time"

	"paxos/protocol"
)

const (
	// slowNetwork is the lowest rate that is expected of a network for datagrams, in bytes per second.
	slowNetwork = 4 << 20
	// maxEchoes limits doubt.echoes, so that a few new acknowledgements end a doubt.
	maxEchoes = 16
	// maxPause is the most that the time between two acknowledgements counts, because the client may have been idle.
	maxPause = 80 * time.Millisecond
)

// doubt notices a timeout that is shorter than the round trip. Every run is then repeated, so no
// answer corrects the estimate, and the copies fill the network. Heavy loss also leaves no run
// unrepeated, but there the copies are needed: few of them are answered with an old acknowledgement.
type doubt struct {
	echoes int           // two for each old acknowledgement, less one for each new one
	lasted time.Duration // for so long, all new acknowledgements were ambiguous and found echoes
	last   protocol.Time // the last new acknowledgement
}

// echo records an acknowledgement of commands that were acknowledged before.
func (d *doubt) echo() { d.echoes = min(d.echoes+2, maxEchoes) }

// advance records a new acknowledgement, and whether it has measured the round trip.
func (d *doubt) advance(now protocol.Time, measured bool) {
	if d.lasted += min(now.Sub(d.last), maxPause); measured || d.echoes == 0 {
		d.lasted = 0
	}
	d.echoes, d.last = max(d.echoes-1, 0), now
}

// timeout returns the least timeout with that many bytes in flight. It grows
// while the doubt lasts, up to the time that a slow network takes for them.
func (d *doubt) timeout(bytes int) time.Duration {
	return min(d.lasted/8, time.Duration(bytes)*time.Second/slowNetwork)
}
