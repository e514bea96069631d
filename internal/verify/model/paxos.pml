/*
 * Multi-Paxos with trim points, one change of the voters, a damaged log and a wiped store.
 * docs/internals/model.md has the bounds and assumptions; "rule N" refers to protocol/doc.go.
 *
 * Each ballot has a proposer of its own, which never steps down. The proposers are elected in the
 * order of their ballots. An acceptor may handle a leader's request at any later time, again, or
 * never. The answer arrives in the same step: a late answer is like a proposer that is slow to act,
 * and a lost one leaves an acceptor that only refuses more. A process may have applied any prefix
 * of what is decided.
 *
 * .ci/model defines these macros:
 *
 *   BALLOTS             how many there are, numbered from 1; at most 6
 *   INSTANCES           1 or 2
 *   NEW                 the three voters after the change; A+B+C: there is no change
 *   ALPHA               the delay of the change, in instances
 *   MAY_DAMAGE          the acceptors of which one may have its log damaged
 *   VICTIM              the acceptor whose store may be wiped, as a set
 *   WITHOUT             the rule or assumption that is removed, or nothing
 *   GOAL                the state to search for, or nothing
 */

mtype = {
	nothing, original, new,

	/* Rules. */
	catch_up, checkpoint_before_trim,
	own_store, report_bindings, confirm_store, keep_binding,
	delay, new_majority, settlement,
	bound, no_promise, hear_leader, confirm_read, read_new_majority, read_recovered, checkpoint_read,

	/* Assumptions. */
	voters_know_store, proposers_know_store,

	/* Goals. */
	recovered_after_change, recovered_voter_elects, elected_above_trim, elected_in_dispute,
	settled_after_wipe, binding_dropped
}

#define With(rule) (WITHOUT != rule)
#define Max(x, y)  ((x) > (y) -> (x) : (y))

/* Sets of acceptors. */
#define A 1
#define B 2
#define C 4
#define D 8
#define OLD                   (A + B + C)
#define ACCEPTORS             (3 + NEW / D)
#define Has(set, n)           ((set) >> (n) & 1)
#define Size(set)             (Has(set, 0) + Has(set, 1) + Has(set, 2) + Has(set, 3))
#define Majority(set, voters) (2 * Size((set) & (voters)) > Size(voters))
#define Name(n)               ('A' + (n))

/* No ballot, value or store. */
#define NONE 0

/* Values are letters. Each ballot has another command, which also stands for its no-op. */
#define Command(ballot) ('s' + (ballot))
#define CHANGE          'M'
#define SETTLE          'S'

/* Only the bindings of the victim, the acceptor that may be wiped, can differ. */
#define ORIGINAL 1
#define EMPTIED  2
#define DROPPED  3 /* the binding of a removed voter */
#define StoreName (store == ORIGINAL -> original : new)

/* The stages of a recovery. */
#define INTACT   0
#define SALVAGED 1
#define HEARD    2 /* a leader above the bound */
#define READ     3

typedef AcceptorState {
	unsigned promised   : 3;
	unsigned trim       : 2;
	unsigned checkpoint : 2;
	unsigned binding    : 2;
	unsigned recovery   : 2;
	unsigned readAt     : 2;
	byte votes[INSTANCES]    /* ballots; the proposer has the value */
}

typedef ProposerState {
	unsigned promisers  : 4;
	unsigned trim       : 2; /* the highest one in the promises */
	unsigned binding    : 2;
	bit disputed;
	bit oldMajority;         /* has promised */
	bit newMajority;
	unsigned proposed   : 2; /* the last instance that is proposed or skipped */
	unsigned recoverEnd : 2;
	byte reported[INSTANCES]; /* the highest ballot of a vote in the promises */
	byte proposals[INSTANCES];
	byte accepted[INSTANCES]  /* the acceptors that have ever voted for the value */
}

AcceptorState acceptors[ACCEPTORS];
ProposerState proposers[BALLOTS];
byte choices[INSTANCES];
byte decided;          /* all instances up to here are chosen */
bool settled;
byte candidate = 1;    /* the ballot in phase 1; all lower ones are elected */
byte damaged;          /* a set */
byte store = ORIGINAL; /* the victim's */

