/*
 * Multi-Paxos with trim points, a change of the voters or a rebuild, a damaged log and a wiped store.
 * docs/internals/testing.md has the bounds and assumptions; "rule N" refers to protocol/doc.go.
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
 *   INSTANCES           1 or 2; 4 for a rebuild
 *   NEW                 the voters after the change; A+B+C: there is no change; A+B: C is rebuilt as D
 *   ALPHA               the delay of the change, in instances
 *   MAY_DAMAGE          the acceptors of which one may have its log damaged
 *   VICTIM              the acceptor whose store may be wiped, as a set
 *   WITHOUT             the rule or assumption that is removed, or nothing
 *   GOAL                the state to search for, or nothing
 */

mtype = {
	nothing, original, new,

	/* Rules, each after the number of its safety rule. */
	catch_up,                     /*  6: a leader proposes only above the trim points that the promises report */
	checkpoint_before_trim,       /*  7: a vote is deleted only after a durable checkpoint */
	own_store, confirm_store,     /* 10: promises and votes count only from the store that is recorded for an acceptor */
	report_bindings,              /* 10: if two processes have recorded different stores for a voter, neither counts */
	keep_binding,                 /* 10: the store of a removed voter stays recorded until its instances are trimmed */
	new_id,                       /* 10: a rebuilt store takes part only under a new id */
	confirm_read, read_recovered, /* 12: a majority confirms the leader for a read, which includes what phase 1 has found */
	delay,                        /* 13: nothing is proposed more than alpha instances ahead */
	settlement,                   /* 13: the old voters stay until a majority of the new voters has checkpoints */
	/* 13: a proposal or read needs a majority of the voters of its instance, also after a change or rebuild */
	new_majority, third_majority, read_new_majority,
	/* 14: an acceptor with a damaged log refuses all ballots that it may have promised before */
	bound,
	/* 14: it sends no promise until it has heard a leader with a higher ballot, made a read, and saved that in a checkpoint */
	no_promise, hear_leader, checkpoint_read,

	/* Assumptions. */
	voters_know_store, proposers_know_store,

	/* Goals. */
	recovered_after_change, recovered_voter_elects, elected_above_trim, elected_in_dispute,
	settled_after_wipe, binding_dropped, rebuilt_voter_decides, rebuilt_voter_elects
}

#define With(rule) (WITHOUT != rule)
#define Max(x, y)  ((x) > (y) -> (x) : (y))

/* Sets of acceptors. */
#define A 1
#define B 2
#define C 4
#define D 8
#define OLD                   (A + B + C)
#define REBUILD               (NEW == A + B)
#define THIRD                 (A + B + D) /* the voters after a rebuild */
#if REBUILD || NEW & D
#define ACCEPTORS             4
#else
#define ACCEPTORS             3
#endif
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
#define PROMOTE         'P'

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
	unsigned trim       : 3;
	unsigned checkpoint : 3;
	unsigned binding    : 2;
	unsigned recovery   : 2;
	unsigned readAt     : 3;
	byte votes[INSTANCES]    /* ballots; the proposer has the value */
}

typedef ProposerState {
	unsigned promisers  : 4;
	unsigned trim       : 3; /* the highest one in the promises */
	unsigned binding    : 2;
	bit disputed;
	bit oldMajority;         /* has promised */
	bit newMajority;
	bit thirdMajority;
	unsigned proposed   : 3; /* the last instance that is proposed or skipped */
	unsigned recoverEnd : 3;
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

hidden byte i, n, set, value, changes; /* used only within a step */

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

/*
 * In a rebuild, that change is the renewal, which makes D a learner. Once it is settled, any ballot may
 * promote D. C keeps running, because a disk that was only unmounted can return at any time.
 */
#define PROMOTION  (INSTANCES - ALPHA)
#define Promoted   (REBUILD && Chosen(PROMOTION) == PROMOTE)
#define IsThird(i) (Promoted && (i) == INSTANCES)
#define Voters(i)  (IsThird(i) -> THIRD : (IsNew(i) -> NEW : OLD))

/* The name under which an acceptor's promise counts. */
#define Id(a) (Has(D, a) && !With(new_id) -> C : 1 << (a))

/* Membership.Covers, in a process that has applied 0, 1 or 2 changes. */
#define Spans(before, after, above, from) ((after) && ((above) + 1 >= (from) || (before)))
#define Covers(ofOld, ofNew, ofThird, above, changes) \
	((changes) == 0 -> (ofOld) : ((changes) == 1 -> Spans(ofOld, ofNew, above, FROM) : Spans(ofNew, ofThird, above, INSTANCES)))
#define SetCovers(set, above, changes) Covers(Majority(set, OLD), Majority(set, NEW), Majority(set, THIRD), above, changes)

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
		:: Chosen(i) != NONE && !(set & (Promoted -> THIRD : (settled -> NEW : OLD | NEW))) && !(damaged && store == EMPTIED) ->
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

/* ---- Checkpoints: internal/node/machine/checkpoint.go ---- */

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
	(Has(OLD, a) || (REBUILD && With(new_id) -> Promoted : Changed)) && \
	(acc.recovery == INTACT || !With(no_promise)) && \
	(Counts(a) || !With(own_store)))

