/*
 * Reads offloaded entries back from the archive. Each slot holds one answer of the archive's
 * server, which has the real cache. Committed entries never change, so nothing invalidates a slot.
 *
 * A bucket is far slower than a client's timers. So a read soon gets BUSY with a time to return,
 * and leaves its place to others. A failure is BUSY too, and never OUT_OF_RANGE.
 */
#include "dataplane/node/group/life.h"

#define KEEP_NS ((qr_ns)200 * QR_MS)  /* an unread answer or a failure keeps its slot so long */
#define REPLY_NS ((qr_ns)10 * QR_MS)  /* a used one does, because a reply takes many turns */
#define STAY_NS ((qr_ns)3000 * QR_MS) /* after this wait, a client should try other replicas */
#define RETRY_PART 8u		      /* of the wait so far */
#define RETRY_MAX_NS (KEEP_NS / 4)
#define WAITING_SCANS_MAX 8u

_Static_assert(DP_RECALLS_MAX <= 64, "`unsent` has a bit for each slot");

static bool is_reserved(const struct dp_core *core, const struct dp_recall *slot)
{
	return slot->state == DP_RECALL_PENDING ||
	       (slot->state != DP_RECALL_FREE &&
		core->now_ns <
			slot->changed_ns + (slot->state == DP_RECALL_USED ? REPLY_NS : KEEP_NS));
}

static bool serves(const struct dp_core *core, const struct dp_recall *slot,
		   const struct store_recall *wanted)
{
	if (slot->request.group != wanted->group)
		return false;
	if (slot->state >= DP_RECALL_NEW) {
		return store_recall_is_after(wanted, slot->before.index, slot->before.offset) &&
		       !store_recall_is_after(wanted, slot->last.index, slot->last.offset);
	}
	return is_reserved(core, slot) && slot->request.offset == wanted->offset &&
	       (wanted->offset != STORE_RECALL_BY_INDEX || slot->request.index == wanted->index);
}

/** The slot that has or awaits the entry. NULL: none is free; reading ahead leaves half of them. */
static struct dp_recall *request(struct dp_core *core, const struct dp_group *group,
				 struct store_recall wanted)
{
	struct dp_recall *slots = core->clients.recalls.slots;
	struct dp_recall *oldest = NULL;
	uint32_t reserved = 0;

	wanted.group = group->config.group;
	for (struct dp_recall *slot = slots; slot < slots + DP_RECALLS_MAX; slot++) {
		if (serves(core, slot, &wanted))
			return slot;
		if (is_reserved(core, slot)) {
			reserved++;
		} else if (oldest == NULL || slot->changed_ns < oldest->changed_ns) {
			oldest = slot;
		}
	}
	if (oldest == NULL || (wanted.is_ahead && reserved >= DP_RECALLS_MAX / 2))
		return NULL;
	if (wanted.index == 0)
		wanted.index = store_log_checkpoint_at(group->log, wanted.offset).index;
	wanted.last = store_log_start(group->log).before;
	wanted.end = store_log_start(group->log).offset;
	*oldest = (struct dp_recall){DP_RECALL_PENDING, wanted, .changed_ns = core->now_ns};
	core->clients.recalls.unsent |= (uint64_t)1 << (oldest - slots);
	return oldest;
}

/** Make the wanted entry the slot's current one. Errors: as dp_recall_record. */
static enum qr_error seek(const struct dp_core *core, struct dp_recall *slot,
			  const struct store_recall *wanted)
{
	struct store_location *at;
	struct qr_span *bytes;

	if (slot == NULL || slot->state < DP_RECALL_NEW)
		return slot != NULL && slot->state == DP_RECALL_FAILED ? QR_NOT_FOUND : QR_AGAIN;
	at = &slot->current.at;
	bytes = &slot->current.bytes;
	if (slot->state == DP_RECALL_NEW ||
	    !store_recall_is_after(wanted, at->index - 1, at->first_offset))
		slot->current = (struct dp_recalled){.bytes.data = slot->entries.data};
	while (store_recall_is_after(wanted, at->index, at->first_offset + at->record_count)) {
		struct store_entry entry;
		enum qr_error error = store_entry_decode(bytes->data + bytes->size_bytes, &entry);

		QR_ASSERT(error == QR_OK);
		*at = (struct store_location){entry.index,
					      entry.term,
					      entry.block,
					      entry.blocks,
					      store_entry_bytes(&entry),
					      entry.first_offset,
					      entry.record_count,
					      entry.kind};
		*bytes = (struct qr_span){bytes->data + bytes->size_bytes, at->bytes};
	}
	slot->state = DP_RECALL_USED;
	slot->changed_ns = core->now_ns;
	return QR_OK;
}

static bool is_offloaded(const struct dp_core *core, const struct dp_group *group, qr_offset offset)
{
	return dp_core_timeline(core) != 0 &&
	       offset - dp_group_kept(group) < dp_group_offloaded(group);
}

enum qr_error dp_recall_record(struct dp_core *core, const struct dp_group *group, qr_offset offset,
			       struct dp_recalled *ret_found)
{
	const struct store_recall wanted = {.offset = offset};
	struct dp_recall *slot;
	enum qr_error error;

