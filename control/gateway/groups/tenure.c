/*
 * Owns a home's fetcher and producer. The groups are read up to the fence, behind which no earlier
 * holder can write. After any error, the tenure ends and the next one loads the groups again.
 *
 * If the lease has lapsed, another gateway may have held the home. The home then pauses until a
 * new record has proved that the fence is still this gateway's.
 *
 * Consumers must be able to drain a full cluster. So a home that cannot be written is volatile: it
 * serves under the lease alone, and writes a checkpoint when there is space again.
 */
#include "control/gateway/groups/tenure.h"

#include "control/shared/base/complain.h"
#include "control/shared/kafka/journal/image.h"

#define RETRY_NS (500 * QR_MS)
#define BUFFER_BYTES (1u << 20)

static void enter(const struct kafka_tenure *tenure, enum kafka_home_state state)
{
	struct kafka_coordinator *coordinator = &tenure->lease->gateway->groups;

	kafka_home_enter(coordinator, &coordinator->homes[tenure->lease->home], state);
}

static void become_volatile(struct kafka_tenure *tenure, const char *cause)
{
	if (tenure->journal.home->is_volatile)
		return;
	ctl_complain("groups are not stored in " KAFKA_GROUPS_LOG "/%u: %s", tenure->lease->home,
		     cause);
	tenure->journal.home->is_volatile = true;
	kafka_coordinator_wake(tenure->journal.coordinator);
}

/* ---- the fence ---- */

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	(void)context, (void)sequence, (void)count, (void)offset, (void)error; /* each turn polls */
}

static void take_fence(struct kafka_tenure *tenure)
{
	struct quorate_client *client = tenure->lease->gateway->client;
	struct dp_producer_config config = dp_producer_config_default();

	config.buffer_bytes = BUFFER_BYTES;
	config.record_max_bytes = KAFKA_JOURNAL_RECORD_MAX_BYTES;
	config.fence.fencing = WIRE_FENCING_TAKE;
	config.on_done = on_done;
	dp_producer_close(client, tenure->producer, true);
	tenure->producer = NULL;
	tenure->has_fence = false;
	tenure->error = (enum qr_error)dp_producer_open(client, tenure->lease->location, config,
							&tenure->producer);
}

static void watch_producer(struct kafka_tenure *tenure)
{
	const struct dp_producer *producer = tenure->producer;
	enum qr_error error = dp_producer_error(producer);
	bool is_waiting = !tenure->has_fence || dp_producer_pending(producer) != 0;

	if (error == QR_NO_SPACE || (is_waiting && dp_producer_trouble(producer) == QR_NO_SPACE))
		become_volatile(tenure, "the disks are full; see `quorate status`");
	if (error != QR_OK && error != QR_FENCED && tenure->journal.home->is_volatile) {
		take_fence(tenure);
	} else if (error != QR_OK) {
		tenure->error = error;
	} else if (!tenure->has_fence && dp_producer_is_open(producer) &&
		   tenure->step != KAFKA_TENURE_READING) {
		tenure->has_fence = true;
		kafka_journal_start(&tenure->journal, dp_producer_known_end(producer));
	}
}

/* ---- loading ---- */

static void on_tail(void *context, const struct dp_answer *answer)
{
	struct kafka_tenure *tenure = context;

	tenure->error = answer->error;
	if (answer->error != QR_OK)
		return;
	tenure->start = answer->tail.start;
	tenure->journal.end = answer->tail.end;
	tenure->is_foreign = answer->tail.start < answer->tail.end; /* until that record is read */
	tenure->step = KAFKA_TENURE_FINDING_BASE;
}

