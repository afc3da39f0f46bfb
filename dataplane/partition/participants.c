/*
 * The rows of the table of transactions, and the lists of participants in them (transactions.h).
 *
 * A list begins in its part's row. A longer one continues in pages, which are further rows of the
 * table. So wide transactions need no memory of their own, and snapshots keep their bound.
 */
#include "consensus/base/assert.h"
#include "dataplane/partition/table.h"

#define FILTER_BITS 4096u

/* ---- rows ---- */

bool dp_transactions_provide_row(struct dp_transactions *table)
{
	if (dp_transactions_taken(table) < table->used)
		return true;
	if (table->used == table->capacity)
		return false;
	table->parts[table->count] =
		table->used < DP_TRANSACTIONS_SMALL
			? &table->rows[table->used]
			: &table->far_rows[table->used - DP_TRANSACTIONS_SMALL];
	table->used++;
	return true;
}

static struct dp_transaction **last_free_row(const struct dp_transactions *table)
{
	QR_ASSERT(dp_transactions_taken(table) < table->used);
	return &table->parts[table->used - table->page_count - 1];
}

/* ---- changing a list ---- */

bool dp_participants_need_page(const struct dp_transaction *part, size_t added_bytes)
{
	size_t last_bytes = part->participants_bytes == 0
				    ? 0
				    : (part->participants_bytes - 1) % WIRE_PAGE_BYTES + 1;

	return last_bytes + added_bytes > WIRE_PAGE_BYTES;
}

bool dp_participants_add(struct dp_transactions *table, struct dp_transaction *part,
			 struct qr_span added)
{
	struct dp_transaction *page = part;
	size_t at_bytes = part->participants_bytes;
	size_t fitting_bytes;

	QR_ASSERT(added.size_bytes <= WIRE_PAGE_BYTES);
	if (added.size_bytes == 0)
		return true;
	if (dp_participants_need_page(part, added.size_bytes) &&
	    !dp_transactions_provide_row(table))
		return false;
	for (; page->next_page != NULL; page = page->next_page)
		at_bytes -= WIRE_PAGE_BYTES;
	fitting_bytes = qr_earlier(added.size_bytes, WIRE_PAGE_BYTES - at_bytes);
	memcpy(page->participants + at_bytes, added.data, fitting_bytes);
	if (fitting_bytes < added.size_bytes) {
		page = page->next_page = *last_free_row(table);
		page->next_page = NULL;
		table->page_count++;
		memcpy(page->participants, added.data + fitting_bytes,
		       added.size_bytes - fitting_bytes);
	}
	part->participants_bytes += (uint32_t)added.size_bytes;
	return true;
}

void dp_participants_truncate(struct dp_transactions *table, struct dp_transaction *part,
			      uint32_t size_bytes)
{
	struct dp_transaction *last = part;

	QR_ASSERT(size_bytes <= part->participants_bytes);
	for (size_t kept_bytes = WIRE_PAGE_BYTES; kept_bytes < size_bytes;
	     kept_bytes += WIRE_PAGE_BYTES)
		last = last->next_page;
	for (struct dp_transaction *page = last->next_page; page != NULL; page = page->next_page) {
		table->page_count--;
		*last_free_row(table) = page;
	}
	last->next_page = NULL;
	part->participants_bytes = size_bytes;
}

/* ---- reading a list ---- */

struct qr_span dp_participants_page(const struct dp_transaction *part, uint32_t number)
{
	size_t before_bytes = (size_t)number * WIRE_PAGE_BYTES;
	const struct dp_transaction *page = part;

	if (before_bytes >= part->participants_bytes)
		return (struct qr_span){part->participants, 0};
	while (number-- != 0)
		page = page->next_page;
	return (struct qr_span){
		page->participants,
		qr_earlier(part->participants_bytes - before_bytes, WIRE_PAGE_BYTES)};
}

static qr_group group_at(const uint8_t *bytes)
{
	struct qr_reader reader = qr_reader_over(bytes, sizeof(qr_group));

	return qr_read_u32(&reader);
}

/** Returns the new size of the list, in which no group occurs twice. */
static size_t remove_group(uint8_t *list, size_t size_bytes, qr_group group)
{
	for (size_t at = 0; at < size_bytes; at += sizeof(group)) {
		if (group_at(list + at) == group) {
			size_bytes -= sizeof(group);
			memmove(list + at, list + size_bytes, sizeof(group));
			break;
		}
	}
	return size_bytes;
}

/* A filter lets one pass over the part's list serve all wanted groups. */
struct qr_span dp_participants_find_missing(const struct dp_transaction *part,
					    struct qr_span wanted,
					    uint8_t ret_list[WIRE_PAGE_BYTES])
{
	uint64_t filter[FILTER_BITS / 64] = {0};
	size_t left_bytes = part != NULL ? part->participants_bytes : 0;
	size_t size_bytes = 0;

	QR_ASSERT(wanted.size_bytes <= WIRE_PAGE_BYTES);
	for (size_t at = 0; at < wanted.size_bytes; at += sizeof(qr_group)) {
		qr_group group = group_at(wanted.data + at);

		if (wire_is_participant((struct qr_span){ret_list, size_bytes}, group))
			continue;
		memcpy(ret_list + size_bytes, wanted.data + at, sizeof(group));
		size_bytes += sizeof(group);
		filter[group % FILTER_BITS / 64] |= (uint64_t)1 << group % 64;
	}
	for (const struct dp_transaction *page = part; left_bytes != 0 && size_bytes != 0;
	     page = page->next_page) {
		size_t page_bytes = qr_earlier(left_bytes, WIRE_PAGE_BYTES);

		for (size_t at = 0; at < page_bytes; at += sizeof(qr_group)) {
			qr_group group = group_at(page->participants + at);

			if ((filter[group % FILTER_BITS / 64] >> group % 64 & 1) != 0)
				size_bytes = remove_group(ret_list, size_bytes, group);
		}
		left_bytes -= page_bytes;
	}
	return (struct qr_span){ret_list, size_bytes};
}