hidden byte i, n, set, value, changing; /* used only within a step */

/* In each step, a is an acceptor, and b is the ballot of a proposer. */
#define acc              acceptors[a]
#define prop             proposers[b - 1]
#define Vote(a, i)       acceptors[a].votes[(i) - 1]
#define Value(b, i)      proposers[(b) - 1].proposals[(i) - 1]
#define Reported(i)      prop.reported[(i) - 1]
#define Accepted(b, i)   proposers[(b) - 1].accepted[(i) - 1]
#define Elected(b)       ((b) < candidate)
#define Chosen(i)        choices[(i) - 1]

/* The first ballot proposes the change for instance 1. If chosen, it governs from FROM on (rule 13). */
#define FROM      (1 + ALPHA)
#define Changed   (Chosen(1) == CHANGE)
#define IsNew(i)  (Changed && (i) >= FROM)
#define Voters(i) (IsNew(i) -> NEW : OLD)

/* Membership.Covers, in a process that has or has not applied the change. */
#define Covers(ofOld, ofNew, above, changed) ((changed) -> (ofNew) && ((above) + 1 >= FROM || (ofOld)) : (ofOld))
#define SetCovers(set, above, changed)       Covers(Majority(set, OLD), Majority(set, NEW), above, changed)

/* The binding in the proposer's messages, and whether it counts an acceptor's answers (rule 10). */
#define SentBinding  (prop.disputed -> NONE : prop.binding)
#define Counts(a)    (!Has(VICTIM, a) || SentBinding == store)
#define Differ(x, y) (x == ORIGINAL && y == EMPTIED || x == EMPTIED && y == ORIGINAL)

inline adopt(mine, theirs) {
	mine = (mine == NONE && theirs != DROPPED -> theirs : mine)
}

/* ---- Properties ---- */

/* No instance has two chosen values. */
inline checkAgreement(instance) {
	if
	:: Chosen(instance) != NONE && Chosen(instance) != value ->
		printf("VIOLATION: two values chosen for instance %d: %c and %c\n", instance, Chosen(instance), value);
		assert(false)
	:: else
	fi
}

/*
 * Each chosen value is in a vote or a checkpoint. A removed voter may be discarded after
 * the settlement, so its copy does not count. Two faults can destroy both copies of a value.
 */
inline checkDurability() {
	for (i : 1 .. INSTANCES) {
		set = 0;
		for (n : 0 .. ACCEPTORS - 1) {
			set = set | (acceptors[n].checkpoint >= i || Vote(n, i) != NONE && Value(Vote(n, i), i) == Chosen(i)) << n
		}
		if
		:: Chosen(i) != NONE && !(set & (settled -> NEW : OLD | NEW)) && !(damaged && store == EMPTIED) ->
			printf("VIOLATION: chosen value lost: no member has %c of instance %d\n", Chosen(i), i);
			assert(false)
		:: else
		fi
	}
	skip /* a d_step must not end with a loop */
}

/* Spin reports a path only to a failed assertion. */
inline reach(goal, condition) {
	if
	:: GOAL == goal && (condition) ->
		printf("REACHED: %e\n", goal);
		assert(false)
	:: else
	fi
}

/* ---- Checkpoints: node/internal/machine/checkpoint.go ---- */

/* A checkpoint is written just before a step that can observe it. An earlier one would only prevent votes. */
inline trimTo(who, through) {
	do
	:: acceptors[who].trim < through ->
		acceptors[who].trim++;
		Vote(who, acceptors[who].trim) = NONE;
		acceptors[who].checkpoint = (With(checkpoint_before_trim) -> acceptors[who].trim : 0);
		printf("%c trims instance %d; its checkpoint is at %d\n", Name(who), acceptors[who].trim, acceptors[who].checkpoint)
	:: else -> break
	od;
	skip
}

/* ---- Phase 1: acceptor/prepare.go, proposer/phase1.go, proposer/mismatch.go ---- */

