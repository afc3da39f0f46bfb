/*
 * Holds clients to rates of bytes a second. An account is the time at which all its bytes are paid
 * for. A caller waits until that time, does its work, and then charges the bytes. So a request of
 * any size passes, and the following ones wait for its debt.
 *
 * Pure, and for any thread. Zeroed memory is an empty limiter.
 */
#ifndef QR_BASE_LIMITER_H
#define QR_BASE_LIMITER_H

#include "consensus/base/types.h"

#define QR_LIMITER_ACCOUNTS 8192u
#define QR_LIMITER_CREDIT_NS                                                                       \
	((qr_ns)200000000) /* of unused time, which makes up for late retries */

enum qr_traffic { QR_APPENDS, QR_READS, QR_TRAFFIC_KINDS };

struct qr_quota {
	uint64_t account;
	uint64_t rate; /* bytes a second; 0: no limit */
};

struct qr_limiter {
	struct qr_account {
		_Atomic uint64_t id;
		_Atomic qr_ns paid_ns;
	} accounts[QR_LIMITER_ACCOUNTS];
};

/** Each rate has its own account, so a changed quota forgives the debt. */
struct qr_quota qr_quota_of(uint64_t owner_hash, enum qr_traffic traffic, uint64_t rate);
/** How many of `wanted_bytes` to move at once, so that the traffic stays smooth. */
uint64_t qr_quota_portion(struct qr_quota quota, uint64_t wanted_bytes);

/** The time until the account's debt is paid; 0 if it has none. */
qr_ns qr_limiter_wait(struct qr_limiter *limiter, struct qr_quota quota, qr_ns now_ns);
void qr_limiter_charge(struct qr_limiter *limiter, struct qr_quota quota, uint32_t size_bytes,
		       qr_ns now_ns);

#endif