static void begin(struct kafka_tenure *tenure)
{
	struct kafka_gateway *gateway = tenure->lease->gateway;
	const struct dp_question question =
		dp_question_for(gateway->client, tenure->lease->location, on_tail, tenure);

	enter(tenure, KAFKA_HOME_LOADING);
	tenure->journal = (struct kafka_journal){
		.coordinator = &gateway->groups,
		.home = &gateway->groups.homes[tenure->lease->home],
		.record_max_bytes = (uint32_t)qr_earlier(gateway->config->record_max_bytes,
							 KAFKA_JOURNAL_RECORD_MAX_BYTES)};
	if (gateway->now_ns >= tenure->retry_ns &&
	    dp_client_ask_tail(gateway->machine, &question) == QR_OK)
		tenure->step = KAFKA_TENURE_FINDING_END;
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);
	struct kafka_tenure *tenure = context;

	for (uint32_t r = 0; batch->kind == WIRE_CHUNK_RECORDS && r < batch->count; r++) {
		struct qr_span record = {.size_bytes = qr_read_u32(&reader)};

		record.data = qr_read_bytes(&reader, record.size_bytes);
		if (tenure->step == KAFKA_TENURE_READING) {
			kafka_journal_read(&tenure->journal, record);
		} else {
			tenure->is_foreign = !kafka_journal_read_base(&tenure->journal, record);
		}
	}
}

/** Read the kept records from `from` to the journal's end. Returns true when all have been read. */
static bool read_from(struct kafka_tenure *tenure, qr_offset from)
{
	struct dp_fetcher_config config = dp_fetcher_config_default();

	config.from = from > tenure->start ? from : tenure->start;
	config.until = config.known_end = tenure->journal.end;
	config.record_max_bytes = QR_RECORD_MAX_BYTES;
	config.on_batch = on_batch;
	config.context = tenure;
	if (config.from >= config.until)
		return true;
	if (tenure->fetcher == NULL) {
		tenure->error = (enum qr_error)dp_fetcher_open(tenure->lease->gateway->client,
							       tenure->lease->location, config,
							       &tenure->fetcher);
		return false;
	}
	tenure->error = dp_fetcher_error(tenure->fetcher);
	if (tenure->error != QR_OK || !dp_fetcher_is_done(tenure->fetcher))
		return false;
	dp_fetcher_close(tenure->fetcher);
	tenure->fetcher = NULL;
	return true;
}

void kafka_tenure_carry(struct kafka_tenure *tenure)
{
	const struct kafka_coordinator *coordinator = &tenure->lease->gateway->groups;
	struct kafka_buffer *carried = &tenure->carried;
	const struct kafka_group *group;

	kafka_buffer_fini(carried);
	LIST_FOREACH (group, &coordinator->groups, link) {
		struct kafka_buffer image = {0};

		if (group->home != &coordinator->homes[tenure->lease->home] ||
		    group->home->state != KAFKA_HOME_ABSENT)
			continue;
		kafka_image_save(group, &image);
		kafka_buffer_add(carried, &image.size_bytes, sizeof(image.size_bytes));
		kafka_buffer_add(carried, image.data, image.size_bytes);
		kafka_buffer_fini(&image);
	}
}

/* The carried images come first, so that they never replace a group that the home has. */
static void begin_reading(struct kafka_tenure *tenure)
{
	struct kafka_journal *journal = &tenure->journal;

	for (size_t at = 0; at < tenure->carried.size_bytes;) {
		struct qr_span image = {.data = tenure->carried.data + at + sizeof(size_t)};

		memcpy(&image.size_bytes, tenure->carried.data + at, sizeof(size_t));
		journal->dropped_count +=
			!kafka_image_restore(journal->coordinator, journal->home, image);
		journal->wants_checkpoint = true;
		at += sizeof(size_t) + image.size_bytes;
	}
	tenure->step = KAFKA_TENURE_READING;
}

static void load(struct kafka_tenure *tenure)
{
	struct kafka_journal *journal = &tenure->journal;

	if (tenure->step == KAFKA_TENURE_FINDING_BASE && read_from(tenure, journal->end - 1)) {
		tenure->step = tenure->is_foreign ? KAFKA_TENURE_WRITING : KAFKA_TENURE_FENCING;
		if (tenure->is_foreign) { /* a fence and trims would ruin a user's log */
			become_volatile(tenure, "it has another program's records; delete the log");
		} else {
			take_fence(tenure);
		}
	}
	if (tenure->step == KAFKA_TENURE_FENCING &&
	    (tenure->has_fence || journal->home->is_volatile))
		begin_reading(tenure);
	if (tenure->step != KAFKA_TENURE_READING || !read_from(tenure, journal->base))
		return;
	if (journal->dropped_count != 0) {
		ctl_complain("some groups of " KAFKA_GROUPS_LOG "/%u are invalid or find no room, "
			     "so their members must join again",
			     tenure->lease->home);
	}
	kafka_journal_start(journal, journal->end);
	tenure->step = KAFKA_TENURE_WRITING;
}

