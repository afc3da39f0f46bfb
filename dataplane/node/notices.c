/* The queue of a core's notices (notices.h). A crash loses those that were not printed yet. */
#include "dataplane/node/notices.h"

#include "dataplane/node/lookup.h"

void dp_notices_add(struct dp_core *core, const struct dp_group *group, enum dp_notice_kind kind)
{
	struct dp_notices *notices = &core->notices;
	struct dp_notice *notice = &notices->ring[notices->added % DP_NOTICES_MAX];

	/* Acquire: the slot has been read. Pairs with the release in dp_notices_take. */
	if (notices->added - __atomic_load_n(&notices->taken, __ATOMIC_ACQUIRE) == DP_NOTICES_MAX) {
		__atomic_fetch_add(&notices->omitted, 1, __ATOMIC_RELAXED);
		return;
	}
	*notice = (struct dp_notice){.kind = kind,
				     .partition = group->config.partition,
				     .offset = store_log_end(group->log)};
	memcpy(notice->log, group->config.name, sizeof(notice->log));
	/* Release: the notice is complete. Pairs with the acquire in dp_notices_are_pending. */
	__atomic_store_n(&notices->added, notices->added + 1, __ATOMIC_RELEASE);
}

bool dp_notices_are_pending(const struct dp_core *core)
{
	return __atomic_load_n(&core->notices.added, __ATOMIC_ACQUIRE) !=
	       __atomic_load_n(&core->notices.taken, __ATOMIC_RELAXED);
}

bool dp_notices_take(struct dp_core *core, struct dp_notice *ret_notice)
{
	struct dp_notices *notices = &core->notices;

	if (!dp_notices_are_pending(core))
		return false;
	*ret_notice = notices->ring[notices->taken % DP_NOTICES_MAX];
	ret_notice->omitted = __atomic_exchange_n(&notices->omitted, 0, __ATOMIC_RELAXED);
	__atomic_store_n(&notices->taken, notices->taken + 1, __ATOMIC_RELEASE);
	return true;
}
