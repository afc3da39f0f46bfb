/*
 * The elections of consensus/raft and consensus/paxos, for spin. check.py runs it.
 *
 * A log is a set of bits. Bit 0 is its start, and each term has three bits: for its leader's no-op
 * and for two more entries. So the higher log is the larger number, and AND cuts a log at its first
 * conflict with another one.
 *
 * A request and its answer are one step. The asker may use the answer at any later time or never,
 * which covers late and lost answers. A leader's entries may arrive even after its term has ended.
 * A candidate takes any higher term, so Raft's terms and Paxos's ballots may coincide.
 */

/* Scenarios. In the first three, each entry other than a no-op brings the next configuration. */
#define VOTERS 1  /* under Paxos, three voters become one through a joint configuration */
#define QUORUM 2  /* under Paxos, a majority becomes a commit quorum of 1 of 3, like 2 of 5 */
#define ENGINES 3 /* Raft becomes Paxos, and Raft again */
#define CRASHES 4 /* under Paxos, replica 0 writes late, and a crash restores its old log */
#define HALF 5	  /* under Paxos, two of four voters commit; leaders append only their no-op */
#define ROT 6	  /* under Raft, replica 0 once loses any tail; leaders append only their no-op */
#ifndef SCENARIO
#define SCENARIO VOTERS
#endif
#ifndef TERMS
#define TERMS 3
#endif

/* Planted faults: -DFAULT=NAME breaks one rule. The digits are the scenario and the terms. */
#define BROKEN_PROMISE 1   /* 3 2: an acceptor accepts a lower ballot than it has promised */
#define TWO_ANSWERS 2	   /* 3 2: a replica votes and promises in the same term */
#define STALE_VOTE 3	   /* 3 2: a Raft vote ignores the logs, as a promise does */
#define EARLY_ACCEPT 4	   /* 3 2: a proposer accepts its ballot before it has the adopted log */
#define LONGEST_LOG 5	   /* 4 3: the longest log counts as the highest */
#define CUT_FIRST 6	   /* 1 2: a proposer empties its log before it adopts another */
#define OTHER_LOG 7	   /* 4 3: an acceptor supplies a log other than the one that it promised */
#define OLD_PROMISES 8	   /* 1 2: promises outlast the configuration that was asked */
#define MAJORITY_ELECTS 9  /* 2 2: a majority elects although fewer voters commit */
#define QUORUM_AT_ONCE 10  /* 2 2: a change of the commit quorum is not joint */
#define NO_DOUBT 11	   /* 6 2: a replica votes as if it had never had its lost tail */
#define ONE_ANSWER 12	   /* 6 3: one other log lowers the bound of the lost tail */
#ifndef FAULT
#define FAULT 0
#endif

#if SCENARIO == HALF
#define N 4
#define EXTRAS 0 /* the most entries in a log that are not no-ops */
#elif SCENARIO == ROT
#define N 3
#define EXTRAS 0
#elif SCENARIO == CRASHES
#define N 3
#define EXTRAS 1
#else
#define N 3
#define EXTRAS 2
#endif
#define ALL ((1 << N) - 1)
#define LOGS (2 << 3 * TERMS)
#define NOOP(t) (1 << (3 * (t) - 2))
#define NOOPS 1171 /* with bit 0, for up to four terms */
#define HAS(whole, part) (((whole) & (part)) == (part))
#define LOWEST(bits) ((bits) & -(bits))

mtype = { FOLLOWER, CANDIDATE, LEADER };

/* A replica. Its term and vote are durable before they take effect. */
byte term[N];
bool has_voted[N];
short log[N] = 1;
short disk[N] = 1;
mtype role[N] = FOLLOWER;
byte asked[N];	    /* a candidate's stage when it stood */
byte source[N];	    /* 1 + the acceptor whose log a proposer adopts */
short heard[N * N]; /* by asker and answerer: the promised log, or the acknowledged one; 0: none */

/* raft/doubt.c, for replica 0. */
byte rot_term; /* its term when it lost the tail; 0: it has not */
short doubt;   /* the bound, which is compared like a log */
short shown;   /* the highest log of those that have answered */
byte answered;
#define ALLOWS(node, entries) ((node) != 0 || (entries) >= doubt || FAULT == NO_DOUBT)

/* By term: the leader's log, and what that leader has committed. */
short proposed[TERMS + 1];
short decided[TERMS + 1];

/* Tables that never change, and temporaries. A stage is the number of a configuration. */
hidden byte count[8192];
hidden byte commits[3 * 16];
hidden byte elects[3 * 16];
hidden int i, set, part, best, wanted;

