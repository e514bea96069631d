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

// patientTries is the number of equal waits before they double.
const patientTries = 10

// BackOff returns the wait before repetition number tries+1, given the first and the longest wait.
// The first waits are equal, because a datagram that was lost by chance should be replaced soon.
func BackOff(first, longest time.Duration, tries int) time.Duration {
	return min(first<<min(max(tries-patientTries, 0), 8), longest)
}
