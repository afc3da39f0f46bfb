/*
 * A history is the life of a cluster from its founding, or from a restore. Two histories may have
 * the same name, keys and addresses, but they never exchange records (docs/internals/histories.md).
 */
#ifndef QR_BASE_HISTORY_H
#define QR_BASE_HISTORY_H

#include "consensus/base/codec.h"

enum qr_history_flag {
	QR_HISTORY_OPEN = 1,	 /* the nodes have not agreed on `id` yet */
	QR_HISTORY_REPLACES = 2, /* an operator has declared the majority of its source lost */
	QR_HISTORY_GOVERNED = 4, /* its restored control log may override the file's settings */
	QR_HISTORY_TRIAL = 8,	 /* it must not use its source's archive */
	QR_HISTORY_FLAGS = 15,
};

/** Zeroed memory is the history of every cluster whose data has no history file. */
struct qr_history {
	uint64_t origin;   /* a digest of the restored data; 0: the cluster was founded */
	uint64_t id;	   /* random; 0 while the history is open */
	uint64_t begun_ns; /* when this node was restored; once closed, when the last one was */
	uint32_t flags;
};

#define QR_HISTORY_BYTES 28

static inline bool qr_history_is_open(const struct qr_history *history)
{
	return (history->flags & QR_HISTORY_OPEN) != 0;
}

/** The number that binds a datagram to the history. */
static inline uint64_t qr_history_tag(const struct qr_history *history)
{
	return history->origin ^ history->id;
}

/** A directory that was restored after the id was drawn lacks what its node has promised since. */
static inline bool qr_history_may_adopt(const struct qr_history *open,
					const struct qr_history *other)
{
	return qr_history_is_open(open) && (qr_history_is_open(other) || open->origin == 0 ||
					    open->begun_ns <= other->begun_ns);
}

/** True if both are the same history, or become the same when an open one gets its id. */
static inline bool qr_history_fits(const struct qr_history *one, const struct qr_history *other)
{
	if (one->origin != other->origin)
		return false;
	if (qr_history_is_open(one) || qr_history_is_open(other))
		return qr_history_may_adopt(one, other) || qr_history_may_adopt(other, one);
	return one->id == other->id;
}

static inline void qr_history_write(struct qr_writer *writer, const struct qr_history *history)
{
	qr_write_u64(writer, history->origin);
	qr_write_u64(writer, history->id);
	qr_write_u64(writer, history->begun_ns);
	qr_write_u32(writer, history->flags);
}

/** An invalid history makes the reader fail. */
static inline struct qr_history qr_history_read(struct qr_reader *reader)
{
	struct qr_history history;

	history.origin = qr_read_u64(reader);
	history.id = qr_read_u64(reader);
	history.begun_ns = qr_read_u64(reader);
	history.flags = qr_read_u32(reader);
	reader->failed |= history.flags > QR_HISTORY_FLAGS ||
			  (qr_history_is_open(&history) && history.id != 0);
	return history;
}

#endif
