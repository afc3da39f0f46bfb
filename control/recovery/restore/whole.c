/*
 * Whole transactions in a restore (whole.h). Every decision follows from the backups and the
 * options, never from this machine's clock, so all nodes get the same logs.
 *
 * The cut's rows lie in a mapped file without a name, so they need no memory, and a crash leaves
 * nothing of them.
 */
#include "control/recovery/restore/whole.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define SESSIONS_MAX 65536 /* the most that a configuration allows */
#define SKEW_NS (10 * QR_SECOND)

void tool_whole_fini(struct tool_whole *whole)
{
	if (whole->rows != NULL)
		(void)munmap(whole->rows, whole->rows_bytes);
	if (whole->fd >= 0)
		(void)close(whole->fd);
	if (whole->state != NULL)
		(void)munmap(whole->arena.base, whole->arena.size_bytes);
}

const char *tool_temporary_folder(void)
{
	const char *folder = secure_getenv("TMPDIR");

	return folder != NULL ? folder : "/var/tmp";
}

int tool_temporary_file(const char *folder)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/quorate-XXXXXX", folder);
	fd = mkostemp(path, O_CLOEXEC);
	if (fd >= 0)
		(void)unlink(path);
	return fd;
}

static void *grow(void *context, size_t *size_bytes)
{
	struct tool_whole *whole = context;
	void *rows;

	if (whole->fd < 0)
		whole->fd = tool_temporary_file(whole->folder);
	*size_bytes += *size_bytes / 8;
	/* Without its blocks, a write to the mapping would end with SIGBUS on a full disk. */
	whole->failed = whole->fd < 0 ? errno : posix_fallocate(whole->fd, 0, (off_t)*size_bytes);
	if (whole->failed != 0)
		return NULL;
	rows = whole->rows != NULL
		       ? mremap(whole->rows, whole->rows_bytes, *size_bytes, MREMAP_MAYMOVE)
		       : mmap(NULL, *size_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, whole->fd, 0);
	if (rows == MAP_FAILED)
		return NULL;
	whole->rows = rows;
	whole->rows_bytes = *size_bytes;
	return rows;
}

void tool_whole_init(struct tool_whole *whole, const struct tool_options *options,
		     const char *folder)
{
	bool is_archive = options->archive != NULL;
	bool is_partial = options->log != NULL || options->group_given;

	whole->options = options;
	whole->folder = folder;
	whole->fd = -1;
	whole->cut =
		(struct dp_cut){.logs = whole->logs,
				.logs_max = TOOL_GROUPS_MAX,
				.grow = grow,
				.context = whole,
				.until_ns = DP_CUT_NEVER,
				.skew_ns = SKEW_NS,
				.is_settled = is_archive && is_partial,
				.are_absent_deleted = is_archive,
				.keeps_all = options->cut == TOOL_CUT_NONE || options->group_given};
}

/* ---- feeding ---- */