/* ---- serving ---- */

static bool append(void *producer, struct qr_span record)
{
	uint64_t sequence;

	return dp_producer_append(producer, record.data, (uint32_t)record.size_bytes, &sequence) ==
	       QR_OK;
}

/** True if every record that the journal has written is durable. */
static bool is_flushed(const struct kafka_tenure *tenure)
{
	return tenure->has_fence && dp_producer_error(tenure->producer) == QR_OK &&
	       dp_producer_pending(tenure->producer) == 0;
}

void kafka_tenure_write(struct kafka_tenure *tenure)
{
	struct kafka_journal *journal = &tenure->journal;

	if (tenure->step != KAFKA_TENURE_WRITING || !is_flushed(tenure) ||
	    tenure->lease->gateway->now_ns >= tenure->until_ns)
		return;
	if (journal->home->is_volatile && journal->image.size_bytes == 0) {
		journal->home->is_volatile = false;
		journal->wants_checkpoint = true;
	}
	tenure->unused = journal->base;
	kafka_journal_write(journal, append, tenure->producer);
}

static void serve(struct kafka_tenure *tenure)
{
	struct kafka_journal *journal = &tenure->journal;

	if (journal->home->is_volatile ||
	    (is_flushed(tenure) && !journal->wants_checkpoint && !journal->is_checkpointing))
		kafka_buffer_fini(&tenure->carried);
	if (!tenure->has_lapsed || (is_flushed(tenure) && !journal->wants_record)) {
		tenure->has_lapsed = false;
		enter(tenure, tenure->lease->carrier == 0 ? KAFKA_HOME_SERVING : KAFKA_HOME_PAUSED);
	} else if (journal->home->is_volatile) {
		tenure->error = QR_FENCED; /* nothing can prove the contrary */
	} else {
		enter(tenure, KAFKA_HOME_PAUSED);
	}
}

void kafka_tenure_turn(struct kafka_tenure *tenure)
{
	const struct kafka_lease *lease = tenure->lease;
	qr_ns now_ns = lease->gateway->now_ns;

	if (!lease->is_granted) {
		bool is_next = lease->claim.is_member && lease->holder == 0 &&
			       !kafka_gateway_cannot_reach(lease->gateway, lease->location.group);

		kafka_tenure_end(tenure);
		enter(tenure, is_next ? KAFKA_HOME_LOADING : KAFKA_HOME_FOREIGN);
		return;
	}
	if (tenure->step == KAFKA_TENURE_NONE) {
		begin(tenure);
	} else if (now_ns >= tenure->until_ns) {
		tenure->has_lapsed = tenure->journal.wants_record = true;
	}
	tenure->until_ns = lease->until_ns;
	if (tenure->producer != NULL)
		watch_producer(tenure);
	if (tenure->error == QR_OK && now_ns < tenure->until_ns)
		load(tenure);
	if (tenure->error == QR_OK && tenure->step == KAFKA_TENURE_WRITING)
		serve(tenure);
	if (tenure->error == QR_OK)
		return;
	if (tenure->error != QR_FENCED && tenure->error != QR_UNKNOWN_GROUP) {
		ctl_complain("cannot use " KAFKA_GROUPS_LOG "/%u: %s; see `quorate status`",
			     lease->home, quorate_strerror((int)tenure->error));
	}
	kafka_tenure_end(tenure);
	tenure->retry_ns = now_ns + RETRY_NS;
}

void kafka_tenure_end(struct kafka_tenure *tenure)
{
	struct kafka_gateway *gateway = tenure->lease->gateway;

	if (tenure->step == KAFKA_TENURE_NONE)
		return;
	enter(tenure, KAFKA_HOME_FOREIGN);
	dp_client_cancel(gateway->machine, tenure);
	dp_fetcher_close(tenure->fetcher);
	dp_producer_close(gateway->client, tenure->producer, true);
	tenure->journal.home->is_volatile = false;
	kafka_journal_fini(&tenure->journal);
	*tenure = (struct kafka_tenure){.lease = tenure->lease, .carried = tenure->carried};
}