/* applied: the number of changes that the candidate has applied. */
inline prepare(applied) {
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
		prop.promisers = prop.promisers | Id(a);
		prop.trim = (With(catch_up) -> Max(prop.trim, acc.trim) : 0);
		for (i : 1 .. INSTANCES) {
			Reported(i) = (i > prop.trim -> Max(Reported(i), Vote(a, i)) : NONE)
		}
		if
		:: SetCovers(prop.promisers, prop.trim, applied) -> lead()
		:: else
		fi
	fi
}

inline lead() {
	printf("proposer %d is elected\n", b);
	reach(recovered_voter_elects, Has(damaged, a) && acc.trim > 0 && Changed);
	reach(elected_above_trim, !Majority(prop.promisers, OLD));
	reach(elected_in_dispute, prop.disputed && Changed);
	reach(rebuilt_voter_elects, Promoted && prop.promisers == B + D);
	candidate++;
	prop.oldMajority = Majority(prop.promisers, OLD);
	prop.newMajority = Majority(prop.promisers, NEW);
	prop.thirdMajority = REBUILD && Majority(prop.promisers, THIRD);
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
#define OwnValue  (NEW != OLD && b == 1 && Next == 1 -> CHANGE : (REBUILD && Next == PROMOTION -> PROMOTE : Command(b)))
#define Admitting (Elected(b) && decided >= prop.recoverEnd)

#define MayPropose (Elected(b) && Next <= INSTANCES && (Next <= prop.recoverEnd || Admitting) && \
	(Next <= decided + ALPHA || !With(delay)) && \
	(!REBUILD || Next < PROMOTION || settled) && \
	(IsThird(Next) -> prop.thirdMajority || !With(third_majority) : \
		(IsNew(Next) -> prop.newMajority : prop.oldMajority) || !With(new_majority)))

/* A value that phase 1 has found takes precedence. */
inline propose(own) {
	Value(b, Next) = (Value(b, Next) == NONE -> own : Value(b, Next));
	printf("proposer %d proposes %c for instance %d\n", b, Value(b, Next), Next);
	prop.proposed++
}

/* Proposer.maySettle, with the checkpoints of two new voters: all but one, or both. */
#define MaySettle (MayPropose && IsNew(Next) && Next == FROM && decided + 1 >= FROM && Value(b, Next) == NONE && Has(NEW, a))

inline settleWithout(absent) {
	for (n : 0 .. ACCEPTORS - 1) {
		if
		:: With(settlement) && Has(NEW, n) && (n != absent || REBUILD) -> trimTo(n, FROM - 1)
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
	reach(rebuilt_voter_decides, IsThird(instance) && b > 1 && Has(D, a));
	Chosen(instance) = value;
	for (n : 0 .. BALLOTS - 1) {
		if
		:: Value(n + 1, instance) == value -> Accepted(n + 1, instance) = 0
		:: else
		fi
	}
	for (n : 0 .. ACCEPTORS - 1) {
		if
		:: (value == CHANGE || value == PROMOTE) && acceptors[n].readAt > 0 -> /* Proposer.restartReads */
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

#include "faults.pml"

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
#if REBUILD
		:: d_step { Vote(a, 2) != NONE -> loseVote(2) }
		:: d_step { Vote(a, 3) != NONE -> loseVote(3) }
#endif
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
		:: OLD & Id(a) -> d_step { prepare(0) }; break
		:: Changed -> d_step { prepare(1) }; break
		:: Promoted -> d_step { prepare(2) }; break
		od;
		skip
	}
	:: d_step { MayVote(1) -> vote(1) }
	:: d_step { INSTANCES > 1 && MayVote(INSTANCES) -> vote(INSTANCES) }
#if REBUILD
	:: d_step { MayVote(2) -> vote(2) }
	:: d_step { MayVote(3) -> vote(3) }
#endif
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
