#include "consensus/base/limiter.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define SECOND ((qr_ns)1000000000)

static struct qr_limiter limiter;

static void a_late_client_gets_its_rate_and_no_more(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 200; seed++) {
		qr_ns now_ns = SECOND;
		struct qr_quota quota;
		struct qr_prng prng;
		uint64_t sum_bytes = 0;

		qr_prng_init(&prng, seed);
		quota = qr_quota_of(seed, QR_READS, 1000 + qr_prng_below(&prng, 1u << seed % 30));
		for (unsigned i = 0; i < 1000; i++) {
			uint32_t size_bytes = (uint32_t)qr_prng_below(&prng, quota.rate);
			qr_ns wait_ns;

			qr_limiter_charge(&limiter, quota, size_bytes, now_ns);
			sum_bytes += size_bytes;
			wait_ns = qr_limiter_wait(&limiter, quota, now_ns);
			if (wait_ns != 0)
				now_ns += wait_ns + qr_prng_below(&prng, QR_LIMITER_CREDIT_NS);
		}
		assert_in_range(sum_bytes * 1000 / quota.rate, (now_ns - SECOND) / 1000000 - 1,
				(now_ns - SECOND + QR_LIMITER_CREDIT_NS) / 1000000 + 1);
	}
}

static void a_debt_belongs_to_one_account_and_survives_a_crowd(void **state)
{
	const struct qr_quota quota = qr_quota_of(1, QR_APPENDS, 1 << 20);
	const qr_ns now_ns = 10000 * SECOND;

	(void)state;
	qr_limiter_charge(&limiter, quota, 32 << 20, now_ns);
	for (uint64_t owner = 2; owner < 100000; owner++) {
		const struct qr_quota other = qr_quota_of(owner, QR_APPENDS, 1 << 20);

		assert_int_equal(qr_limiter_wait(&limiter, other, now_ns), 0);
		qr_limiter_charge(&limiter, other, 1 << 20, now_ns);
	}
	assert_int_equal(qr_limiter_wait(&limiter, quota, now_ns),
			 32 * SECOND - QR_LIMITER_CREDIT_NS);
	assert_int_equal(qr_limiter_wait(&limiter, qr_quota_of(1, QR_READS, 1 << 20), now_ns), 0);
	assert_int_equal(qr_limiter_wait(&limiter, qr_quota_of(1, QR_APPENDS, 2 << 20), now_ns), 0);
}

static void a_debt_never_exceeds_a_day(void **state)
{
	const struct qr_quota quota = qr_quota_of(1, QR_APPENDS, 1);

	(void)state;
	for (unsigned i = 0; i < 10; i++) {
		qr_limiter_charge(&limiter, quota, UINT32_MAX, 0);
		assert_int_equal(qr_limiter_wait(&limiter, quota, 0), 86400 * SECOND);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_late_client_gets_its_rate_and_no_more),
		cmocka_unit_test(a_debt_belongs_to_one_account_and_survives_a_crowd),
		cmocka_unit_test(a_debt_never_exceeds_a_day),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
