// Package groupcommit makes records durable in groups, and then releases the
// messages that wait for them. It is the only place that enforces rule 1.
package groupcommit
