// Package rtt estimates how long an answer takes, when a message without one is lost, and how much may be in flight.
package rtt
