/*
 * What OffsetCommit shares with TxnOffsetCommit: commits.c.
 */
#ifndef CTL_KAFKA_COMMITS_H
#define CTL_KAFKA_COMMITS_H

#include "control/kafka/request.h"

/** The error if the subject may not commit the group's offsets in the topic; else KAFKA_OK. */
int16_t kafka_commit_refusal(struct kafka_request *request, struct qr_span group,
			     struct qr_span topic);
/** The error if a cursor cannot hold this; else KAFKA_OK. `partition` may be NULL. */
int16_t kafka_commit_check(const struct quorate_partition *partition, int64_t offset,
			   struct qr_span metadata);
/** The error for a leader's refusal. */
int16_t kafka_commit_explain(enum qr_error error);
/** The first QR_NOTE_MAX bytes. */
struct qr_note kafka_note_of(struct qr_span bytes);

#endif
