/*
 * What came of the newest records of clients, by their ids: a record that comes again gets the
 * first outcome, and nothing happens twice. The reports of daemons have a fence instead, so that a
 * storm of them does not push these out.
 */
#include "control/shared/registry/internal.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

static struct ctl_order_key key_of(const char *id)
{
	return (struct ctl_order_key){id, false};
}

const struct registry_outcome *ctl_registry_outcome_at(const struct ctl_registry *registry,
						       uint32_t position)
{
	QR_ASSERT(position < registry->outcome_count);
	return registry->outcomes[(registry->outcome_first + position) % CTL_REGISTRY_OUTCOMES_MAX];
}

const struct registry_outcome *ctl_registry_outcome_find(const struct ctl_registry *registry,
							 const char *id)
{
	return ctl_order_find(registry->outcome_ids, key_of(id));
}

static void forget_oldest(struct ctl_registry *registry)
{
	const struct registry_outcome *oldest = ctl_registry_outcome_at(registry, 0);

	(void)ctl_order_remove(&registry->outcome_ids, key_of(oldest->id));
	registry->outcome_first = (registry->outcome_first + 1) % CTL_REGISTRY_OUTCOMES_MAX;
	registry->outcome_count--;
	registry->outcome_bytes -= oldest->size_bytes;
	ctl_registry_release(&oldest->references, oldest);
}

static struct registry_outcome *make(const struct registry_outcome *draft)
{
	size_t id_bytes = strlen(draft->id) + 1;
	size_t problem_bytes = strlen(draft->problem) + 1;
	size_t text_bytes = strlen(draft->text) + 1;
	size_t size_bytes = id_bytes + problem_bytes + text_bytes;
	struct registry_outcome *outcome = ctl_heap_take(1, sizeof(*outcome) + size_bytes);

	atomic_init(&outcome->references, 1);
	outcome->request = draft->request;
	outcome->offset = draft->offset;
	outcome->size_bytes = size_bytes;
	outcome->id = memcpy(outcome->texts, draft->id, id_bytes);
	outcome->problem = memcpy(outcome->texts + id_bytes, draft->problem, problem_bytes);
	outcome->text = memcpy(outcome->texts + id_bytes + problem_bytes, draft->text, text_bytes);
	return outcome;
}

void ctl_registry_outcome_add(struct ctl_registry *registry, const struct registry_outcome *draft)
{
	struct registry_outcome *outcome = make(draft);
	const void *replaced;

	if (registry->outcomes == NULL)
		registry->outcomes = ctl_heap_take(CTL_REGISTRY_OUTCOMES_MAX, sizeof(void *));
	while (registry->outcome_count == CTL_REGISTRY_OUTCOMES_MAX ||
	       registry->outcome_bytes + outcome->size_bytes > CTL_REGISTRY_OUTCOMES_BYTES)
		forget_oldest(registry);
	registry->outcomes[(registry->outcome_first + registry->outcome_count++) %
			   CTL_REGISTRY_OUTCOMES_MAX] = outcome;
	registry->outcome_bytes += outcome->size_bytes;
	replaced = ctl_order_put(&registry->outcome_ids, key_of(outcome->id), outcome, false);
	QR_ASSERT(replaced == NULL);
}

static void drop(void *item)
{
	const struct registry_outcome *outcome = item;

	ctl_registry_release(&outcome->references, outcome);
}

void ctl_registry_outcomes_fini(struct ctl_registry *registry)
{
	ctl_order_clear(&registry->outcome_ids, drop);
	free(registry->outcomes);
}
