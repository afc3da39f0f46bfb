/*
 * Driving the engine's recovery over files that are only read. It asks for slots and strides, which
 * are served by pread, strides by a thread (reads.c), so that they come while the caller is busy
 * with those before; its first wish to write (zeros over a torn tail, a sync, a slot) says that all
 * entries have been given.
 */
#include "control/recovery/replica/replica.h"

#include "consensus/base/search.h"
#include "control/recovery/tool.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define WINDOW_STRIDES 4
#define MEMORY_ALIGN_BYTES ((size_t)2 << 20)
#define OPS_MAX 8

/* ---- directories ---- */

static int by_number(const void *left, const void *right)
{
	qr_group a = *(const qr_group *)left;
	qr_group b = *(const qr_group *)right;

	return (a > b) - (a < b);
}

void tool_directory_list(struct tool_directory *directory)
{
	DIR *stream = store_folder_list(directory->directory.fd);
	qr_group group;

	directory->group_count = 0;
	for (const char *file; (file = store_folder_next(stream)) != NULL;) {
		if (directory->group_count < TOOL_GROUPS_MAX && store_group_parse(file, &group))
			directory->groups[directory->group_count++] = group;
	}
	if (stream != NULL)
		(void)closedir(stream);
	qsort(directory->groups, directory->group_count, sizeof(qr_group), by_number);
}

enum qr_error tool_directory_open(const char *path, bool running,
				  struct tool_directory *ret_directory,
				  struct store_problem *ret_problem)
{
	enum qr_error error;

	memset(ret_directory, 0, sizeof(*ret_directory));
	ret_directory->path = path;
	error = store_directory_inspect(path, running, &ret_directory->directory,
					&ret_directory->identity, ret_problem);
	if (error != QR_OK)
		return error;
	if (ret_directory->directory.has_damaged_journal)
		tool_complain("%s", ret_problem->text);
	store_witness_inspect(&ret_directory->directory, path, secure_getenv("QUORATE_NAMES_FILE"),
			      &ret_directory->witness);
	if (ret_directory->witness.is_behind) {
		tool_complain("%s is an OLDER COPY of node %u's directory, and may lack "
			      "acknowledged records: use the right disk if you have it",
			      path, ret_directory->identity.node);
	}
	tool_directory_list(ret_directory);
	return QR_OK;
}

void tool_directory_close(struct tool_directory *directory)
{
	store_directory_close(&directory->directory);
}

bool tool_directory_has(const struct tool_directory *directory, qr_group group)
{
	return bsearch(&group, directory->groups, directory->group_count, sizeof(group),
		       by_number) != NULL;
}

static uint32_t count_groups_below(const struct tool_directory *directory, uint64_t least)
{
	return QR_BISECT(g, directory->group_count, directory->groups[g] < least);
}

bool tool_directories_next_group(const struct tool_directory *directories, uint32_t count,
				 uint64_t least, qr_group *ret_group)
{
	bool is_found = false;

	for (const struct tool_directory *one = directories; one != directories + count; one++) {
		uint32_t at = count_groups_below(one, least);

		if (at < one->group_count && (!is_found || one->groups[at] < *ret_group)) {
			*ret_group = one->groups[at];
			is_found = true;
		}
	}
	return is_found;
}

/* ---- serving reads ---- */

static enum qr_error read_slots(const struct tool_replica *replica, const struct store_op *op)
{
	int fd = openat(replica->folder, STORE_STATE_NAME, O_RDONLY | O_CLOEXEC);
	enum qr_error error;

	if (fd < 0)
		return errno == ENOENT ? QR_CORRUPT : QR_IO;
	error = tool_read_at(fd, op);
	(void)close(fd);
	store_replay_overlay(replica->replay, replica->group, op);
	return error == QR_NOT_FOUND ? QR_CORRUPT : error;
}

static void serve_op(struct tool_replica *replica, const struct store_op *op)
{
	struct store_completion completion = {.kind = op->kind, .group = op->group, .tag = op->tag};

	if (op->kind == STORE_OP_READ) {
		tool_reads_submit(replica->reads, op);
	} else if (op->kind == STORE_OP_READ_SLOTS) {
		completion.result = read_slots(replica, op);
		store_log_complete(replica->log, &completion, 0);
	} else { /* never carried out */
		replica->ended = true;
		replica->torn_blocks = store_log_torn_blocks(replica->log);
	}
}

