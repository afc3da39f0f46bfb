/*
 * The codec of head.h. It owns nothing, and accepts any bytes.
 *
 * A head is a series of items: the fixed fields, and for each generation a count and its rows. An
 * item is written or read whole, or not at all.
 */
#include "dataplane/client/state_machine/head.h"

#include "consensus/base/assert.h"

#define NO_REPLY UINT32_MAX
#define IS_REFUSAL (1u << 31) /* in the size of a reply */
#define USES_DIGESTS 1u	      /* a flag */
#define HAS_DIGEST 2u	      /* a flag: the digest follows the flags */
/* Version 1 begins with its size, which is at least this. Later ones begin with their number. */
#define V1_EMPTY_BYTES 24u
#define V1_ROW_BYTES 28u

static bool is_complete(const struct dp_head *head)
{
	return head->generations_begun == 2 && head->rows_left == 0;
}

/* ---- writing ---- */

/** Version 1 cannot mark a refusal, so it loses that reply. */
static struct qr_span stored_reply(uint32_t version, const struct dp_senders *senders,
				   const struct dp_sender_row *row)
{
	return version == 1 && row->is_refusal ? (struct qr_span){0}
					       : dp_senders_reply(senders, row);
}

static uint32_t v1_size_bytes(const struct dp_senders *senders)
{
	const struct dp_sender_generation *generations[] = {&senders->older, &senders->newer};
	size_t size_bytes = V1_EMPTY_BYTES;

	for (size_t g = 0; g < 2; g++) {
		QR_ASSERT(generations[g]->count <= senders->config.count_min);
		for (uint32_t r = 0; r < generations[g]->count; r++) {
			size_bytes += V1_ROW_BYTES +
				      stored_reply(1, senders, &generations[g]->rows[r]).size_bytes;
		}
	}
	return (uint32_t)size_bytes;
}

static void write_fields(struct dp_head *head, const struct dp_senders *senders,
			 struct qr_writer *writer)
{
	QR_ASSERT((head->version == 1) == (senders->older_until_ns == 0));
	qr_write_u32(writer, head->version == 1 ? v1_size_bytes(senders) : head->version);
	qr_write_u64(writer, head->time_ns);
	qr_write_u64(writer, head->timer_ns);
	if (head->version != 1) {
		qr_write_u64(writer, senders->older_until_ns);
		qr_write_u32(writer, (head->uses_digests ? USES_DIGESTS : 0) |
					     (head->digest.is_known ? HAS_DIGEST : 0));
		if (head->digest.is_known)
			qr_write_u64(writer, head->digest.value);
		dp_rules_write(head->rules, writer);
	}
	head->has_begun = true;
}

static void write_row(struct dp_head *head, const struct dp_senders *senders,
		      struct qr_writer *writer)
{
	const struct dp_sender_generation *generation =
		head->generations_begun == 1 ? &senders->older : &senders->newer;
	const struct dp_sender_row *row;
	struct qr_span reply;

	QR_ASSERT(head->rows_left <= generation->count);
	row = &generation->rows[generation->count - head->rows_left--];
	reply = stored_reply(head->version, senders, row);
	qr_write_u64(writer, row->id.words[0]);
	qr_write_u64(writer, row->id.words[1]);
	qr_write_u64(writer, row->sequence);
	if (head->version != 1)
		qr_write_u32(writer, row->checksum);
	qr_write_u32(writer, reply.data != NULL
				     ? row->reply_bytes | (row->is_refusal ? IS_REFUSAL : 0)
				     : NO_REPLY);
	if (reply.data != NULL)
		qr_write_bytes(writer, reply.data, reply.size_bytes);
}

bool dp_head_write(struct dp_head *head, const struct dp_senders *senders, struct qr_writer *writer)
{
	while (!is_complete(head)) {
		struct qr_writer item = *writer;
		struct dp_head next = *head;

		if (!next.has_begun) {
			write_fields(&next, senders, &item);
		} else if (next.rows_left != 0) {
			write_row(&next, senders, &item);
		} else {
			next.rows_left = next.generations_begun++ == 0 ? senders->older.count
								       : senders->newer.count;
			qr_write_u32(&item, next.rows_left);
		}
		if (item.failed)
			return false;
		*writer = item;
		*head = next;
	}
	return true;
}

