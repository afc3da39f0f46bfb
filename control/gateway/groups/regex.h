/*
 * The regular expressions of subscriptions and of ListTransactions: RE2's syntax without Unicode
 * classes, for names in ASCII. Clients supply them, so matching never backtracks. It takes at most
 * one step for each pair of an instruction and a byte of the name.
 */
#ifndef CTL_KAFKA_GROUPS_REGEX_H
#define CTL_KAFKA_GROUPS_REGEX_H

#include "consensus/base/codec.h"

#define KAFKA_REGEX_MAX 4096 /* bytes of an expression, and instructions of its program */

struct kafka_regex_instruction {
	unsigned __int128 set; /* a bit for each byte that the instruction accepts */
	int op;
	int distance; /* from a jump or a split to its destination */
};

struct kafka_regex {
	int count;
	struct kafka_regex_instruction program[KAFKA_REGEX_MAX];
};

/** Returns false if the expression is malformed, unsupported or too large. */
bool kafka_regex_compile(struct kafka_regex *regex, struct qr_span text);
/** True if the expression matches the whole name. */
bool kafka_regex_matches(const struct kafka_regex *regex, struct qr_span name);

#endif