/** Begin with what the log asks for, and take what is done. @param waits  for one at least. */
static void serve(struct tool_replica *replica, bool waits)
{
	struct store_op ops[OPS_MAX];
	struct store_completion completion;
	unsigned count = store_log_poll(replica->log, ops, OPS_MAX);

	for (unsigned i = 0; i < count; i++)
		serve_op(replica, &ops[i]);
	waits = waits && count == 0;
	while (tool_reads_reap(replica->reads, waits, &completion)) {
		store_log_complete(replica->log, &completion, 0);
		waits = false;
	}
}

/* ---- replicas ---- */

static bool has_segment(int folder, uint64_t segment)
{
	char name[STORE_NAME_BYTES];
	struct stat status;

	store_segment_name(name, segment);
	return fstatat(folder, name, &status, 0) == 0;
}

/** Segments without a hole, around the one where the log begins. */
static struct store_extent find_segments(int folder, uint64_t start)
{
	struct store_extent found = {.first = start};

	while (found.first > 0 && has_segment(folder, found.first - 1))
		found.first--;
	while (has_segment(folder, found.first + found.count))
		found.count++;
	return found;
}

static enum qr_error create_log(struct tool_replica *replica,
				const struct tool_directory *directory)
{
	const struct store_slot *slot = &replica->slot;
	const struct store_log_parameters parameters = {
		.cluster = directory->identity.cluster,
		.node = directory->identity.node,
		.group = slot->group,
		.geometry = slot->geometry,
		.configuration = slot->configuration,
		.window_blocks = WINDOW_STRIDES * slot->geometry.stride_blocks,
		.write_depth = 1,
		.write_max_blocks = 1,
		.checkpoints_max = 2,
		.lazy = slot->lazy,
	};
	struct qr_arena arena;
	size_t size_bytes;
	uint8_t *memory;

	qr_arena_init(&arena, NULL, 0);
	(void)store_log_create(&arena, &parameters);
	size_bytes = (arena.used_bytes + MEMORY_ALIGN_BYTES - 1) / MEMORY_ALIGN_BYTES *
		     MEMORY_ALIGN_BYTES;
	/* Not aligned_alloc: glibc seldom reuses such blocks, so each log would add to the heap. */
	memory = mmap(NULL, size_bytes + MEMORY_ALIGN_BYTES, PROT_READ | PROT_WRITE,
		      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (memory == MAP_FAILED)
		return QR_NO_MEMORY;
	replica->memory = memory;
	replica->memory_bytes = size_bytes + MEMORY_ALIGN_BYTES;
	memory += -(uintptr_t)memory % MEMORY_ALIGN_BYTES;
	(void)madvise(memory, size_bytes, MADV_HUGEPAGE); /* else reads are of 4 KiB pages */
	qr_arena_init(&arena, memory, size_bytes);
	replica->log = store_log_create(&arena, &parameters);
	replica->reads = tool_reads_create(replica->folder, replica->replay);
	return replica->reads != NULL ? QR_OK : QR_NO_MEMORY;
}

enum qr_error tool_replica_slot(const struct tool_replica *replica, struct store_slot *ret_slot)
{
	static uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES];
	enum qr_error error = QR_OK;
	unsigned unread = 0;

	for (unsigned number = 0; number < STORE_SLOTS; number++) {
		const struct store_op op = {
			.kind = STORE_OP_READ_SLOTS,
			.offset_bytes = (uint64_t)number * STORE_SLOT_BYTES,
			.data = slots + (size_t)number * STORE_SLOT_BYTES,
			.size_bytes = STORE_SLOT_BYTES,
		};
		enum qr_error result = read_slots(replica, &op);

		if (result == QR_OK)
			continue;
		store_slot_spoil(op.data);
		error = result;
		unread++;
	}
	if (replica->is_behind)
		(void)store_replay_note_loss(slots, STORE_LOSS_VOTES);
	return unread == STORE_SLOTS ? error : store_slot_choose(slots, ret_slot);
}

static enum qr_error look(struct tool_replica *replica, qr_group group)
{
	enum qr_error error = tool_replica_slot(replica, &replica->slot);

	replica->segments = find_segments(replica->folder, replica->slot.start.segment);
	if (error == QR_NOT_FOUND && replica->segments.count > 0)
		return QR_CORRUPT;
	if (error == QR_OK && replica->slot.group != group)
		return QR_FOREIGN;
	replica->commit = replica->slot.settled.index;
	return error;
}

