/*
 * A cutoff names an offset long after that entry has passed, so this file samples the running byte
 * count. The samples thin out as the log grows, which bounds their number by its size's logarithm.
 */
#include "control/recovery/restore/sizes.h"

#include "consensus/base/search.h"
#include "consensus/seal/alias.h"
#include "control/recovery/replica/entries.h"
#include "control/recovery/restore/events.h"
#include "control/recovery/restore/internal.h"
#include "storage/io/section.h"

#include <inttypes.h>

/* Samples lie at least the readable bytes divided by this number apart. */
#define SAMPLES_PER_LOG 1024u
/* Leaders let a log exceed its limit by this fraction (dataplane/node/leader/expire.c). */
#define EXCESS_PART 16u

struct sample {
	qr_offset first_offset;
	uint64_t bytes_before;
};

uint64_t tool_sizes_bytes(const struct tool_sizes *sizes)
{
	const struct sample *samples = (const void *)sizes->samples.data;

	return sizes->samples.size_bytes > sizeof(*samples)
		       ? sizes->total_bytes - samples[1].bytes_before
		       : 0;
}

static void add_sample(struct tool_sizes *sizes, struct sample sample)
{
	const struct sample *samples = (const void *)sizes->samples.data;
	size_t count = sizes->samples.size_bytes / sizeof(sample);

	if (count == 0 || sample.bytes_before - samples[count - 1].bytes_before >=
				  tool_sizes_bytes(sizes) / SAMPLES_PER_LOG)
		archive_buffer_add(&sizes->samples, &sample, sizeof(sample));
}

static void drop_samples(struct tool_sizes *sizes, qr_offset first)
{
	struct sample *samples = (void *)sizes->samples.data;
	uint32_t count = (uint32_t)(sizes->samples.size_bytes / sizeof(*samples));
	uint32_t dropped = QR_BISECT(s, count, samples[s].first_offset < first);

	if (dropped == 0)
		return;
	sizes->samples.size_bytes -= dropped * sizeof(*samples);
	memmove(samples, samples + dropped, sizes->samples.size_bytes);
}

/** The index in the log's first snapshot covers the offloaded records, which count too. */
static void add_offloaded(struct tool_sizes *sizes, const struct store_snapshot *snapshot,
			  const uint8_t *bytes)
{
	const uint8_t *table = bytes + STORE_SNAPSHOT_HEADER_BYTES + snapshot->state_bytes;

	for (uint32_t c = 0; c < snapshot->checkpoint_count; c++) {
		const struct store_checkpoint at = store_checkpoint_decode(snapshot, table, c);

		sizes->total_bytes = at.stored_bytes;
		add_sample(sizes, (struct sample){at.first_offset, at.stored_bytes});
	}
	sizes->total_bytes = snapshot->stored_bytes;
}

void tool_sizes_take(struct tool_sizes *sizes, const struct store_backup_item *item,
		     const uint8_t *bytes, qr_offset first)
{
	if (item->kind == STORE_BACKUP_GROUP) {
		sizes->total_bytes = sizes->samples.size_bytes = 0;
		sizes->before = item->group.before.index;
	} else if (item->kind == STORE_BACKUP_SNAPSHOT) {
		if (item->snapshot.is_wide && item->snapshot.base.index == sizes->before)
			add_offloaded(sizes, &item->snapshot, bytes);
	} else if (item->kind == STORE_BACKUP_ENTRY) {
		if (item->entry.record_count != 0) {
			add_sample(sizes,
				   (struct sample){item->entry.first_offset, sizes->total_bytes});
		}
		sizes->total_bytes += store_entry_bytes(&item->entry);
		drop_samples(sizes, first);
	}
}

static void note_record(void *context, const struct store_entry *entry, struct qr_span text)
{
	json_t *record = json_loadb((const char *)text.data, text.size_bytes, 0, NULL);
	json_t *altered = context;
	json_t *limit = NULL;
	const char *type = "";
	const char *name = "";

	(void)entry;
	(void)json_unpack(record, "{s:s, s:{s:s, s?o}}", "type", &type, "args", "name", &name,
			  "retention_bytes", &limit);
	if (strcmp(type, "log.alter") == 0 && json_is_integer(limit)) {
		(void)json_object_set_new(altered, SEAL_LOG_NAME(name), json_true());
	} else if (strcmp(type, "log.delete") == 0) {
		(void)json_object_del(altered, SEAL_LOG_NAME(name));
	}
	json_decref(record);
}

void tool_sizes_take_control(struct tool_sizes *sizes, const struct store_entry *entry,
			     const uint8_t *bytes)
{
	if (sizes->altered == NULL)
		sizes->altered = json_object();
	tool_events_visit(entry, tool_payload(entry, bytes), note_record, sizes->altered);
}

/**
 * Returns 0 if the file does not limit the partition, or the source shows the limit that it had.
 */
static uint64_t find_unchecked_limit(const struct restore *restore, const struct dp_log_config *log)
{
	const struct tool_layout *layout = &restore->layout;
	const struct store_roster_log *row = store_roster_log_of(&layout->roster, log->first_group);
	struct qr_log_settings settings = log->settings;

	if (layout->sections.size_bytes != 0 &&
	    store_section_find_settings((const char *)layout->sections.data, log->first_group,
					&settings))
		return 0;
	if ((row != NULL && row->settings.retention_bytes != QR_AS_CONFIGURED) ||
	    json_object_get(restore->sizes.altered, log->name) != NULL)
		return 0;
	return settings.compaction != QR_COMPACTION_ON ? settings.retention_bytes : 0;
}

enum qr_error tool_sizes_check_file(struct restore *restore)
{
	const struct tool_options *options = restore->options;
	const struct dp_config *config = tool_names_config(restore->cluster);
	bool deletes = false;

	/* Survivors keep the file that they ran with. */
	if (!tool_sections_has_node_file(restore) || options->survivor != NULL)
		return QR_OK;
	for (uint32_t l = 0; l < config->log_count; l++) {
		const struct dp_log_config *log = &config->logs[l];
		uint64_t limit_bytes = find_unchecked_limit(restore, log);
		uint32_t c = QR_SEARCH(restore->copies, restore->count, group, log->first_group);
		uint64_t size_bytes = 0;

		while (c < restore->count &&
		       restore->copies[c].group < log->first_group + log->partitions)
			size_bytes = qr_later(size_bytes, restore->copies[c++].size_bytes);
		if (limit_bytes == 0 || size_bytes <= limit_bytes ||
		    size_bytes - limit_bytes < limit_bytes / EXCESS_PART + QR_BLOCK_BYTES)
			continue;
		(void)printf("[log %s] WOULD DELETE RECORDS at once. To keep them, it needs "
			     "retention_bytes = %" PRIu64 "\n",
			     log->name, size_bytes + size_bytes / EXCESS_PART);
		deletes = true;
	}
	if (!deletes || options->incomplete)
		return QR_OK;
	return store_problem_set(&restore->problem, QR_CONFLICT,
				 "the configuration keeps less than is restored: put those values "
				 "into it, or give the records up with --incomplete");
}
