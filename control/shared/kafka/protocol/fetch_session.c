/*
 * Owns a session's rows: one for each partition, sorted by key. A session that cannot hold what a
 * request adds is closed, and its client continues with full requests.
 */
#include "control/shared/kafka/protocol/fetch_session.h"

#include "consensus/base/assert.h"

#include <stdlib.h>

#define OPENING_EPOCH 0
#define CLOSING_EPOCH (-1)

struct key {
	struct kafka_uuid id;
	uint8_t name[QR_NAME_MAX];
	uint8_t name_bytes; /* above QR_NAME_MAX: the name is cut, and no row has it */
	int32_t index;
};

struct row {
	struct key key;
	bool is_forgotten;
	struct kafka_fetch_partition wanted;
	int64_t ends[3]; /* as the client last heard them */
};

static struct key key_of(struct qr_span name, struct kafka_uuid id, int32_t index)
{
	struct key key = {.id = id, .index = index};

	key.name_bytes = (uint8_t)qr_earlier(name.size_bytes, UINT8_MAX);
	if (name.size_bytes != 0)
		memcpy(key.name, name.data, qr_earlier(name.size_bytes, QR_NAME_MAX));
	return key;
}

static int compare(const void *one, const void *other)
{
	return memcmp(one, other, sizeof(struct key));
}

static size_t count_rows(const struct kafka_fetch_session *session)
{
	return session->rows.size_bytes / sizeof(struct row);
}

/** Search the first `count` rows. Returns NULL if none of them has the key. */
static struct row *find(const struct kafka_fetch_session *session, size_t count, struct key key)
{
	return count != 0 ? bsearch(&key, session->rows.data, count, sizeof(struct row), compare)
			  : NULL;
}

static void close_session(struct kafka_fetch_session *session)
{
	kafka_buffer_fini(&session->rows);
	session->id = 0;
}

/** Add or update the request's partitions. Returns false if the session cannot hold them. */
static bool add_rows(struct kafka_fetch_session *session, const struct kafka_fetch_request *in)
{
	size_t sorted_count = count_rows(session);

	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_fetch_topic *topic = &in->topics.at[t];

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			struct row fresh = {.wanted = topic->partitions.at[p], .ends = {INT64_MIN}};
			struct row *row;

			fresh.key = key_of(topic->name, topic->id, fresh.wanted.index);
			row = find(session, sorted_count, fresh.key);
			if (row != NULL) {
				row->wanted = fresh.wanted;
			} else if (fresh.key.name_bytes <= QR_NAME_MAX &&
				   count_rows(session) < KAFKA_SESSION_PARTITIONS_MAX) {
				kafka_buffer_add(&session->rows, &fresh, sizeof(fresh));
			} else {
				return false;
			}
		}
	}
	if (count_rows(session) != sorted_count)
		qsort(session->rows.data, count_rows(session), sizeof(struct row), compare);
	return true;
}

/** Remove the forgotten partitions. Returns false if the request has added a partition twice. */
static bool remove_rows(struct kafka_fetch_session *session, const struct kafka_fetch_request *in)
{
	struct row *rows = (void *)session->rows.data;
	size_t count = count_rows(session);
	size_t kept = 0;

	for (uint32_t t = 0; t < in->forgotten.count && in->session_epoch != OPENING_EPOCH; t++) {
		const struct kafka_forgotten_topic *topic = &in->forgotten.at[t];

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			struct row *row =
				find(session, count,
				     key_of(topic->name, topic->id, topic->partitions.at[p].value));

			if (row != NULL)
				row->is_forgotten = true;
		}
	}
	for (size_t r = 0; r < count; r++) {
		if (r + 1 < count && compare(&rows[r], &rows[r + 1]) == 0)
			return false;
		if (!rows[r].is_forgotten)
			rows[kept++] = rows[r];
	}
	session->rows.size_bytes = kept * sizeof(*rows);
	return true;
}