enum qr_error tool_whole_load_state(struct tool_whole *whole, const struct store_snapshot *snapshot,
				    const uint8_t *bytes)
{
	const struct dp_partition_limits limits = {SESSIONS_MAX, QR_CURSORS_MAX};
	struct qr_arena arena;

	if (whole->state == NULL) {
		qr_arena_init(&arena, NULL, 0);
		(void)dp_partition_create(&arena, &arena, limits);
		whole->arena = (struct qr_arena){.size_bytes = arena.used_bytes, .fresh = true};
		whole->arena.base = mmap(NULL, arena.used_bytes, PROT_READ | PROT_WRITE,
					 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
		if (whole->arena.base == MAP_FAILED)
			return QR_NO_MEMORY;
		whole->state = dp_partition_create(&whole->arena, &whole->arena, limits);
	}
	dp_partition_clear(whole->state);
	if (snapshot == NULL)
		return QR_OK;
	return dp_partition_restore(
		whole->state, &snapshot->base,
		(struct qr_span){bytes + STORE_SNAPSHOT_HEADER_BYTES, snapshot->state_bytes});
}

static enum qr_error take_snapshot(struct tool_whole *whole, const struct store_snapshot *snapshot,
				   const uint8_t *bytes)
{
	enum qr_error error;

	if (snapshot->base.index != whole->before || snapshot->format < STORE_FORMAT_CLOSABLE)
		return QR_OK;
	error = tool_whole_load_state(whole, snapshot, bytes);
	return error == QR_OK ? dp_cut_add_snapshot(&whole->cut, whole->log, snapshot, whole->state)
			      : error;
}

enum qr_error tool_whole_take(struct tool_whole *whole, const struct store_backup_item *item,
			      const uint8_t *bytes, struct store_problem *ret_problem)
{
	struct dp_cut *cut = &whole->cut;
	enum qr_error error = QR_OK;

	if (item->kind == STORE_BACKUP_GROUP) {
		whole->before = item->group.before.index;
		whole->log = item->group.continues ? dp_cut_find_log(cut, item->group.group)
						   : dp_cut_add_log(cut, item->group.group,
								    item->group.start.before);
	} else if (whole->options->cut == TOOL_CUT_NONE && !cut->is_settled) {
		return QR_OK;
	} else if (item->kind == STORE_BACKUP_SNAPSHOT) {
		error = take_snapshot(whole, &item->snapshot, bytes);
	} else if (item->kind == STORE_BACKUP_ENTRY) {
		struct store_entry entry = item->entry;

		/* An archive's close entry bars the cut only if it precedes the restore's time. */
		if (entry.kind == QR_ENTRY_CLOSE && whole->options->archive != NULL)
			entry.kind = QR_ENTRY_NOOP;
		error = dp_cut_add_entry(cut, whole->log, &entry,
					 tool_payload(&item->entry, bytes));
	}
	if (whole->failed != 0) {
		return store_problem_set(ret_problem, error, "a temporary file in %s: %s",
					 whole->folder, strerrordesc_np(whole->failed));
	}
	if (error == QR_OK)
		return QR_OK;
	return store_problem_set(
		ret_problem, error,
		"group %u: cannot read its transactions: %s; --cut=none skips them",
		whole->log->group, qr_error_text(error));
}

/* ---- the result ---- */

void tool_whole_solve(struct tool_whole *whole)
{
	uint64_t newest_ns = 0; /* the node may have stopped long before its backup */

	for (uint32_t l = 0; l < whole->cut.log_count; l++)
		newest_ns = qr_later(newest_ns, whole->logs[l].last_ns);
	newest_ns = qr_earlier(newest_ns, whole->begun_ns);
	if (whole->options->cut != TOOL_CUT_WHOLE && newest_ns > TOOL_RECENT_NS)
		whole->cut.horizon_ns = newest_ns - TOOL_RECENT_NS;
	dp_cut_solve(&whole->cut);
}

static double seconds_between(uint64_t from_ns, uint64_t to_ns)
{
	return from_ns < to_ns ? (double)(to_ns - from_ns) / QR_SECOND : 0;
}

void tool_whole_print_cut(const struct dp_cut_log *log, const struct store_backup_end *end,
			  const struct store_backup_end *kept)
{
	(void)printf("group %u: the cut leaves out entries %" PRIu64 " to %" PRIu64, log->group,
		     log->last + 1, end->last.index);
	if (kept != NULL) {
		uint64_t records = end->last.offset - kept->last.offset;

		(void)printf(", %" PRIu64 " record%s of the last %.1f s", records,
			     records == 1 ? "" : "s", seconds_between(kept->time_ns, end->time_ns));
	}
	if (log->cut.cause == DP_CUT_TIME) {
		(void)printf(": a transaction began after the backup's point in time\n");
	} else {
		(void)printf(": group %u lacks an earlier %s\n", log->cut.other,
			     log->cut.cause == DP_CUT_ORDER ? "transaction of the same transactor"
							    : "stage of a transaction");
	}
}

/** Returns true if the absent log was probably not deleted. Backups do not record deletions. */
static bool print_absent(const struct tool_whole *whole, const struct dp_cut_log *log)
{
	if (log->absent.cause == DP_CUT_NONE || whole->options->archive != NULL)
		return false;
	(void)printf("group %u: shared transactions with group %u until %.0f s before the backup; "
		     "that group was deleted, or is in another node's backup\n",
		     log->group, log->absent.other,
		     seconds_between(log->absent.time_ns, whole->begun_ns));
	return log->absent.other < QR_CREATED_FIRST ||
	       log->absent.time_ns + TOOL_RECENT_NS > whole->begun_ns;
}

static void print_tear(const struct tool_whole *whole, const struct dp_cut_log *log)
{
	if (log->tear.cause == DP_CUT_FLOOR) {
		(void)printf("group %u: TORN: group %u may lack some of its transactions, and "
			     "retention, compaction or deletion allows no cut before entry %" PRIu64
			     "\n",
			     log->group, log->tear.other, log->floor);
	} else if (log->tear.cause == DP_CUT_OLD) {
		(void)printf("group %u: TORN: group %u may lack a transaction from %.0f s before "
			     "the backup\n",
			     log->group, log->tear.other,
			     seconds_between(log->tear.time_ns, whole->begun_ns));
	}
}

/** No cut can match one group of a backup with logs that stay as they are. */
static bool is_torn_alone(const struct tool_whole *whole)
{
	return whole->options->archive == NULL && whole->cut.log_count == 1 &&
	       (whole->logs[0].absent.cause != DP_CUT_NONE ||
		(whole->options->group_given && whole->logs[0].has_parts));
}

enum qr_error tool_whole_judge(const struct tool_whole *whole, struct store_problem *ret_problem)
{
	const struct tool_options *options = whole->options;
	bool has[DP_CUT_ABSENT + 1] = {false};
	const char *refusal = NULL;
	bool is_cut = false;

	for (const struct dp_cut_log *log = whole->logs; log != whole->logs + whole->cut.log_count;
	     log++) {
		if (log->is_witness)
			continue;
		print_tear(whole, log);
		has[log->tear.cause] = true;
		has[DP_CUT_ABSENT] |= print_absent(whole, log);
		is_cut |= log->cut.cause != DP_CUT_NONE;
	}
	if (is_cut && options->archive == NULL)
		(void)printf("committed transactions left out: %" PRIu64 "\n", whole->cut.left_out);
	if (whole->cut.torn_before != 0) {
		(void)printf("transactions that were torn before the backup: %" PRIu64 "\n",
			     whole->cut.torn_before);
	}
	if (options->archive != NULL && (has[DP_CUT_FLOOR] || has[DP_CUT_OLD])) {
		refusal =
			"transactions would be torn: choose another time, allow a cut of more than "
			"5 minutes with --cut=whole, or accept the torn ones with --cut=partial";
	} else if (has[DP_CUT_FLOOR]) {
		refusal = "no cut makes all transactions whole: use backups that end closer "
			  "together, or accept the torn ones with --cut=partial";
	} else if (has[DP_CUT_OLD]) {
		refusal =
			"whole transactions need a cut of more than 5 minutes: add the backup of a "
			"node that was up to date, allow the cut with --cut=whole, or accept the "
			"torn ones with --cut=partial";
	} else if (is_torn_alone(whole)) {
		refusal =
			"this group shares transactions with groups that are not restored, so they "
			"may be torn: restore all groups together, or accept that with --cut=none";
	} else if (has[DP_CUT_ABSENT]) {
		refusal = "transactions have parts in groups that no backup has: name the other "
			  "nodes' backups too, or continue without those groups with --cut=partial";
	} else if (is_cut && whole->has_survivors && options->cut == TOOL_CUT_DEFAULT) {
		refusal = "the cut would discard entries that the survivors may have acknowledged: "
			  "allow that with --cut=whole, or keep them and accept torn transactions "
			  "with --cut=none";
	}
	if (refusal == NULL || options->cut == TOOL_CUT_PARTIAL || options->cut == TOOL_CUT_NONE ||
	    (whole->cut.keeps_all && options->archive != NULL))
		return QR_OK;
	return store_problem_set(ret_problem, QR_CONFLICT, "%s", refusal);
}