#define STAGE(entries) count[(entries) & ~NOOPS]
#define IS_PAXOS(stage) (SCENARIO != ROT && (SCENARIO != ENGINES || (stage) == 1))
#define VOTERS_OF(stage) (SCENARIO == VOTERS && (stage) == 2 -> 1 : ALL)
#define ELECTS(stage, nodes) elects[(stage) << N | (nodes)]
#if FAULT == LONGEST_LOG
#define RANK(entries) (count[entries] * LOGS + (entries))
#else
#define RANK(entries) (entries)
#endif

/* qr_quorums_of, for one half of a configuration. */
inline require(stage, voters, q2) {
	for (set : 0 .. ALL) {
		i = stage << N | set;
		part = count[set & voters];
		commits[i] = commits[i] && part >= q2;
		elects[i] = elects[i] && part >= q2 &&
			    (FAULT == MAJORITY_ELECTS -> 2 * part : part + q2) > count[voters]
	}
}

inline fill_tables() {
	for (i : 1 .. LOGS - 1) { count[i] = count[i / 2] + i % 2 }
	for (i : 0 .. (3 << N) - 1) { commits[i] = true; elects[i] = true }
	for (best : 0 .. 2) {
		if
		:: best == 0 || SCENARIO > QUORUM || (best == 1 && FAULT != QUORUM_AT_ONCE) ->
			require(best, ALL, 2)
		:: else
		fi;
		if
		:: best > 0 && SCENARIO <= QUORUM -> require(best, VOTERS_OF(2), 1)
		:: else
		fi
	}
}

inline become(node, new_role, new_term) {
	has_voted[node] = has_voted[node] && new_term == term[node];
	term[node] = new_term;
	role[node] = new_role;
	asked[node] = 0;
	source[node] = 0;
	for (i : 0 .. N - 1) { heard[node * N + i] = 0 }
	skip
}

/* A leader has all that lower terms decide, before or after its election. */
inline check_leaders() {
	set = 0;
	for (i : 1 .. TERMS) {
		assert(proposed[i] == 0 || HAS(proposed[i], set));
		set = set | decided[i]
	}
}

/* Replica n's log becomes durable. If its leader is still there, it counts the acknowledgement. */
inline flush() {
	disk[n] = log[n];
	doubt = (disk[0] >= doubt -> 0 : doubt);
	for (best : 0 .. N - 1) {
		if
		:: role[best] == LEADER && term[best] == term[n] && log[n] >= NOOP(term[n]) &&
		   log[n] > decided[term[n]] ->
			heard[best * N + n] = log[n];
			set = 0;
			for (i : 0 .. N - 1) { set = set | (heard[best * N + i] >= log[n]) << i }
			if
			:: commits[STAGE(log[best]) << N | set] ->
				decided[term[n]] = log[n];
				for (i : 0 .. N - 1) {
					/* Nobody has cut off what it acknowledged. */
					assert(!(set >> i & 1) || HAS(disk[i], log[n]) ||
					       (i == 0 && term[n] <= rot_term));
					heard[best * N + i] =
						(heard[best * N + i] > log[n] -> heard[best * N + i] : 0)
				}
				check_leaders()
			:: else
			fi
		:: else
		fi
	}
	skip /* a loop cannot end a d_step */
}

inline write() {
	if
	:: SCENARIO == CRASHES && n == 0
	:: else -> flush()
	fi
}

/* Replica n cuts its log at the first conflict with `wanted`, or else takes one entry of it. */
inline copy() {
	if
	:: HAS(wanted, log[n]) -> log[n] = log[n] | LOWEST(wanted & ~log[n])
	:: else ->
		for (i : 1 .. term[n] - 1) { assert((log[n] & ~wanted & decided[i]) == 0) }
		log[n] = log[n] & wanted
	fi;
	write()
}

/* `set` becomes the candidate and those that have promised with a log no higher than `value`. */
inline supporters(value) {
	set = 1 << n;
	for (i : 0 .. N - 1) {
		part = heard[n * N + i];
		set = set | (part != 0 && RANK(part) <= RANK(value)) << i
	}
}

/* raft/vote.c, paxos/proposer.c: the candidate leads, or else it may choose a source. */
inline advance() {
	supporters(log[n]);
	if
	:: (ELECTS(asked[n], set) && (STAGE(log[n]) == asked[n] || FAULT == OLD_PROMISES)) ||
	   (FAULT == EARLY_ACCEPT && source[n] != 0) ->
		assert(proposed[term[n]] == 0); /* a term has one leader */
		become(n, LEADER, term[n]);
		log[n] = log[n] | NOOP(term[n]);
		proposed[term[n]] = log[n];
		check_leaders();
		write()
	:: else
	fi
}

