/*
 * A model client sends only its changes. The expanded request must name exactly the client's
 * partitions, and the reduced response exactly those that have news.
 */
#include "control/shared/kafka/protocol/fetch_session.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define TOPICS 3u
#define PARTITIONS 5u
#define ID 7

static struct partition {
	bool is_wanted;
	bool is_known; /* the client has heard the ends since it added the partition */
	bool is_listed;
	bool has_news;
	struct kafka_fetch_partition wanted;
	int64_t ends[3];
} model[TOPICS][PARTITIONS];
static struct kafka_fetch_session session;
static struct kafka_aliases aliases;
static struct kafka_dialect dialect = {.aliases = &aliases};
static struct kafka_pool pool;
static struct qr_prng prng;

static bool one_in(uint64_t count)
{
	return qr_prng_below(&prng, count) == 0;
}

static int16_t expand(struct kafka_fetch_request *in)
{
	return kafka_fetch_session_expand(&session, in, dialect, ID, &pool);
}

/** Topics differ in the length of their names, or in their ids. */
static struct partition *find(struct qr_span name, struct kafka_uuid id, int32_t index)
{
	return &model[name.size_bytes + id.bytes[15] - 1][index];
}

static void change_topic(struct kafka_fetch_topic *topic, struct kafka_forgotten_topic *forgotten,
			 bool is_full)
{
	*forgotten = (struct kafka_forgotten_topic){.name = topic->name, .id = topic->id};
	topic->partitions.at = kafka_pool_take(&pool, PARTITIONS, sizeof(*topic->partitions.at));
	forgotten->partitions.at = kafka_pool_take(&pool, PARTITIONS, sizeof(struct kafka_number));
	for (int32_t p = PARTITIONS - 1; p >= 0; p--) {
		struct partition *partition = find(topic->name, topic->id, p);

		partition->is_listed = false;
		partition->is_known &= !is_full;
		if (one_in(3)) {
			partition->is_wanted = partition->is_known = false;
			forgotten->partitions.at[forgotten->partitions.count++].value = p;
		} else if (one_in(4) || (is_full && partition->is_wanted)) {
			partition->is_wanted = true;
			partition->wanted.index = p;
			partition->wanted.offset += one_in(2);
			partition->wanted.max_bytes += one_in(2);
			topic->partitions.at[topic->partitions.count++] = partition->wanted;
		}
	}
}

static void answer_topic(const struct kafka_fetch_topic *topic, struct kafka_fetched_topic *result)
{
	*result = (struct kafka_fetched_topic){.name = topic->name, .id = topic->id};
	KAFKA_LIST_TAKE(&pool, &result->partitions, topic->partitions.count);
	for (uint32_t p = 0; p < topic->partitions.count; p++) {
		const struct kafka_fetch_partition *wanted = &topic->partitions.at[p];
		struct partition *partition = find(topic->name, topic->id, wanted->index);
		uint64_t event = qr_prng_below(&prng, 10);

		assert_false(partition->is_listed);
		assert_int_equal(wanted->offset, partition->wanted.offset);
		assert_int_equal(wanted->max_bytes, partition->wanted.max_bytes);
		if (event < 3)
			partition->ends[event]++;
		result->partitions.at[p] = (struct kafka_fetched_partition){
			.index = wanted->index,
			.high_watermark = partition->ends[0],
			.last_stable_offset = partition->ends[1],
			.log_start_offset = partition->ends[2],
			.error = event == 3 ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_OK,
			.records.size_bytes = event == 4,
		};
		partition->has_news = event <= 4 || !partition->is_known;
		partition->is_listed = partition->is_known = true;
	}
}

static void expect_news(const struct kafka_fetch_response *out)
{
	bool wants_any = false;

	for (uint32_t t = 0; t < out->topics.count; t++) {
		const struct kafka_fetched_topic *topic = &out->topics.at[t];

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			find(topic->name, topic->id, topic->partitions.at[p].index)->has_news ^=
				true;
		}
	}
	for (uint32_t i = 0; i < TOPICS * PARTITIONS; i++) {
		const struct partition *partition = &model[i % TOPICS][i / TOPICS];

		assert_false(partition->has_news);
		assert_int_equal(partition->is_listed, partition->is_wanted);
		wants_any |= partition->is_wanted;
	}
	assert_int_equal(out->session, wants_any ? ID : 0);
}

