/*
 * A guess costs time, and a slot may be in debt by some guesses. Names and addresses that hash
 * alike share a slot, so nothing is ever evicted: a flood of names cannot make it forget one.
 */
#include "control/daemon/gate/throttle.h"

#include "control/shared/base/heap.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

static const struct {
	bool by_name;
	bool by_address;
	unsigned burst;
	qr_ns cost;
} limits[CTL_THROTTLE_LIMITS] = {
	{true, true, 5, 30 * QR_SECOND},
	{true, false, 20, 10 * QR_SECOND},
	{false, true, 50, QR_SECOND},
};

static qr_ns *slot_of(struct ctl_throttle *throttle, unsigned limit, const char *name,
		      const char *from)
{
	char *text = ctl_heap_print("%s\n%s", limits[limit].by_address ? from : "",
				    limits[limit].by_name ? name : "");
	uint8_t digest[CTL_SECRET_HASH_BYTES];
	struct seal_secret hash;
	uint32_t slot;

	ctl_secret_hash(text, strlen(text), digest);
	free(text);
	hash = seal_derive(&throttle->key, "guess", (struct qr_span){digest, sizeof(digest)});
	memcpy(&slot, hash.bytes, sizeof(slot));
	return &throttle->paid_until[limit][slot % CTL_THROTTLE_SLOTS];
}

unsigned ctl_throttle_take(struct ctl_throttle *throttle, const char *name, const char *from,
			   qr_ns now)
{
	qr_ns *slots[CTL_THROTTLE_LIMITS];
	qr_ns wait = 0;

	for (unsigned i = 0; i < CTL_THROTTLE_LIMITS; i++) {
		qr_ns credit = now + (limits[i].burst - 1) * limits[i].cost;

		slots[i] = slot_of(throttle, i, name, from);
		if (*slots[i] > credit + wait)
			wait = *slots[i] - credit;
	}
	for (unsigned i = 0; wait == 0 && i < CTL_THROTTLE_LIMITS; i++)
		*slots[i] = (*slots[i] > now ? *slots[i] : now) + limits[i].cost;
	return (unsigned)((wait + QR_SECOND - 1) / QR_SECOND);
}

void ctl_throttle_return(struct ctl_throttle *throttle, const char *name, const char *from)
{
	for (unsigned i = 0; i < CTL_THROTTLE_LIMITS; i++)
		*slot_of(throttle, i, name, from) -= limits[i].cost;
}