/* ---- reading; an item whose bytes are incomplete changes nothing ---- */

static enum qr_error read_fields(struct dp_head *head, struct dp_senders *senders,
				 struct qr_reader *reader)
{
	uint32_t first = qr_read_u32(reader);
	struct dp_head fields = {.rules = head->rules,
				 .version = first >= V1_EMPTY_BYTES ? 1 : first,
				 .has_begun = true};
	uint64_t older_until_ns = 0;
	uint32_t flags = 0;

	if (!reader->failed && first < V1_EMPTY_BYTES && first != 2)
		return QR_UNSUPPORTED;
	fields.time_ns = qr_read_u64(reader);
	fields.timer_ns = qr_read_u64(reader);
	if (fields.version != 1) {
		older_until_ns = qr_read_u64(reader);
		flags = qr_read_u32(reader);
	}
	if ((flags & HAS_DIGEST) != 0)
		fields.digest = (struct dp_state_digest){true, qr_read_u64(reader)};
	if (fields.version == 1) {
		dp_rules_clear(head->rules);
	} else if (dp_rules_read(head->rules, reader) == QR_UNSUPPORTED) {
		return QR_UNSUPPORTED;
	}
	if (reader->failed)
		return QR_AGAIN;
	if ((flags & ~(USES_DIGESTS | HAS_DIGEST)) != 0 ||
	    (fields.version != 1 && older_until_ns == 0))
		return QR_UNSUPPORTED;
	fields.uses_digests = (flags & USES_DIGESTS) != 0;
	*head = fields;
	senders->older_until_ns = older_until_ns;
	senders->ring_end = senders->config.replies_bytes;
	return QR_OK;
}

static enum qr_error read_count(struct dp_head *head, struct dp_senders *senders,
				struct qr_reader *reader)
{
	uint32_t count = qr_read_u32(reader);

	if (reader->failed)
		return QR_AGAIN;
	if (count > (head->version == 1 ? senders->config.count_min : senders->config.count_max))
		return QR_UNSUPPORTED;
	dp_senders_rotate(senders, count);
	head->generations_begun++;
	head->rows_left = count;
	return QR_OK;
}

static enum qr_error read_row(struct dp_head *head, struct dp_senders *senders,
			      struct qr_reader *reader)
{
	struct dp_sender_row stored = {0};
	struct qr_span reply = {0};
	struct dp_sender_row *row;

	stored.id.words[0] = qr_read_u64(reader);
	stored.id.words[1] = qr_read_u64(reader);
	stored.sequence = qr_read_u64(reader);
	if (head->version != 1)
		stored.checksum = qr_read_u32(reader);
	reply.size_bytes = qr_read_u32(reader);
	if (reply.size_bytes != NO_REPLY) {
		stored.is_refusal = head->version != 1 && (reply.size_bytes & IS_REFUSAL) != 0;
		reply.size_bytes -= stored.is_refusal ? IS_REFUSAL : 0;
		reply.data = qr_read_bytes(reader, reply.size_bytes);
	}
	if (reader->failed)
		return QR_AGAIN;
	row = dp_senders_put(senders, stored.id);
	*row = stored;
	if (reply.size_bytes <= senders->config.replies_bytes)
		dp_senders_keep_reply(senders, row, reply);
	head->rows_left--;
	return QR_OK;
}

enum qr_error dp_head_read(struct dp_head *head, struct dp_senders *senders,
			   struct qr_reader *reader)
{
	while (!is_complete(head)) {
		struct qr_reader item = *reader;
		enum qr_error error = !head->has_begun	     ? read_fields(head, senders, &item)
				      : head->rows_left != 0 ? read_row(head, senders, &item)
							     : read_count(head, senders, &item);

		if (error != QR_OK)
			return error;
		*reader = item;
	}
	return QR_OK;
}