	if (!is_offloaded(core, group, offset))
		return QR_NOT_FOUND;
	slot = request(core, group, wanted);
	error = seek(core, slot, &wanted);
	if (error == QR_OK)
		*ret_found = slot->current;
	return error;
}

/** A scan for a transaction's mark would lose its progress, so a few of those keep waiting. */
static enum qr_error wait_or_refuse(const struct dp_core *core, struct dp_read *read,
				    const struct dp_recall *slot)
{
	qr_ns waited_ns = slot != NULL ? core->now_ns - slot->changed_ns : KEEP_NS;
	uint32_t scans = 0;

	for (uint32_t s = 0; s < DP_RECALLS_MAX && slot == NULL; s++) {
		waited_ns = qr_later(waited_ns,
				     core->now_ns - core->clients.recalls.slots[s].changed_ns);
	}
	if (waited_ns >= STAY_NS)
		return QR_NOT_FOUND;
	for (uint32_t r = 0; r < DP_READS_MAX && read->ahead != NULL; r++) {
		scans += core->clients.reads[r].ahead != NULL &&
			 core->clients.reads[r].awaits_recall;
	}
	read->awaits_recall =
		read->ahead != NULL ? scans < WAITING_SCANS_MAX : waited_ns < DP_RECALL_HOLD_NS;
	if (read->awaits_recall)
		return QR_AGAIN;
	read->retry_us =
		(uint32_t)qr_earlier(DP_RECALL_HOLD_NS + waited_ns / RETRY_PART, RETRY_MAX_NS) /
		2000 * 2;
	return QR_NOT_FOUND;
}

enum qr_error dp_recall_for(struct dp_core *core, struct dp_read *read, qr_index index,
			    struct store_location *ret_at, struct qr_span *ret_bytes)
{
	const struct store_start start = store_log_start(read->group->log);
	struct store_recall wanted = {index,
				      .offset = index != 0 ? STORE_RECALL_BY_INDEX : read->next};
	struct dp_recall *slot;
	enum qr_error error;

	read->awaits_recall = false;
	read->retry_us = 0;
	if (!is_offloaded(core, read->group, read->next))
		return QR_NOT_FOUND;
	slot = request(core, read->group, wanted);
	error = seek(core, slot, &wanted);
	if (error == QR_AGAIN)
		return wait_or_refuse(core, read, slot);
	if (error != QR_OK)
		return error;
	*ret_at = slot->current.at;
	*ret_bytes = slot->current.bytes;
	wanted = (struct store_recall){slot->last.index + 1,
				       index != 0 ? STORE_RECALL_BY_INDEX : slot->last.offset,
				       .is_ahead = true};
	if (!slot->has_read_ahead && !read->time_only &&
	    !store_recall_is_after(&wanted, start.before, start.offset)) {
		slot->has_read_ahead = true;
		(void)request(core, read->group, wanted);
	}
	return QR_OK;
}

const struct store_recall *dp_core_poll_recall(struct dp_core *core, uint32_t *ret_slot)
{
	if (core->clients.recalls.unsent == 0)
		return NULL;
	*ret_slot = (uint32_t)__builtin_ctzll(core->clients.recalls.unsent);
	core->clients.recalls.unsent &= core->clients.recalls.unsent - 1;
	return &core->clients.recalls.slots[*ret_slot].request;
}

/** Keep the entries up to the first that is damaged, foreign or out of place. */
static void verify(const struct dp_core *core, struct dp_recall *slot, struct qr_span rest)
{
	struct store_entry entry;
	const uint8_t *bytes;

	slot->entries.data = rest.data;
	while ((bytes = store_next_unpadded(&rest, &entry)) != NULL) {
		if (slot->entries.size_bytes == 0) {
			slot->before = slot->last =
				(struct store_prefix){entry.index - 1, .offset = entry.first_offset,
						      .chain = entry.chain};
		}
		if (entry.cluster != core->config.cluster || entry.group != slot->request.group ||
		    entry.index != slot->last.index + 1 || entry.index > slot->request.last ||
		    entry.first_offset != slot->last.offset || entry.chain != slot->last.chain ||
		    store_entry_check_payload(bytes, &entry) != QR_OK)
			return;
		slot->last = (struct store_prefix){
			entry.index, .offset = entry.first_offset + entry.record_count,
			.chain = store_entry_digest(bytes)};
		slot->entries.size_bytes += store_entry_bytes(&entry);
	}
}

void dp_core_complete_recall(struct dp_core *core, uint32_t slot, struct qr_span entries,
			     qr_ns now_ns)
{
	struct dp_recall *recall = &core->clients.recalls.slots[slot];

	QR_ASSERT(slot < DP_RECALLS_MAX && recall->state == DP_RECALL_PENDING);
	verify(core, recall, entries);
	recall->changed_ns = now_ns;
	recall->state = DP_RECALL_NEW;
	if (!serves(core, recall, &recall->request)) {
		recall->state = DP_RECALL_FAILED;
		core->stats.failed_recalls++;
	}
	core->stats.recalled_bytes += recall->entries.size_bytes;
	core->clients.slots_due_ns = 0;
	core->clients.read_at_ns = now_ns;
}
