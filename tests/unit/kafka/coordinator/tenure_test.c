/*
 * A gateway that holds a home, from the moment at which it has taken the fence. The linker replaces
 * the home's producer.
 */
#include "control/gateway/groups/tenure.h"

#include "control/shared/kafka/journal/image.h"
#include "tests/unit/kafka/coordinator/rig.h"

#include <stdlib.h>

#define LEASE_NS (3 * QR_SECOND)
#define WRAP(name) __asm__("__wrap_dp_producer_" #name)

static struct kafka_gateway gateway;
static struct kafka_lease lease;
static struct kafka_tenure tenure;
static struct fake_producer {
	enum qr_error error;
	uint64_t pending_count;
	struct kafka_buffer written;
} producer;

enum qr_error error_of(const struct fake_producer *fake) WRAP(error);
uint64_t pending_of(const struct fake_producer *fake) WRAP(pending);
enum qr_error trouble_of(const struct fake_producer *fake) WRAP(trouble);
enum qr_error append_to(struct fake_producer *fake, const void *data, uint32_t size_bytes,
			uint64_t *ret_sequence) WRAP(append);

enum qr_error error_of(const struct fake_producer *fake)
{
	return fake->error;
}

uint64_t pending_of(const struct fake_producer *fake)
{
	return fake->pending_count;
}

enum qr_error trouble_of(const struct fake_producer *fake)
{
	return fake->error;
}

enum qr_error append_to(struct fake_producer *fake, const void *data, uint32_t size_bytes,
			uint64_t *ret_sequence)
{
	kafka_buffer_add(&fake->written, data, size_bytes);
	*ret_sequence = fake->pending_count++;
	return QR_OK;
}

static int set_up(void **state)
{
	struct kafka_coordinator *groups = &gateway.groups;

	(void)state;
	rig_init(1);
	producer = (struct fake_producer){0};
	*groups = (struct kafka_coordinator){
		.brokers = &rig.brokers, .resize = reallocarray, .release = free};
	lease = (struct kafka_lease){
		.gateway = &gateway, .home = kafka_home_index(kafka_text("g")), .is_granted = true};
	tenure = (struct kafka_tenure){
		.lease = &lease,
		.step = KAFKA_TENURE_FENCING,
		.until_ns = gateway.now_ns + LEASE_NS,
		.has_fence = true,
		.producer = (struct dp_producer *)&producer,
		.journal = {.coordinator = groups,
			    .home = &groups->homes[lease.home],
			    .record_max_bytes = KAFKA_JOURNAL_RECORD_MAX_BYTES}};
	kafka_home_enter(groups, tenure.journal.home, KAFKA_HOME_LOADING);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	kafka_buffer_fini(&producer.written);
	kafka_buffer_fini(&tenure.carried);
	kafka_journal_fini(&tenure.journal);
	kafka_coordinator_fini(&gateway.groups);
	rig_fini();
	return 0;
}

/** Let time pass, renew the lease, and take a turn. Returns true if the group "g" is served. */
static bool serves_after(qr_ns pause_ns)
{
	gateway.now_ns += pause_ns;
	lease.until_ns = gateway.now_ns + LEASE_NS;
	kafka_tenure_turn(&tenure);
	kafka_tenure_write(&tenure);
	return kafka_coordinator_check(&gateway.groups, kafka_text("g")) == KAFKA_OK;
}

static void after_a_lapse_the_home_pauses_until_a_new_record_is_durable(void **state)
{
	(void)state;
	assert_true(serves_after(0));
	assert_true(serves_after(LEASE_NS - 1));
	assert_int_equal(producer.pending_count, 0);
	assert_false(serves_after(LEASE_NS));
	assert_int_equal(producer.pending_count, 1);
	assert_false(serves_after(1));
	producer.pending_count = 0;
	assert_true(serves_after(1));
}

static void a_carried_group_is_kept_until_the_home_has_stored_it(void **state)
{
	static const char instance[] = "carried-instance";
	struct kafka_buffer image = {0};
	struct client client;

	(void)state;
	client_init(&client, instance);
	(void)client_join(&client);
	kafka_image_save(LIST_FIRST(&rig.coordinator.groups), &image);
	kafka_buffer_add(&tenure.carried, &image.size_bytes, sizeof(image.size_bytes));
	kafka_buffer_add(&tenure.carried, image.data, image.size_bytes);
	kafka_buffer_fini(&image);

	assert_true(serves_after(0));
	assert_true(serves_after(1));
	assert_int_not_equal(tenure.carried.size_bytes, 0);
	assert_non_null(memmem(producer.written.data, producer.written.size_bytes, instance,
			       strlen(instance)));
	producer.pending_count = 0;
	assert_true(serves_after(1));
	assert_int_equal(tenure.carried.size_bytes, 0);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(after_a_lapse_the_home_pauses_until_a_new_record_is_durable),
		TEST(a_carried_group_is_kept_until_the_home_has_stored_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
