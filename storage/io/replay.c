/*
 * The journals of a directory while no ring writes them. A node writes the records that a crash has
 * left there to their files; a tool only reads them. storage/journal/replay.c decides what counts.
 *
 * A journal counts only while the identity file names it. That identity has a version which earlier
 * releases refuse, so none of them starts without the records. A replay ends by writing an identity
 * without journals, and a crash before that repeats the replay.
 */
#include "storage/io/internal.h"

#include "consensus/base/search.h"
#include "storage/io/witness.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SHARING_FILES_MIN 1000u /* so many files share one flush of the file system */

struct group_loss {
	qr_group group;
	enum store_loss loss;
};

struct store_replay {
	struct store_scan scans[IO_JOURNALS_MAX];
	struct store_replay_item *items; /* by group, then oldest first */
	size_t count;
	size_t room;
	struct group_loss *losses; /* of the groups that have lost something */
	size_t loss_count;
	bool lacks_memory;
};

/* ---- finding the records ---- */

static void add_item(void *context, const struct store_replay_item *item)
{
	struct store_replay *replay = context;

	if (replay->count == replay->room) {
		size_t room = 2 * replay->room + 1024;
		struct store_replay_item *more = reallocarray(replay->items, room, sizeof(*more));

		replay->lacks_memory |= more == NULL;
		if (more == NULL)
			return;
		replay->items = more;
		replay->room = room;
	}
	replay->items[replay->count++] = *item;
}

/** A block that cannot be read holds no batch. That is damage only where a replay needs one. */
static void read_ring(int fd, uint8_t *bytes, size_t size_bytes)
{
	if (pread(fd, bytes, size_bytes, 0) != (ssize_t)size_bytes) {
		for (size_t at = 0; at < size_bytes; at += QR_BLOCK_BYTES) {
			if (pread(fd, bytes + at, QR_BLOCK_BYTES, (off_t)at) != QR_BLOCK_BYTES)
				memset(bytes + at, 0, QR_BLOCK_BYTES);
		}
	}
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* it would slow direct writes down */
}

/** A missing or unreadable file is no error here, but a journal that has lost everything. */
static enum qr_error add_journal(const struct store_directory *directory, unsigned core,
				 struct store_problem *problem)
{
	struct store_scan *scan = &directory->replay->scans[core];
	char name[STORE_NAME_BYTES];
	size_t size_bytes;
	int fd;

	io_journal_name(name, core, "");
	fd = openat(directory->fd, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && errno != ENOENT && errno != EIO)
		return io_told(problem, name, errno);
	*scan = (struct store_scan){.blocks = fd >= 0 ? io_journal_blocks(fd) : 0,
				    .secret = directory->identity.secret,
				    .is_bare = directory->identity.cores == 0,
				    .add = add_item,
				    .context = directory->replay};
	size_bytes = store_journal_mark_offset(scan->blocks, STORE_JOURNAL_MARKS);
	if (scan->blocks != 0) {
		scan->batches = calloc(2, size_bytes);
		directory->replay->lacks_memory |= scan->batches == NULL;
	}
	if (scan->batches != NULL) {
		read_ring(fd, scan->batches + size_bytes, size_bytes);
		scan->file = scan->batches + size_bytes;
	}
	if (fd >= 0)
		(void)close(fd);
	store_replay_scan(scan);
	return QR_OK;
}