/** Returns the next epoch. */
static int32_t fetch(int32_t epoch)
{
	struct kafka_fetch_request in = {.session = ID, .session_epoch = epoch};
	struct kafka_fetch_response out = {0};

	KAFKA_LIST_TAKE(&pool, &in.topics, TOPICS);
	KAFKA_LIST_TAKE(&pool, &in.forgotten, TOPICS);
	for (uint32_t t = 0; t < TOPICS; t++) {
		if (dialect.version < KAFKA_FETCH_ID_VERSION) {
			in.topics.at[t].name = kafka_text(&"aaa"[t]);
		} else {
			in.topics.at[t].id.bytes[15] = (uint8_t)(TOPICS - t);
		}
		change_topic(&in.topics.at[t], &in.forgotten.at[t], epoch == 0);
	}
	assert_int_equal(expand(&in), KAFKA_OK);
	KAFKA_LIST_TAKE(&pool, &out.topics, in.topics.count);
	for (uint32_t t = 0; t < in.topics.count; t++)
		answer_topic(&in.topics.at[t], &out.topics.at[t]);
	kafka_fetch_session_reduce(&session, &in, &out);
	expect_news(&out);
	kafka_pool_fini(&pool);
	return out.session != 0 ? epoch + 1 : 0;
}

static void a_session_follows_its_client(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 200; seed++) {
		qr_prng_init(&prng, seed);
		memset(model, 0, sizeof(model));
		dialect.version = (int16_t)(KAFKA_FETCH_ID_VERSION - seed % 2);
		for (int32_t step = 0, epoch = 0; step < 100; step++)
			epoch = fetch(one_in(30) ? 0 : epoch);
	}
}

/** Ask for `count` partitions, whose indexes are `stride` apart. */
static int16_t ask(int32_t id, int32_t epoch, const char *name, uint32_t count, uint32_t stride)
{
	struct kafka_fetch_topic topic = {.name = kafka_text(name)};
	struct kafka_fetch_request in = {
		.session = id, .session_epoch = epoch, .topics = {.at = &topic, .count = 1}};
	int16_t error;

	KAFKA_LIST_TAKE(&pool, &topic.partitions, count);
	for (uint32_t p = 0; p < count; p++)
		topic.partitions.at[p].index = (int32_t)(p * stride);
	error = expand(&in);
	kafka_pool_fini(&pool);
	return error;
}

static void wrong_requests_leave_the_session_alone(void **state)
{
	(void)state;
	dialect.version = KAFKA_FETCH_ID_VERSION - 1;
	assert_int_equal(ask(0, 0, "a", 1, 1), KAFKA_OK);
	assert_int_equal(ask(ID + 1, 1, "a", 1, 1), KAFKA_FETCH_SESSION_ID_NOT_FOUND);
	assert_int_equal(ask(ID, 2, "a", 1, 1), KAFKA_INVALID_FETCH_SESSION_EPOCH);
	assert_int_equal(ask(0, -1, "b", 1, 1), KAFKA_OK);
	dialect.version++;
	assert_int_equal(ask(ID, 1, "", 1, 1), KAFKA_FETCH_SESSION_TOPIC_ID_ERROR);
	dialect.version--;
	assert_int_equal(ask(ID, 1, "a", 1, 1), KAFKA_OK);
	session.epoch = INT32_MAX;
	assert_int_equal(ask(ID, INT32_MAX, "a", 1, 1), KAFKA_OK);
	assert_int_equal(ask(ID, 1, "a", 1, 1), KAFKA_OK);
	assert_int_equal(ask(ID, -1, "a", 1, 1), KAFKA_OK);
	assert_int_equal(ask(ID, 2, "a", 1, 1), KAFKA_FETCH_SESSION_ID_NOT_FOUND);
}

static void a_session_declines_what_it_cannot_hold(void **state)
{
	char name[QR_NAME_MAX + 2] = "";

	(void)state;
	assert_int_equal(ask(0, 0, "a", KAFKA_SESSION_PARTITIONS_MAX, 1), KAFKA_OK);
	assert_int_equal(session.id, ID);
	assert_int_equal(ask(ID, 1, "b", 1, 1), KAFKA_FETCH_SESSION_ID_NOT_FOUND);
	assert_null(session.rows.data);
	assert_int_equal(ask(0, 0, "a", 2, 0), KAFKA_OK);
	assert_int_equal(session.id, 0);
	memset(name, 'x', sizeof(name) - 1);
	assert_int_equal(ask(0, 0, name, 1, 1), KAFKA_OK);
	assert_int_equal(session.id, 0);
	(void)kafka_aliases_add(&aliases, kafka_text(name));
	assert_int_equal(ask(0, 0, "a", 1, 1), KAFKA_OK);
	assert_int_equal(session.id, 0);
	kafka_aliases_fini(&aliases);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_session_follows_its_client),
		cmocka_unit_test(wrong_requests_leave_the_session_alone),
		cmocka_unit_test(a_session_declines_what_it_cannot_hold),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
