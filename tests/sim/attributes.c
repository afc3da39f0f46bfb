/*
 * Attributes follow from a record's number and the seed, so the oracle stores none of them. Append
 * times are those of the committed entries.
 */
#include "tests/sim/attributes.h"

#include "dataplane/client/protocol/machine.h"
#include "tests/sim/bases.h"
#include "tests/sim/world.h"

static const uint8_t text[160] = "The quick brown fox jumps over the lazy dog; 0123456789, "
				 "PACK MY BOX WITH FIVE DOZEN LIQUOR JUGS, and then the "
				 "five boxing wizards jump quickly.";

static struct qr_span some_bytes(struct qr_prng *prng, uint32_t max_bytes)
{
	const uint8_t *data = text + qr_prng_below(prng, sizeof(text) - max_bytes);

	return (struct qr_span){data, qr_prng_below(prng, max_bytes + 1)};
}

struct wire_record sim_attributes_of(const struct sim_world *world, uint32_t number,
				     struct wire_record_header headers[SIM_HEADERS_MAX])
{
	struct wire_record record = {.headers = headers};
	struct qr_prng prng;

	if (!world->oracle.records[number].attributed)
		return record;
	if (sim_plan_compacts(world->plan)) {
		const struct sim_record *own = &world->oracle.records[number];

		record.has_key = true;
		record.key = (struct qr_span){(const uint8_t *)&own->key, sizeof(own->key)};
		record.header_count = own->is_tombstone;
		headers[0] = (struct wire_record_header){
			.name = {(const uint8_t *)WIRE_TOMBSTONE, strlen(WIRE_TOMBSTONE)}};
		return record;
	}
	qr_prng_init(&prng, world->plan->seed << 32 ^ number);
	record.has_key = qr_prng_below(&prng, 4) != 0;
	if (record.has_key)
		record.key = some_bytes(&prng, 140); /* lengths of one byte and of two */
	record.has_timestamp = qr_prng_below(&prng, 2) != 0;
	if (record.has_timestamp)
		record.timestamp_ns = (int64_t)qr_prng_next(&prng);
	record.header_count = (uint32_t)qr_prng_below(&prng, SIM_HEADERS_MAX + 1);
	for (uint32_t h = 0; h < record.header_count; h++) {
		headers[h].name = some_bytes(&prng, 4);
		headers[h].value = some_bytes(&prng, 8);
	}
	return record;
}

struct wire_record sim_attributes_add(struct sim_world *world, uint32_t number,
				      struct qr_span value,
				      struct wire_record_header headers[SIM_HEADERS_MAX])
{
	struct sim_record *own = &world->oracle.records[number];
	struct wire_record record;

	own->attributed = true;
	if (sim_plan_compacts(world->plan)) {
		own->key = (uint16_t)sim_between(world, 1, world->plan->key_count);
		own->is_tombstone = sim_percent(world, world->plan->tombstone_percent);
	}
	record = sim_attributes_of(world, number, headers);
	*(own->is_tombstone ? &headers[0].value : &record.value) = value;
	return record;
}

struct qr_span sim_value_of(const struct wire_record *record)
{
	struct qr_reader reader;
	struct wire_record_header header;

	if (!wire_record_is_tombstone(record))
		return record->value;
	reader = qr_reader_over(record->header_bytes.data, record->header_bytes.size_bytes);
	return wire_record_next_header(&reader, &header) ? header.value : record->value;
}

static bool is_same(struct qr_span left, struct qr_span right)
{
	return left.size_bytes == right.size_bytes &&
	       (left.size_bytes == 0 || memcmp(left.data, right.data, left.size_bytes) == 0);
}

void sim_attributes_check(struct sim_world *world, uint32_t number, const struct wire_record *got)
{
	struct wire_record_header headers[SIM_HEADERS_MAX];
	struct wire_record wanted = sim_attributes_of(world, number, headers);
	struct qr_reader reader =
		qr_reader_over(got->header_bytes.data, got->header_bytes.size_bytes);
	bool same = got->has_key == wanted.has_key && is_same(got->key, wanted.key) &&
		    got->has_timestamp == wanted.has_timestamp &&
		    got->timestamp_ns == wanted.timestamp_ns &&
		    got->header_count == wanted.header_count;

	for (uint32_t h = 0; same && h < wanted.header_count; h++) {
		struct wire_record_header header;

		same = wire_record_next_header(&reader, &header) &&
		       is_same(header.name, headers[h].name) &&
		       (world->oracle.records[number].is_tombstone ||
			is_same(header.value, headers[h].value));
	}
	if (!same)
		sim_fail(world, 5, "record %u has other attributes than were appended", number);
}

uint64_t sim_append_time(const struct sim_log *log, qr_offset offset)
{
	qr_index low = 0;
	qr_index high = log->count;

	/* The last entry that begins at or before the offset. */
	while (high - low > 1) {
		qr_index middle = low + (high - low) / 2;

		if (log->entries[middle].first_offset <= offset) {
			low = middle;
		} else {
			high = middle;
		}
	}
	return log->entries[low].time_ns;
}

void sim_check_found(struct sim_world *world, const struct sim_question *question,
		     const struct dp_found *found)
{
	const struct sim_log *log = &world->oracle.logs[question->group];
	qr_offset before = found->offset;
	qr_offset after = found->offset;

	/* A gap has no append times of its own. */
	while (before > found->start && sim_bases_have_dropped(world, question->group, before - 1))
		before--;
	while (sim_bases_have_dropped(world, question->group, after))
		after++;
	if (found->start > log->deleted_before || found->start > found->offset ||
	    found->offset > found->end || found->end < question->acked_end ||
	    found->end > log->record_count ||
	    (before > found->start && sim_append_time(log, before - 1) >= question->time_ns) ||
	    (after < found->end && sim_append_time(log, after) < question->time_ns)) {
		sim_fail(world, 15,
			 "a search for time %lu in group %u finds record %lu of %lu..%lu",
			 (unsigned long)question->time_ns, question->group,
			 (unsigned long)found->offset, (unsigned long)found->start,
			 (unsigned long)found->end);
	}
	world->count.searches++;
}
