/*
 * A bundle has entries of many partitions, but a restore writes one partition after the other. So
 * all bundles first go into a temporary file, in which each partition's runs form a linked list.
 * The file has no name, so a crash leaves nothing.
 */
#include "control/recovery/restore/plan.h"

#include "control/recovery/archive/losses.h"

#include <errno.h>
#include <unistd.h>

static enum qr_error fail(const struct tool_plan *plan)
{
	return store_problem_set(plan->problem, QR_IO, "a temporary file in %s: %s", plan->folder,
				 strerrordesc_np(errno));
}

/** True if the run that ends at `last` may have entries that no volume supplies. */
static bool is_needed(const struct tool_plan *plan, const struct archive_row *row, qr_index last)
{
	const struct archive_object *skip =
		archive_find_skip(&plan->history->losses, row->group, last - 1);

	return last > (plan->has_bundles ? row->base.index : row->volumes.index) ||
	       (skip != NULL && skip->detail < last);
}

static enum qr_error add_bundle(struct tool_plan *plan, struct qr_span entries, uint64_t *at_bytes)
{
	struct store_entry entry;
	const uint8_t *next = store_next_unpadded(&entries, &entry);

	while (next != NULL) {
		const uint8_t *run = next;
		qr_group group = entry.group;
		struct tool_planned *log = tool_plan_find(plan, group);
		size_t size_bytes = 0;
		qr_index last = 0;

		for (; next != NULL && entry.group == group;
		     next = store_next_unpadded(&entries, &entry)) {
			size_bytes += store_entry_bytes(&entry);
			last = entry.index;
		}
		if (log == NULL || !is_needed(plan, &log->row, last))
			continue;
		if (fwrite(run, size_bytes, 1, plan->spool) != 1 ||
		    fwrite(&log->spooled, sizeof(log->spooled), 1, plan->spool) != 1)
			return fail(plan);
		log->spooled = (struct tool_spooled){*at_bytes, size_bytes};
		*at_bytes += size_bytes + sizeof(log->spooled);
	}
	return QR_OK;
}

enum qr_error tool_spool_fill(struct tool_plan *plan)
{
	struct tool_prefetch bundles = {&plan->history->timeline, .label = "bundles"};
	struct archive_object from = {ARCHIVE_BUNDLES, .rank = UINT64_MAX};
	uint64_t at_bytes = 0;
	enum qr_error error;
	int fd;

	if (plan->spool != NULL)
		(void)fclose(plan->spool);
	fd = tool_temporary_file(plan->folder);
	plan->spool = fd >= 0 ? fdopen(fd, "w") : NULL;
	if (plan->spool == NULL)
		return fail(plan);
	TOOL_EACH (struct tool_planned, log, plan->logs) {
		log->spooled.size_bytes = 0;
		if (log->row.bundled_ns != 0)
			from.rank = qr_earlier(from.rank, log->row.bundled_ns);
	}
	if (plan->has_bundles || plan->take == NULL)
		from.rank = 0;
	error = archive_list(bundles.timeline, from, SIZE_MAX, &bundles.objects, plan->problem);
	TOOL_EACH (const struct archive_object, bundle, bundles.objects) {
		if (bundle->rank > plan->point.bundle_ns) {
			bundles.objects.size_bytes =
				(size_t)((const uint8_t *)bundle - bundles.objects.data);
		}
	}
	for (size_t b = 0; error == QR_OK && b < tool_prefetch_count(&bundles); b++) {
		const struct tool_download *bundle = tool_prefetch_get(&bundles, b);

		error = bundle->error == QR_OK
				? add_bundle(plan, archive_buffer_span(&bundle->bytes), &at_bytes)
				: tool_plan_judge(plan, bundle);
	}
	tool_prefetch_fini(&bundles);
	return error == QR_OK && fflush(plan->spool) != 0 ? fail(plan) : error;
}

static enum qr_error read_at(struct tool_plan *plan, void *data, size_t size_bytes,
			     uint64_t at_bytes)
{
	ssize_t got = pread(fileno(plan->spool), data, size_bytes, (off_t)at_bytes);

	return got == (ssize_t)size_bytes ? QR_OK : fail(plan);
}

enum qr_error tool_spool_read(struct tool_plan *plan, const struct tool_planned *log,
			      enum qr_error (*take)(void *context, struct qr_span entries),
			      void *context)
{
	struct tool_spooled run = log->spooled;
	struct archive_buffer runs = {0};
	struct archive_buffer bytes = {0};
	enum qr_error error = QR_OK;

	while (error == QR_OK && run.size_bytes != 0) {
		archive_buffer_add(&runs, &run, sizeof(run));
		error = read_at(plan, &run, sizeof(run), run.at_bytes + run.size_bytes);
	}
	while (error == QR_OK && runs.size_bytes != 0) {
		runs.size_bytes -= sizeof(run);
		memcpy(&run, runs.data + runs.size_bytes, sizeof(run));
		error = read_at(plan, archive_buffer_reserve(&bytes, run.size_bytes),
				run.size_bytes, run.at_bytes);
		if (error == QR_OK)
			error = take(context, (struct qr_span){bytes.data, run.size_bytes});
	}
	archive_buffer_fini(&runs);
	archive_buffer_fini(&bytes);
	return error;
}
