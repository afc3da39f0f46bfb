/*
 * The accounts are a set-associative cache without locks. A new account replaces the one with the
 * least debt in its set. Threads that race for a place can lose or misplace one charge.
 */
#include "consensus/base/limiter.h"

#include "consensus/base/crc.h"

#include <stdatomic.h>

#define WAYS 8u
#define DEBT_MAX_NS (86400 * QR_SECOND)
#define PORTIONS_PER_SECOND 5u /* enough for the full rate over a round trip of 200 ms */

struct qr_quota qr_quota_of(uint64_t owner_hash, enum qr_traffic traffic, uint64_t rate)
{
	const uint64_t words[] = {owner_hash, traffic, rate};

	return (struct qr_quota){rate != 0 ? qr_crc64(0, words, sizeof(words)) : 0, rate};
}

uint64_t qr_quota_portion(struct qr_quota quota, uint64_t wanted_bytes)
{
	uint64_t most_bytes = quota.rate / PORTIONS_PER_SECOND + 1;

	return quota.rate != 0 && most_bytes < wanted_bytes ? most_bytes : wanted_bytes;
}

/** The account with this id, or else the one to replace. */
static struct qr_account *find(struct qr_limiter *limiter, uint64_t id)
{
	struct qr_account *set = &limiter->accounts[id % (QR_LIMITER_ACCOUNTS / WAYS) * WAYS];
	struct qr_account *least = set;

	for (struct qr_account *account = set; account < set + WAYS; account++) {
		if (account->id == id)
			return account;
		if (account->paid_ns < least->paid_ns)
			least = account;
	}
	return least;
}

qr_ns qr_limiter_wait(struct qr_limiter *limiter, struct qr_quota quota, qr_ns now_ns)
{
	const struct qr_account *account = quota.rate != 0 ? find(limiter, quota.account) : NULL;
	qr_ns paid_ns = account != NULL && account->id == quota.account ? account->paid_ns : 0;

	return paid_ns > now_ns ? paid_ns - now_ns : 0;
}

void qr_limiter_charge(struct qr_limiter *limiter, struct qr_quota quota, uint32_t size_bytes,
		       qr_ns now_ns)
{
	qr_ns floor_ns = now_ns - qr_earlier(now_ns, QR_LIMITER_CREDIT_NS);
	struct qr_account *account;
	qr_ns before_ns;
	qr_ns after_ns;

	if (quota.rate == 0)
		return;
	account = find(limiter, quota.account);
	if (atomic_exchange(&account->id, quota.account) != quota.account)
		account->paid_ns = floor_ns;
	before_ns = account->paid_ns;
	do {
		after_ns = (before_ns > floor_ns ? before_ns : floor_ns) +
			   size_bytes * QR_SECOND / quota.rate;
	} while (!atomic_compare_exchange_weak(&account->paid_ns, &before_ns,
					       qr_earlier(after_ns, now_ns + DEBT_MAX_NS)));
}
