package rtt

import "time"

// Estimate is the smoothed mean and deviation of the time to an answer (Jacobson).
type Estimate struct{ Mean, Deviation time.Duration }

// Sample adds the time that an answer took.
func (e *Estimate) Sample(d time.Duration) {
	if e.Mean == 0 {
		e.Mean, e.Deviation = d, d/2
		return
	}
	e.Deviation += ((d - e.Mean).Abs() - e.Deviation) / 4
	e.Mean += (d - e.Mean) / 8
}

// Timeout returns how long to wait for an answer, from least to most.
func (e *Estimate) Timeout(least, most time.Duration) time.Duration {
	return min(max(e.Mean+4*e.Deviation, least), most)
}

// BackOff returns the wait after a number of failures: first, doubled for each one, up to longest.
func BackOff(first, longest time.Duration, failures int) time.Duration {
	for ; failures > 0 && first > 0 && first < longest; failures-- {
		first *= 2
	}
	return min(first, longest)
}

// patientTries is the number of equal waits before those of Insist double.
const patientTries = 10

// Insist is BackOff for small messages. The first waits are equal, because
// a datagram that was lost by chance should be replaced soon.
func Insist(first, longest time.Duration, tries int) time.Duration {
	return BackOff(first, longest, tries-patientTries)
}