#define MayPromise (b == candidate && !Has(prop.promisers, a) && b >= acc.promised && \
	(Has(OLD, a) || Changed) && \
	(acc.recovery == INTACT || !With(no_promise)) && \
	(Counts(a) || !With(own_store)))

/* knowsChange: the candidate has applied the change. */
inline prepare(knowsChange) {
	if
	:: With(report_bindings) && !Has(VICTIM, a) && Differ(acc.binding, SentBinding) ->
		printf("%c reports another binding to proposer %d, which counts neither store\n", Name(a), b);
		prop.disputed = true;
		prop.promisers = prop.promisers & ~VICTIM
	:: else ->
		printf("%c promises ballot %d, with trim point %d\n", Name(a), b, acc.trim);
		adopt(acc.binding, SentBinding);
		adopt(prop.binding, acc.binding);
		acc.promised = b;
		prop.promisers = prop.promisers | 1 << a;
		prop.trim = (With(catch_up) -> Max(prop.trim, acc.trim) : 0);
		for (i : 1 .. INSTANCES) {
			Reported(i) = (i > prop.trim -> Max(Reported(i), Vote(a, i)) : NONE)
		}
		if
		:: SetCovers(prop.promisers, prop.trim, knowsChange) -> lead()
		:: else
		fi
	fi
}

inline lead() {
	printf("proposer %d is elected\n", b);
	reach(recovered_voter_elects, Has(damaged, a) && acc.trim > 0 && Changed);
	reach(elected_above_trim, !Majority(prop.promisers, OLD));
	reach(elected_in_dispute, prop.disputed && Changed);
	candidate++;
	prop.oldMajority = Majority(prop.promisers, OLD);
	prop.newMajority = Majority(prop.promisers, NEW);
	prop.proposed = prop.trim; /* rule 6 */
	prop.recoverEnd = prop.trim;
	for (i : 1 .. INSTANCES) {
		if
		:: Reported(i) != NONE -> /* rule 5 */
			Value(b, i) = Value(Reported(i), i);
			prop.recoverEnd = i
		:: else
		fi;
		Reported(i) = NONE /* here and elsewhere, clearing what is no longer read saves states */
	}
	prop.promisers = 0;
	prop.trim = 0
}

/* ---- Phase 2: proposer/phase2.go, proposer/members.go, acceptor/accept.go ---- */

#define Next      (prop.proposed + 1)
#define OwnValue  (NEW != OLD && b == 1 && Next == 1 -> CHANGE : Command(b))
#define Admitting (Elected(b) && decided >= prop.recoverEnd)

#define MayPropose (Elected(b) && Next <= INSTANCES && (Next <= prop.recoverEnd || Admitting) && \
	(Next <= decided + ALPHA || !With(delay)) && \
	((IsNew(Next) -> prop.newMajority : prop.oldMajority) || !With(new_majority)))

/* A value that phase 1 has found takes precedence. */
inline propose(own) {
	Value(b, Next) = (Value(b, Next) == NONE -> own : Value(b, Next));
	printf("proposer %d proposes %c for instance %d\n", b, Value(b, Next), Next);
	prop.proposed++
}

/* Proposer.maySettle, with the checkpoints of all new voters but one. */
#define MaySettle (MayPropose && IsNew(Next) && decided + 1 >= FROM && Value(b, Next) == NONE && Has(NEW, a))

inline settleWithout(absent) {
	for (n : 0 .. ACCEPTORS - 1) {
		if
		:: With(settlement) && Has(NEW, n) && n != absent -> trimTo(n, FROM - 1)
		:: else
		fi
	}
	propose(SETTLE);
	checkDurability()
}

/*
 * The victim votes only if the leader's heartbeat has its store (Acceptor.mayVoteIn).
 * Further votes for a chosen value are left out, because they only add copies of it.
 */
#define MayVote(i) (i <= prop.proposed && Value(b, i) != NONE && Value(b, i) != Chosen(i) && Has(Voters(i), a) && \
	b >= acc.promised && i > acc.trim && Vote(a, i) != b && \
	(Counts(a) || !With(confirm_store)))

