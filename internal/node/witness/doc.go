// Package witness has the rules for a list server that votes, but keeps no list: only sessions and members. It
// never leads, and other processes fetch nothing from it.
//
// Its vote may be the only copy of a command besides the leader's. Rule 7 therefore requires more of
// a [Witness]: it deletes its votes up to an instance only when the other voters have the list up to
// there in durable checkpoints, too. Its own checkpoint waits for that, so the store and a restart
// are those of any other process.
//
// A witness must not depend on a voter that has failed: if its space for votes is nearly used up, or its recovery or a
// change of the voters waits for its checkpoint, it does not wait for such a voter. Another one then has the only copy,
// until the failed voter has a checkpoint of the same instances. Each of these voters tracks that in its [Copies].
// docs/servers/members.md explains what it means for operators.
package witness