/** What is wrong with a log that could not be looked at. */
static void explain(const struct tool_replica *replica, const char *path, const char *name,
		    enum qr_error error, struct store_problem *problem)
{
	if (error == QR_CORRUPT && replica->segments.count == 0) {
		(void)snprintf(problem->text, sizeof(problem->text),
			       "%s/%s: this node has lost the log: the others fill it; if there "
			       "are none, start the node, and follow 'quorate status'",
			       path, name);
		return;
	}
	(void)snprintf(problem->text, sizeof(problem->text), "%s/%s/" STORE_STATE_NAME ": %s", path,
		       name, qr_error_text(error));
}

enum qr_error tool_replica_look(const struct tool_directory *directory, qr_group group,
				struct tool_replica *ret_replica, struct store_problem *ret_problem)
{
	char name[STORE_NAME_BYTES];
	enum qr_error error;

	*ret_replica = (struct tool_replica){
		.folder = -1, .group = group, .replay = directory->directory.replay};
	ret_replica->is_behind = store_witness_is_behind(&directory->witness, group);
	store_group_name(name, group);
	ret_replica->folder =
		openat(directory->directory.fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ret_replica->folder < 0) {
		return store_problem_set(ret_problem, QR_IO, "%s/%s: %s", directory->path, name,
					 strerrordesc_np(errno));
	}
	error = look(ret_replica, group);
	if (error != QR_OK) {
		explain(ret_replica, directory->path, name, error, ret_problem);
		tool_replica_close(ret_replica);
	}
	return error;
}

enum qr_error tool_replica_begin(const struct tool_directory *directory,
				 struct tool_replica *replica, const struct store_prefix *before)
{
	struct store_extent segments = replica->segments;
	enum qr_error error = create_log(replica, directory);

	if (error != QR_OK)
		return error;
	if (replica->slot.reset) /* those that are there are of another log */
		segments.count = 0;
	segments.frames_end = segments.first + segments.count; /* a running node may add frames */
	/* All of it is looked at, whatever a snapshot says. */
	store_recover_begin(replica->log, segments, NULL);
	if (before->index > 0)
		store_recover_behind(replica->log, before);
	return QR_OK;
}

enum qr_error tool_replica_open(const struct tool_directory *directory, qr_group group,
				struct tool_replica *ret_replica, struct store_problem *ret_problem)
{
	enum qr_error error = tool_replica_look(directory, group, ret_replica, ret_problem);
	const struct store_prefix nothing = {0};

	if (error != QR_OK)
		return error;
	error = tool_replica_begin(directory, ret_replica, &nothing);
	if (error != QR_OK) {
		(void)snprintf(ret_problem->text, sizeof(ret_problem->text), "%s: %s",
			       directory->path, qr_error_text(error));
		tool_replica_close(ret_replica);
	}
	return error;
}

void tool_replica_close(struct tool_replica *replica)
{
	tool_reads_destroy(replica->reads); /* it writes into the memory */
	replica->reads = NULL;
	if (replica->folder >= 0)
		(void)close(replica->folder);
	if (replica->memory != NULL)
		(void)munmap(replica->memory, replica->memory_bytes);
	replica->memory = NULL;
	replica->log = NULL;
	replica->folder = -1;
}

enum qr_error tool_replica_next(struct tool_replica *replica, struct store_entry *ret_entry,
				struct qr_span *ret_bytes)
{
	struct store_recovered_entry recovered;
	enum qr_error error;

	serve(replica, false); /* what lies ahead is read meanwhile */
	while ((error = store_recover_next(replica->log, &recovered)) == QR_AGAIN &&
	       !replica->ended)
		serve(replica, true);
	if (error == QR_AGAIN)
		return QR_NOT_FOUND;
	if (error != QR_OK)
		return error;
	*ret_entry = recovered.entry;
	ret_bytes->data = recovered.payload.data - STORE_ENTRY_HEADER_BYTES;
	ret_bytes->size_bytes = (size_t)recovered.entry.blocks * QR_BLOCK_BYTES;
	if (replica->entries++ == 0) {
		replica->before = (struct store_prefix){
			.index = recovered.entry.index - 1,
			.block = recovered.entry.block,
			.offset = recovered.entry.first_offset,
		};
	}
	replica->last = store_prefix_with(&recovered.entry, store_entry_digest(ret_bytes->data));
	if (replica->commit < recovered.entry.commit)
		replica->commit = recovered.entry.commit;
	return QR_OK;
}
