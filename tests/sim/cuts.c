/* Gives the committed entries to the cut's rig (cuts.h). A process has one world at a time. */
#include "tests/sim/cuts.h"

#include "consensus/base/assert.h"
#include "tests/unit/recovery/cut/rig.h"

#define TRIALS 12

static struct cut_rig rig;

void sim_cuts_entry(struct sim_world *world, qr_group group, const struct sim_entry *committed)
{
	const uint8_t *bytes = NULL;
	struct store_entry entry;

	if (!world->plan->has_transactions)
		return;
	for (qr_node node = 1; node <= world->plan->node_count && bytes == NULL; node++)
		bytes = sim_entry_on_media(world, node, group, committed, &entry);
	QR_ASSERT(bytes != NULL);
	cut_rig_add(&rig, &entry,
		    (struct qr_span){bytes + STORE_ENTRY_HEADER_BYTES, entry.payload_bytes});
}

void sim_cuts_audit(struct sim_world *world)
{
	struct qr_prng prng;

	qr_prng_init(&prng, world->plan->seed);
	for (unsigned trial = 0; rig.count != 0 && trial < TRIALS; trial++) {
		const char *failure = cut_rig_try(&rig, &prng);

		if (failure != NULL)
			sim_fail(world, 31, "in restore %u, %s", trial, failure);
	}
}

void sim_cuts_clear(void)
{
	cut_rig_clear(&rig);
}