/* Votes are counted by name, as by a new learner that has no bindings. */
inline vote(instance) {
	printf("%c votes for %c in instance %d, ballot %d\n", Name(a), Value(b, instance), instance, b);
	acc.promised = b;
	Vote(a, instance) = b;
	Accepted(b, instance) = Accepted(b, instance) | 1 << a;
	if
	:: Majority(Accepted(b, instance), Voters(instance)) -> value = Value(b, instance); choose(instance)
	:: else
	fi;
	checkDurability()
}

inline choose(instance) {
	printf("%c is chosen for instance %d\n", value, instance);
	checkAgreement(instance);
	Chosen(instance) = value;
	for (n : 0 .. BALLOTS - 1) {
		if
		:: Value(n + 1, instance) == value -> Accepted(n + 1, instance) = 0
		:: else
		fi
	}
	for (n : 0 .. ACCEPTORS - 1) {
		if
		:: value == CHANGE && acceptors[n].readAt > 0 -> /* Proposer.restartReads */
			acceptors[n].recovery = HEARD;
			acceptors[n].readAt = 0
		:: else
		fi
	}
	do
	:: decided < INSTANCES && Chosen(decided + 1) != NONE ->
		decided++;
		settled = settled || Chosen(decided) == SETTLE
	:: else -> break
	od;
	reach(settled_after_wipe, settled && store == EMPTIED)
}

/* ---- Lost votes: storage/salvage.go, node/internal/machine/recovery.go, proposer/reads.go ---- */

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

/* A leader with another binding is not followed (node/internal/machine/trust.go). */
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
	changing = Changed && i > 0 && With(read_new_majority);
	if
	:: SetCovers(set, i, changing) && Covers(prop.oldMajority, prop.newMajority, i, changing) ->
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

/* ---- Wiped stores: acceptor/identity.go, node/internal/machine/members.go ---- */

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

/* ---- The steps, in any order ---- */

proctype Proposer(byte b) {
end:	do
	:: d_step { MayPropose -> value = OwnValue; propose(value) }
	:: d_step { VICTIM && b <= candidate && prop.binding == NONE -> prop.binding = store; printf("proposer %d binds the %e store\n", b, StoreName) }
	od
}

proctype Acceptor(byte a) {
end:	do
	:: d_step { MayRecover -> recover() }
	:: d_step { MayDrop -> drop() }
	:: d_step { store == EMPTIED && acc.binding == NONE -> acc.binding = store; printf("%c binds the new store\n", Name(a)) }
	:: d_step { Has(VICTIM, a) && store == ORIGINAL -> wipe() }
	:: atomic {
		Has(MAY_DAMAGE, a) && !damaged -> salvage();
		do
		:: d_step { Vote(a, 1) != NONE -> loseVote(1) }
		:: d_step { INSTANCES > 1 && Vote(a, INSTANCES) != NONE -> loseVote(INSTANCES) }
		:: acc.binding != NONE && !Has(VICTIM, a) -> acc.binding = NONE; printf("%c has lost its bindings\n", Name(a))
		:: d_step { replay() }; break
		od;
		skip
	}
	od
}

/* The messages between an acceptor and a proposer. */
proctype Link(byte a; byte b) {
end:	do
	:: atomic {
		MayPromise ->
		do
		:: d_step { acc.trim < decided -> i = acc.trim + 1; trimTo(a, i); checkDurability() }
		:: Has(OLD, a) -> d_step { prepare(false) }; break
		:: Changed -> d_step { prepare(true) }; break
		od;
		skip
	}
	:: d_step { MayVote(1) -> vote(1) }
	:: d_step { INSTANCES > 1 && MayVote(INSTANCES) -> vote(INSTANCES) }
	:: d_step { MaySettle -> settleWithout(a) }
	:: d_step { MayHear -> hear() }
	:: d_step { MayRead -> read() }
	od
}

init {
	byte a, b;
	atomic {
		for (a : 0 .. ACCEPTORS - 1) {
			acc.binding = (Has(VICTIM, a) -> ORIGINAL : NONE);
			run Acceptor(a)
		}
		for (b : 1 .. BALLOTS) {
			run Proposer(b);
			for (a : 0 .. ACCEPTORS - 1) {
				run Link(a, b)
			}
		}
	}
}
