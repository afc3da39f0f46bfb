/*
 * What OffsetCommit shares with TxnOffsetCommit: commits.c.
 */
#ifndef CTL_KAFKA_GROUPS_COMMITS_H
#define CTL_KAFKA_GROUPS_COMMITS_H

#include "control/kafka/server/fanout.h"

/** Give each offset its result, and add those that pass the checks to the fanout. */
void kafka_commits_add(struct kafka_fanout *fanout, struct qr_span group,
		       const struct kafka_commit_topic_list *wanted,
		       struct kafka_committed_topic_list *results);
/** The error for a leader's refusal. */
int16_t kafka_commit_explain(enum qr_error error);
/** The first QR_NOTE_MAX bytes. */
struct qr_note kafka_note_of(struct qr_span bytes);

#endif