static void list_rows(const struct kafka_fetch_session *session, struct kafka_fetch_request *in,
		      struct kafka_pool *pool)
{
	const struct row *rows = (const void *)session->rows.data;
	size_t count = count_rows(session);
	struct kafka_fetch_partition *wanted = kafka_pool_take(pool, count, sizeof(*wanted));

	KAFKA_LIST_RESERVE(pool, &in->topics, count);
	for (size_t r = 0; r < count; r++) {
		const struct key *key = &rows[r].key;

		if (r == 0 || memcmp(key, &rows[r - 1].key, offsetof(struct key, index)) != 0) {
			in->topics.at[in->topics.count++] =
				(struct kafka_fetch_topic){.name = {key->name, key->name_bytes},
							   .id = key->id,
							   .partitions.at = &wanted[r]};
		}
		wanted[r] = rows[r].wanted;
		in->topics.at[in->topics.count - 1].partitions.count++;
	}
}

int16_t kafka_fetch_session_expand(struct kafka_fetch_session *session,
				   struct kafka_fetch_request *in, struct kafka_dialect dialect,
				   int32_t new_id, struct kafka_pool *pool)
{
	bool has_topic_ids = dialect.version >= KAFKA_FETCH_ID_VERSION;
	bool is_opening = in->session_epoch == OPENING_EPOCH;

	if (in->session_epoch == CLOSING_EPOCH) {
		if (in->session == session->id)
			close_session(session);
		return KAFKA_OK;
	}
	if (is_opening) {
		close_session(session);
		*session =
			(struct kafka_fetch_session){.id = new_id, .has_topic_ids = has_topic_ids};
	} else if (session->id == 0 || in->session != session->id) {
		return KAFKA_FETCH_SESSION_ID_NOT_FOUND;
	} else if (in->session_epoch != session->epoch) {
		return KAFKA_INVALID_FETCH_SESSION_EPOCH;
	} else if (has_topic_ids != session->has_topic_ids) {
		return KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
	}
	/* A later response could not name a topic whose full name only this request has. */
	if (session->id == 0 || dialect.aliases->names != NULL || !add_rows(session, in) ||
	    !remove_rows(session, in)) {
		close_session(session);
		return is_opening ? KAFKA_OK : KAFKA_FETCH_SESSION_ID_NOT_FOUND;
	}
	session->epoch = session->epoch % INT32_MAX + 1;
	if (!is_opening)
		list_rows(session, in, pool);
	if (count_rows(session) == 0)
		close_session(session);
	return KAFKA_OK;
}

/** Remember what the client hears of a partition. Returns false if the client knows all of that. */
static bool note_result(struct row *row, const struct kafka_fetched_partition *result)
{
	const int64_t ends[] = {result->high_watermark, result->last_stable_offset,
				result->log_start_offset};
	bool has_moved = memcmp(row->ends, ends, sizeof(ends)) != 0;

	memcpy(row->ends, ends, sizeof(ends));
	return has_moved || result->error != KAFKA_OK || result->records.size_bytes != 0 ||
	       result->preferred_read_replica > 0;
}

void kafka_fetch_session_reduce(struct kafka_fetch_session *session,
				const struct kafka_fetch_request *in,
				struct kafka_fetch_response *out)
{
	uint32_t topic_count = 0;

	if (session->id == 0 || in->session_epoch == CLOSING_EPOCH)
		return;
	out->session = session->id;
	for (uint32_t t = 0; t < out->topics.count; t++) {
		struct kafka_fetched_topic *topic = &out->topics.at[t];
		uint32_t count = 0;

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			const struct kafka_fetched_partition *result = &topic->partitions.at[p];
			struct row *row = find(session, count_rows(session),
					       key_of(topic->name, topic->id, result->index));

			QR_ASSERT(row != NULL);
			if (note_result(row, result))
				topic->partitions.at[count++] = *result;
		}
		topic->partitions.count = count;
		if (count != 0)
			out->topics.at[topic_count++] = *topic;
	}
	out->topics.count = topic_count;
}
