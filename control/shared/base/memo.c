/*
 * A direct-mapped cache. Owns its keys, and a reference of each value.
 */
#include "control/shared/base/memo.h"

#include "control/shared/base/heap.h"

#include "consensus/base/crc.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define SLOTS 4096u

struct slot {
	char *key; /* NULL: empty */
	json_t *value;
	qr_ns until;
};

struct ctl_memo {
	pthread_mutex_t lock;
	struct slot slots[SLOTS];
};

struct ctl_memo *ctl_memo_create(void)
{
	struct ctl_memo *memo = ctl_heap_take(1, sizeof(*memo));

	(void)pthread_mutex_init(&memo->lock, NULL);
	return memo;
}

static void release(const struct slot *slot)
{
	free(slot->key);
	json_decref(slot->value);
}

void ctl_memo_destroy(struct ctl_memo *memo)
{
	if (memo == NULL)
		return;
	for (unsigned i = 0; i < SLOTS; i++)
		release(&memo->slots[i]);
	(void)pthread_mutex_destroy(&memo->lock);
	free(memo);
}

static struct slot *slot_of(struct ctl_memo *memo, const char *key)
{
	return &memo->slots[qr_crc32c(0, key, strlen(key)) % SLOTS];
}

void ctl_memo_keep(struct ctl_memo *memo, const char *key, json_t *value, qr_ns until)
{
	const struct slot new = {ctl_heap_print("%s", key), json_incref(value), until};
	struct slot *slot = slot_of(memo, key);
	struct slot old;

	(void)pthread_mutex_lock(&memo->lock);
	old = *slot;
	*slot = new;
	(void)pthread_mutex_unlock(&memo->lock);
	release(&old);
}

json_t *ctl_memo_find(struct ctl_memo *memo, const char *key, qr_ns now)
{
	const struct slot *slot = slot_of(memo, key);
	json_t *value = NULL;

	(void)pthread_mutex_lock(&memo->lock);
	if (slot->key != NULL && now < slot->until && strcmp(slot->key, key) == 0)
		value = json_incref(slot->value);
	(void)pthread_mutex_unlock(&memo->lock);
	return value;
}
