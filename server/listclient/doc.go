// Package listclient is the Go client of the list servers. It appends to the replicated
// list, reads it and watches it. If a server fails, it continues with another one.
//
//	c, err := listclient.New(listclient.Config{Servers: []string{"10.0.0.1:5000", "10.0.0.2:5000", "10.0.0.3:5000"}})
//	...
//	defer c.Close()
//	at, err := c.Append(ctx, value.Int(5))
//	for e, err := range c.List(ctx, listclient.FromFirst) { ... }
//
// A [Client] is safe for concurrent use, and a program should have only one: concurrent
// calls share requests. A single goroutine can have many appends in flight with
// [Client.Begin] and [Pending.Wait].
//
// # Exactly-once appends
//
// All appends of a Client go through one session of the list: its values are numbered
// without gaps, and the list applies a value only if its number is the next one. So a
// request can be repeated at any server, as often as necessary. The values of one
// request (a batch) keep their numbers in all repetitions, and a repetition returns the
// original positions. Values that one goroutine appends appear in the list in that
// order.
//
// The error of a failed call reports the outcome of its values: if errors.Is(err,
// [ErrNotDone]), they are not in the list and never will be; if errors.Is(err,
// [ErrUnknown]), they may be in the list, or may be appended later. If the contexts of a
// batch's callers end, the batch is still repeated until its outcome is known, so that
// it leaves no gap in the session. After Config.GiveUp, or when the list no longer knows
// the session, the client abandons the session: calls in flight return ErrUnknown, and
// later ones use a new session. A value that may have been applied never gets a new
// number.
//
// # Batches
//
// Lanes take turns: a lane takes the queued values,
// writes its request, passes the turn to the next lane and waits for the response. Calls
// that arrive while requests are in flight are queued and form the next batch. So an
// idle client adds no delay, and a busy one sends larger batches. Before a lane takes a
// batch, it gives callers that just received a result the time to queue their next values.
// It waits only while these arrive faster than the last batch was appended. By default, a
// batch is sent while another is in flight only if it is full, or if the round trip is long:
// if even the quickest append took 8 ms, a batch waits for at most an eighth of that time.
// The size of a batch, and of all batches in flight, follows the speed of the link.
//
// Reads of single entries are batched in the same way. Each is answered by a request
// that was sent after the call began, so it is as linearizable as a request of its own.
//
// # Fail-over
//
// The Client uses one server as long as it works. If that server does not respond, or
// reports that it cannot execute a request, the client tries the next one immediately,
// and avoids the failed one for a while. It prefers the leader, which responds fastest.
// Interrupted lists and watches continue at another server with the next entry.
// An attempt that makes progress is not abandoned; docs/servers/clients.md states the rule.
//
// A Client belongs to the cluster that first answers it. If its servers become another
// cluster, as after 'paxos restore --new-cluster', every call except Status fails with
// [ErrOtherCluster]: values that it has seen may be gone, or have other indexes. Create
// a new Client to use the new list. A consumer that restarts detects this with [Client.Cursor].
//
// # Source files
//
// append.go has the calls that append, gather.go, pace.go and batch.go form batches, lane.go
// sends them, and session.go tracks their outcome. read.go batches reads, and stream.go continues lists
// and watches. retention.go trims the list. roundtrip.go sends one request, silence.go ends it if it
// stalls, and retry.go repeats it. servers.go selects the server, and dial.go its address.
//
// # Ownership of memory
//
// Values are immutable. The client keeps no slice that it is given, so the caller may reuse it when
// the call returns, whatever the outcome. The slices that the client returns belong to the caller.
package listclient
