// Package rtt estimates how long an answer takes, and when a message without one is lost.
package rtt
