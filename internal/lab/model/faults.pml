/* The faults of paxos.pml, and the recovery from them. */

/* ---- Lost votes: storage/salvage.go, internal/node/machine/recovery.go, proposer/reads.go ---- */

/* The bound is the lowest that storage/bound.go allows. With a higher one, the acceptor only refuses more. */
inline salvage() {
	damaged = 1 << a;
	acc.recovery = SALVAGED;
	acc.promised = (With(bound) -> acc.promised + 1 : NONE);
	printf("%c finds its log damaged, and refuses ballots below %d\n", Name(a), acc.promised)
}

/* The loss of a record may uncover an earlier vote. The model allows one for any earlier proposal. */
inline loseVote(instance) {
	do
	:: Vote(a, instance)--;
		if
		:: Vote(a, instance) == NONE || instance <= proposers[Vote(a, instance) - 1].proposed &&
			Value(Vote(a, instance), instance) != NONE -> break
		:: else
		fi
	od;
	skip
}

inline replay() {
	for (i : acc.trim + 1 .. INSTANCES) {
		if
		:: Vote(a, i) == NONE -> printf("%c is left with no vote in instance %d\n", Name(a), i)
		:: else -> printf("%c is left with a vote in instance %d, ballot %d\n", Name(a), i, Vote(a, i))
		fi
	}
	checkDurability()
}

/* Only a candidate can observe that a recovery has ended, so none proceeds after the last election. */
#define InStage(stage) (acc.recovery == stage && !Elected(BALLOTS))

/* A leader with another binding is not followed (internal/node/gate/gate.go). */
#define MayHear (InStage(SALVAGED) && Elected(b) && b >= acc.promised && !Differ(acc.binding, SentBinding))

inline hear() {
	printf("%c hears a heartbeat of ballot %d\n", Name(a), b);
	adopt(acc.binding, SentBinding);
	acc.recovery = HEARD
}

/* Any leader may get the read, not only the one that was heard. */
#define MayRead (Admitting && (InStage(HEARD) || InStage(SALVAGED) && !With(hear_leader)))

/* The round is one step: promises only grow, so an acceptor that confirms it later would do so at its start. */
inline read() {
	i = (With(read_recovered) -> Max(prop.proposed, prop.recoverEnd) : prop.proposed);
	set = 0;
	for (n : 0 .. ACCEPTORS - 1) {
		set = set | (b >= acceptors[n].promised && Counts(n) || !With(confirm_read)) << n
	}
	changes = (With(read_new_majority) -> (Changed && i > 0) + (Promoted && i >= PROMOTION) : 0);
	if
	:: SetCovers(set, i, changes) && Covers(prop.oldMajority, prop.newMajority, prop.thirdMajority, i, changes) ->
		printf("%c reads from proposer %d, which returns instance %d\n", Name(a), b, i);
		acc.recovery = READ;
		acc.readAt = i
	:: else
	fi
}

#define MayRecover (InStage(READ) && decided >= acc.readAt)

inline recover() {
	i = (With(checkpoint_read) -> acc.readAt : 0);
	trimTo(a, i);
	printf("%c has recovered\n", Name(a));
	reach(recovered_after_change, settled && acc.readAt >= FROM);
	acc.recovery = INTACT;
	acc.readAt = 0
}

/* ---- Wiped stores: acceptor/identity.go, internal/node/machine/members.go ---- */

/*
 * Bindings protect only a store that is known. So the model assumes that the other acceptors, and
 * the proposers that hold a promise, have met the victim by now. A damaged log may have lost that binding.
 */
inline wipe() {
	printf("%c is wiped, and starts with a new store\n", Name(a));
	for (n : 0 .. ACCEPTORS - 1) {
		adopt(acceptors[n].binding, (With(voters_know_store) && !Has(damaged, n) -> ORIGINAL : NONE))
	}
	for (n : 0 .. BALLOTS - 1) {
		adopt(proposers[n].binding, (With(proposers_know_store) && (Elected(n + 1) || proposers[n].promisers) -> ORIGINAL : NONE))
	}
	for (i : 1 .. INSTANCES) {
		Vote(a, i) = NONE
	}
	store = EMPTIED;
	acc.binding = EMPTIED;
	acc.promised = NONE;
	acc.trim = 0;
	acc.checkpoint = 0;
	acc.recovery = INTACT;
	acc.readAt = 0;
	checkDurability()
}

#define MayDrop (settled && (VICTIM & ~NEW) && !Has(VICTIM, a) && acc.binding != DROPPED)

inline drop() {
	i = (With(keep_binding) -> FROM - 1 : 0);
	trimTo(a, i);
	printf("%c applies the settlement, and drops the binding of the removed voter\n", Name(a));
	reach(binding_dropped, store == EMPTIED);
	acc.binding = DROPPED
}