/* What replica n does by itself. Stepping down needs no step: nobody is obliged to act. */
proctype replica(byte n) {
end:	do
	:: d_step {
		role[n] == CANDIDATE -> advance()
	}
	:: d_step { /* the leader appends; a change waits for the commit of all before it */
		role[n] == LEADER && STAGE(log[n]) < EXTRAS &&
		(SCENARIO == CRASHES || decided[term[n]] == log[n]) ->
		log[n] = log[n] | LOWEST(~log[n] & -NOOP(term[n]));
		proposed[term[n]] = log[n];
		write()
	}
#if SCENARIO == CRASHES
	:: d_step { disk[n] != log[n] -> flush() }
	:: d_step { disk[n] != log[n] -> log[n] = disk[n]; become(n, FOLLOWER, term[n]) }
#endif
#if SCENARIO == ROT
	:: d_step { /* replica 0 keeps only its entries of terms up to n */
		rot_term == 0 && term[0] > 0 ->
		rot_term = term[0];
		doubt = NOOP(rot_term + 1) - 1;
		log[0] = log[0] & (NOOP(n + 1) - 1);
		disk[0] = log[0];
		become(0, FOLLOWER, rot_term)
	}
	:: d_step { /* n shows its log to replica 0 */
		n != 0 && doubt != 0 && term[n] > rot_term && !(answered >> n & 1) ->
		answered = answered | 1 << n;
		shown = (log[n] > shown -> log[n] : shown);
		doubt = ((answered == ALL - 1 || FAULT == ONE_ANSWER) && shown < doubt -> shown : doubt)
	}
	:: d_step { /* rule 1 */
		role[n] == LEADER && term[n] >= rot_term && log[n] < doubt -> doubt = log[n]
	}
#endif
	od
}

/* What replica n does in term t. */
proctype in_term(byte n, t) {
end:	do
	:: d_step { /* it stands */
		term[n] < t && VOTERS_OF(STAGE(log[n])) >> n & 1 && ALLOWS(n, log[n]) ->
		become(n, CANDIDATE, t);
		has_voted[n] = true;
		asked[n] = STAGE(log[n])
	}
	:: d_step { /* raft/accept.c */
		(term[n] <= t || FAULT == BROKEN_PROMISE) && !HAS(log[n], proposed[t]) ->
		become(n, FOLLOWER, t);
		wanted = proposed[t];
		copy()
	}
	od
}

/* What passes between candidate n and replica m. */
proctype pair(byte n, m) {
end:	do
	:: d_step { /* m promises, or it votes */
		role[n] == CANDIDATE && VOTERS_OF(asked[n]) >> m & 1 && log[m] < NOOP(term[n]) &&
		(term[m] < term[n] || (term[m] == term[n] && (!has_voted[m] ||
		 (FAULT == TWO_ANSWERS && IS_PAXOS(asked[n]) != IS_PAXOS(STAGE(log[m])))))) &&
		(IS_PAXOS(asked[n]) || log[m] <= log[n] || FAULT == STALE_VOTE) && ALLOWS(m, log[n]) ->
		become(m, FOLLOWER, term[n]);
		has_voted[m] = true;
		heard[n * N + m] = (IS_PAXOS(asked[n]) -> log[m] : 1)
	}
	:: d_step { /* n chooses m as its source, if m's log is the highest of a quorum */
		role[n] == CANDIDATE && source[n] == 0 && RANK(heard[n * N + m]) > RANK(log[n]) ->
		supporters(heard[n * N + m]);
		source[n] = (ELECTS(asked[n], set) -> 1 + m : 0);
#if FAULT == CUT_FIRST
		wanted = 1;
		copy()
#endif
	}
	:: d_step { /* m supplies; an entry that it sent may arrive after m has moved on */
		source[n] == 1 + m && IS_PAXOS(STAGE(log[n])) ->
		wanted = (FAULT == OTHER_LOG && term[m] == term[n] -> log[m] : heard[n * N + m]);
		if
		:: !HAS(log[n], wanted) -> copy()
		:: else
		fi
	}
	od
}

init {
	byte n, k;

	d_step { fill_tables(); skip }
	atomic {
		for (n : 0 .. N - 1) {
			run replica(n);
			for (k : 1 .. TERMS) { run in_term(n, k) }
			for (k : 1 .. N - 1) { run pair(n, (n + k) % N) }
		}
	}
}
