// Package health decides whether a member can do its part, and who should lead. It is pure: observations
// and times go in, and verdicts come out. Each change of the leader ends in an ordinary election, and each
// promotion in an ordinary change of the members, so only liveness depends on it.
//
// Invariant: a member gets a role only after it has stated that it can fill the role. Only the member knows that.
//
//   - It requests its vote once its state machine has applied a list that was up to date.
//   - It asks for the leadership, or confirms a transfer, only while it is fit.
//
// An election is the exception, because any leader is better than none. There, a server that is
// not fit lets a fit one go first, and hands over if it wins nevertheless.
//
// # Files
//
//   - condition.go: the [Condition] that probes, status and metrics report, and how many members may fail;
//   - member.go: what a [Member] observes of itself, and whether it is fit to lead;
//   - hang.go: work that does not move;
//   - slow.go: work that moves, but much more slowly than at the majority;
//   - handover.go: each [Reason] for a hand-over, and when a leader resigns;
//   - claim.go, limp.go and transfer.go: hand-overs that another member or an operator asks for;
//   - promotion.go: when a new member requests its vote.
package health