static int by_group(const void *left, const void *right)
{
	const struct store_replay_item *a = left;
	const struct store_replay_item *b = right;

	if (a->record.group != b->record.group)
		return a->record.group < b->record.group ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

/** The position of the group's first item, or of a later group's. */
static size_t find_items(const struct store_replay *replay, qr_group group)
{
	return QR_SEARCH(replay->items, (uint32_t)replay->count, record.group, group);
}

static bool is_of_group(const struct store_replay *replay, size_t item, qr_group group)
{
	return item < replay->count && replay->items[item].record.group == group;
}

static void add_loss(struct store_replay *replay, qr_group group, enum store_loss loss)
{
	struct group_loss *more;

	if (loss == STORE_LOSS_NONE)
		return;
	more = reallocarray(replay->losses, replay->loss_count + 1, sizeof(*more));
	replay->lacks_memory |= more == NULL;
	if (more == NULL)
		return;
	replay->losses = more;
	more[replay->loss_count++] = (struct group_loss){group, loss};
}

/** A gap may have held all records of a group. @return 0 or errno. */
static int add_groups_without_items(const struct store_directory *directory, unsigned core)
{
	struct store_replay *replay = directory->replay;
	unsigned cores = directory->identity.cores;
	DIR *stream = store_folder_list(directory->fd);
	const char *file;
	int failed;

	if (stream == NULL)
		return errno;
	for (errno = 0; (file = store_folder_next(stream)) != NULL; errno = 0) {
		size_t none = 0;
		qr_group group;

		if (store_group_parse(file, &group) && (cores == 0 || group % cores == core) &&
		    !is_of_group(replay, find_items(replay, group), group)) {
			add_loss(replay, group,
				 store_replay_select(&replay->scans[core], NULL, &none));
		}
	}
	failed = errno;
	(void)closedir(stream);
	return failed;
}

static void select_items(struct store_replay *replay)
{
	size_t kept = 0;

	for (size_t first = 0, end = 0; first < replay->count; first = end) {
		struct store_replay_item *items = &replay->items[first];
		qr_group group = items->record.group;
		size_t count;

		while (is_of_group(replay, end, group))
			end++;
		count = end - first;
		add_loss(replay, group, store_replay_select(items->scan, items, &count));
		memmove(&replay->items[kept], items, count * sizeof(*items));
		kept += count;
	}
	replay->count = kept;
}

static enum qr_error report_damage(struct store_directory *directory, const char *path,
				   struct store_problem *problem)
{
	const struct store_replay *replay = directory->replay;
	unsigned core = 0;

	while (core < IO_JOURNALS_MAX && !replay->scans[core].is_damaged)
		core++;
	directory->has_damaged_journal = replay->loss_count != 0;
	directory->has_repaired_journal = replay->loss_count == 0 && core < IO_JOURNALS_MAX;
	if (directory->has_repaired_journal) {
		return store_problem_set(
			problem, QR_OK,
			"%s/journal-%u is damaged, but no record is lost: check the disk", path,
			core);
	}
	if (!directory->has_damaged_journal)
		return QR_OK;
	return store_problem_set(
		problem, QR_CORRUPT,
		"%s/journal-%u is damaged or missing: %zu partition%s may have lost records that "
		"only other replicas can restore; check the disk",
		path, core, replay->loss_count, replay->loss_count == 1 ? "" : "s");
}

enum qr_error io_replay_load(struct store_directory *directory, const char *path,
			     struct store_problem *problem)
{
	struct store_replay *replay;
	enum qr_error error = QR_OK;
	int failed = 0;

	if (directory->identity.journals == 0)
		return QR_OK;
	replay = directory->replay = calloc(1, sizeof(*replay));
	if (replay == NULL)
		return io_told(problem, path, ENOMEM);
	for (unsigned core = 0; core < IO_JOURNALS_MAX && error == QR_OK; core++) {
		if ((directory->identity.journals >> core & 1) != 0)
			error = add_journal(directory, core, problem);
	}
	if (error != QR_OK)
		return error;
	if (replay->count != 0)
		qsort(replay->items, replay->count, sizeof(*replay->items), by_group);
	for (unsigned core = 0; core < IO_JOURNALS_MAX && failed == 0; core++) {
		if (replay->scans[core].gap_end != 0)
			failed = add_groups_without_items(directory, core);
	}
	select_items(replay);
	if (failed != 0 || replay->lacks_memory)
		return io_told(problem, path, failed != 0 ? failed : ENOMEM);
	return report_damage(directory, path, problem);
}

enum store_loss store_replay_loss(const struct store_replay *replay, qr_group group)
{
	for (size_t i = 0; replay != NULL && i < replay->loss_count; i++) {
		if (replay->losses[i].group == group)
			return replay->losses[i].loss;
	}
	return STORE_LOSS_NONE;
}

void io_replay_free(struct store_directory *directory)
{
	struct store_replay *replay = directory->replay;

	if (replay == NULL)
		return;
	for (unsigned core = 0; core < IO_JOURNALS_MAX; core++)
		free(replay->scans[core].batches);
	free(replay->losses);
	free(replay->items);
	free(replay);
	directory->replay = NULL;
}

void store_replay_overlay(const struct store_replay *replay, qr_group group,
			  const struct store_op *op)
{
	enum store_record_kind kind =
		op->kind == STORE_OP_READ ? STORE_RECORD_SEGMENT : STORE_RECORD_SLOT;

	if (replay == NULL || op->is_frame)
		return;
	for (size_t i = find_items(replay, group); is_of_group(replay, i, group); i++) {
		const struct store_record *record = &replay->items[i].record;
		uint64_t at_bytes = (uint64_t)record->block * QR_BLOCK_BYTES;

		if (record->kind == kind &&
		    (kind == STORE_RECORD_SLOT || record->segment == op->segment) &&
		    at_bytes >= op->offset_bytes && at_bytes < op->offset_bytes + op->size_bytes)
			store_record_expand(record, op->data + (at_bytes - op->offset_bytes));
	}
}

/* ---- writing them to their files ---- */

static bool is_same_file(const struct store_record *a, const struct store_record *b)
{
	return a->group == b->group && a->kind == b->kind &&
	       (a->kind == STORE_RECORD_SLOT || a->segment == b->segment);
}

/** The order of the records within each file stays. */
static int by_file(const void *left, const void *right)
{
	const struct store_record *a = &((const struct store_replay_item *)left)->record;
	const struct store_record *b = &((const struct store_replay_item *)right)->record;

	if (a->group != b->group || is_same_file(a, b))
		return by_group(left, right);
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return a->segment < b->segment ? -1 : 1;
}

/** A file that is missing was removed by hand; recovery deals with that. */
static enum qr_error write_file(int folder, const struct store_replay_item *items, size_t count,
				bool syncs, struct store_problem *problem)
{
	char group[STORE_NAME_BYTES];
	char file[STORE_NAME_BYTES] = STORE_STATE_NAME;
	char path[2 * STORE_NAME_BYTES];
	uint8_t block[QR_BLOCK_BYTES];
	enum qr_error error = QR_OK;
	bool is_written = true;
	int fd;

	store_group_name(group, items[0].record.group);
	if (items[0].record.kind == STORE_RECORD_SEGMENT)
		store_segment_name(file, items[0].record.segment);
	(void)snprintf(path, sizeof(path), "%s/%s", group, file);
	fd = openat(folder, path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? QR_OK : io_told(problem, path, errno);
	errno = ENOSPC; /* for a short write */
	for (size_t i = 0; i < count && is_written; i++) {
		store_record_expand(&items[i].record, block);
		is_written = pwrite(fd, block, sizeof(block),
				    (off_t)items[i].record.block * QR_BLOCK_BYTES) == sizeof(block);
	}
	if (!is_written || (syncs && fdatasync(fd) != 0)) {
		error = store_problem_set(problem, store_error_of(errno),
					  "%s: %s: the journal has records for this file; free "
					  "some space, or repair the disk, and start again",
					  path, strerrordesc_np(errno));
	}
	if (syncs)
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	(void)close(fd);
	return error;
}

/** Both slots get the note, one after the other. */
static enum qr_error note_loss(int folder, struct group_loss lost, struct store_problem *problem)
{
	uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES];
	char path[IO_PATH_BYTES];
	enum qr_error error = QR_OK;
	uint32_t first;
	int fd;

	io_file_path(path, lost.group, IO_STATE_SEGMENT);
	fd = openat(folder, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? QR_OK : io_told(problem, path, errno);
	for (size_t at = 0; at < sizeof(slots); at += STORE_SLOT_BYTES) {
		if (pread(fd, slots + at, STORE_SLOT_BYTES, (off_t)at) != STORE_SLOT_BYTES)
			store_slot_spoil(slots + at);
	}
	(void)close(fd);
	first = store_replay_note_loss(slots, lost.loss);
	for (uint32_t n = 0; n < STORE_SLOTS && error == QR_OK; n++) {
		struct store_replay_item item = {.record = {.kind = STORE_RECORD_SLOT,
							    .group = lost.group,
							    .block = (first + n) % STORE_SLOTS}};

		item.record.bytes =
			store_record_trim(slots + (size_t)item.record.block * STORE_SLOT_BYTES);
		error = write_file(folder, &item, 1, true, problem);
	}
	return error;
}

enum qr_error store_directory_forget_votes(const struct store_directory *directory, qr_group group,
					   struct store_problem *ret_problem)
{
	struct store_directory lost = *directory;
	struct store_extent segments;
	enum qr_error error;

	lost.lost_data = true; /* a missing replica must not pass for a new one */
	error = store_directory_group(&lost, group, &segments, ret_problem);
	if (error != QR_OK && error != QR_CORRUPT)
		return error;
	return note_loss(directory->fd, (struct group_loss){group, STORE_LOSS_VOTES}, ret_problem);
}

static enum qr_error write_items(const struct store_directory *directory, bool syncs,
				 struct store_problem *problem)
{
	struct store_replay *replay = directory->replay;
	enum qr_error error = QR_OK;

	for (size_t first = 0, end = 0; first < replay->count && error == QR_OK; first = end) {
		while (end < replay->count &&
		       is_same_file(&replay->items[first].record, &replay->items[end].record))
			end++;
		error = write_file(directory->fd, &replay->items[first], end - first, syncs,
				   problem);
	}
	return error;
}

static enum qr_error write_files(const struct store_directory *directory,
				 struct store_problem *problem)
{
	struct store_replay *replay = directory->replay;
	enum qr_error error = QR_OK;
	size_t files = 1;

	if (replay->count != 0)
		qsort(replay->items, replay->count, sizeof(*replay->items), by_file);
	for (size_t i = 1; i < replay->count; i++)
		files += !is_same_file(&replay->items[i - 1].record, &replay->items[i].record);
	/* If the shared flush fails, the second attempt tells which file is to blame. */
	if (files < SHARING_FILES_MIN || write_items(directory, false, problem) != QR_OK ||
	    !store_directory_sync(directory))
		error = write_items(directory, true, problem);
	for (size_t i = 0; i < replay->loss_count && error == QR_OK; i++)
		error = note_loss(directory->fd, replay->losses[i], problem);
	return error;
}

/** An invalid sector could later make a torn batch look damaged, so such a file is not reused. */
static void retire_damaged_files(const struct store_directory *directory)
{
	for (unsigned core = 0; core < IO_JOURNALS_MAX; core++) {
		const struct store_scan *scan = &directory->replay->scans[core];
		char name[STORE_NAME_BYTES];
		char kept[STORE_NAME_BYTES];

		io_journal_name(name, core, "");
		io_journal_name(kept, core, ".damaged");
		if (scan->critical_end != 0) /* it may have sound records that were not replayed */
			(void)renameat(directory->fd, name, directory->fd, kept);
		if (scan->has_invalid_sector)
			(void)unlinkat(directory->fd, name, 0);
	}
}

enum qr_error store_journal_replay(struct store_directory *directory, const char *path,
				   struct store_problem *ret_problem)
{
	struct store_problem identity_problem;
	enum qr_error error;

	directory->has_damaged_journal = directory->has_repaired_journal = false;
	if (directory->identity.journals == 0)
		return QR_OK;
	error = io_replay_load(directory, path, ret_problem);
	if (error == QR_OK || error == QR_CORRUPT)
		error = write_files(directory, ret_problem);
	if (error == QR_OK) {
		directory->identity.journals = 0;
		error = io_write_identity(directory->fd, &directory->identity, &identity_problem);
		if (error == QR_NO_SPACE) {
			error = io_overwrite_identity(directory->fd, &directory->identity,
						      &identity_problem);
		}
		if (error != QR_OK)
			*ret_problem = identity_problem;
	}
	if (error == QR_OK)
		retire_damaged_files(directory);
	io_replay_free(directory);
	return error;
}
