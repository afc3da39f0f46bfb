/*
 * The bounded cache of open files: segments, frames, snapshots and slots. The ring itself opens
 * them, into its own file table, so that nobody waits. io_uring's table takes no descriptors.
 *
 * A slot with operations in flight is pinned. The clock algorithm replaces the others.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"
#include "storage/format/snapshot.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

_Static_assert(IO_SNAPSHOT_SEGMENT > STORE_SEGMENTS_MAX &&
		       STORE_SNAPSHOTS <= UINT64_MAX - IO_SNAPSHOT_SEGMENT,
	       "a snapshot is never taken for a segment");

/** Take a file out of its group's list. Returns its slot, or IO_NONE if it is not cached. */
static uint32_t unlist(struct store_io *io, uint32_t group, uint64_t segment)
{
	uint32_t *link = &io->groups[group].files;
	uint32_t number;

	while (*link != IO_NONE && io->files[*link].segment != segment)
		link = &io->files[*link].next;
	number = *link;
	if (number != IO_NONE)
		*link = io->files[number].next;
	return number;
}

static void list_first(struct store_io *io, uint32_t number)
{
	struct io_file *file = &io->files[number];

	file->is_used = true;
	file->next = io->groups[file->group].files;
	io->groups[file->group].files = number;
}

uint32_t io_files_claim(struct store_io *io, const struct io_request *request)
{
	struct io_file *file = &io->files[io->hand];

	for (uint32_t passed = 0; file->state != IO_FILE_EMPTY; passed++) {
		QR_ASSERT(passed < 2 * io->file_count);
		if (file->state == IO_FILE_OPEN && file->pins == 0 && !file->is_used) {
			(void)unlist(io, file->group, file->segment);
			break;
		}
		file->is_used = false;
		io->hand = (io->hand + 1) % io->file_count;
		file = &io->files[io->hand];
	}
	*file = (struct io_file){.state = IO_FILE_OPENING,
				 .group = request->group,
				 .segment = io_file_of(&request->op),
				 .waiters = {IO_NONE, IO_NONE}};
	io_file_path(file->name, request->op.group, file->segment);
	list_first(io, io->hand);
	return io->hand;
}

static void close_forgotten(struct store_io *io, uint32_t number)
{
	struct io_file *file = &io->files[number];
	struct io_uring_sqe *sqe;

	if (file->group != IO_NO_GROUP || file->pins > 0 || file->state != IO_FILE_OPEN)
		return;
	file->state = IO_FILE_CLOSING;
	sqe = io_sqe(io, IO_USER_CLOSE, number);
	io_uring_prep_close_direct(sqe, (unsigned)io_file_number(io, number));
}

void io_files_forget(struct store_io *io, uint32_t group, uint64_t segment)
{
	uint32_t number = unlist(io, group, segment);

	if (number == IO_NONE)
		return;
	io->files[number].group = IO_NO_GROUP;
	close_forgotten(io, number);
}

void io_files_closed(struct store_io *io, uint32_t number)
{
	QR_ASSERT(io->files[number].state == IO_FILE_CLOSING);
	io->files[number].state = IO_FILE_EMPTY;
}

void io_files_drop(struct store_io *io, uint32_t group)
{
	for (uint32_t i = io->groups[group].files; i != IO_NONE; i = io->files[i].next) {
		struct io_file *file = &io->files[i];

		QR_ASSERT(file->state == IO_FILE_OPEN && file->pins == 0);
		/* Else it is closed when the slot is used again. */
		io_queue_set_file(&io->queue, (uint32_t)io_file_number(io, i), -1);
		file->state = IO_FILE_EMPTY;
	}
}

void io_file_path(char path[IO_PATH_BYTES], qr_group group, uint64_t segment)
{
	char *name;

	store_group_name(path, group);
	name = path + strlen(path);
	*name++ = '/';
	if (segment == IO_STATE_SEGMENT) {
		memcpy(name, STORE_STATE_NAME, sizeof(STORE_STATE_NAME));
	} else if (segment >= IO_SNAPSHOT_SEGMENT) {
		store_snapshot_name(name, (uint32_t)(segment - IO_SNAPSHOT_SEGMENT));
	} else if (segment >= IO_FRAMES_SEGMENT) {
		store_frames_name(name, segment - IO_FRAMES_SEGMENT);
	} else {
		store_segment_name(name, segment);
	}
}

/** Opening over a slot of the table closes what was in it. */
static void open_file(struct store_io *io, uint32_t number, bool creates)
{
	struct io_file *file = &io->files[number];
	int flags = O_RDWR | (io->features.direct ? O_DIRECT : 0) | (creates ? O_CREAT : 0);
	struct io_uring_sqe *sqe = io_sqe(io, IO_USER_OPEN, number);

	io_uring_prep_openat_direct(sqe, io->directory_fd, file->name, flags,
				    creates ? IO_FILE_MODE : 0,
				    (unsigned)io_file_number(io, number));
}

static bool is_snapshot(enum store_op_kind kind)
{
	return kind == STORE_OP_READ_SNAPSHOT || kind == STORE_OP_WRITE_SNAPSHOT ||
	       kind == STORE_OP_SYNC_SNAPSHOT;
}

uint64_t io_file_of(const struct store_op *op)
{
	if (op->kind == STORE_OP_READ_SLOTS || op->kind == STORE_OP_WRITE_SLOT)
		return IO_STATE_SEGMENT;
	if (op->is_frame)
		return IO_FRAMES_SEGMENT + op->segment;
	return op->segment + (is_snapshot(op->kind) ? IO_SNAPSHOT_SEGMENT : 0);
}

void io_files_use(struct store_io *io, uint32_t request)
{
	const struct store_op *op = &io->requests[request].op;
	uint32_t group = io->requests[request].group;
	uint32_t number = unlist(io, group, io_file_of(op));
	struct io_file *file;

	if (number == IO_NONE) {
		number = io_files_claim(io, &io->requests[request]);
		open_file(io, number, io_may_create(op));
	} else {
		list_first(io, number);
	}
	file = &io->files[number];
	file->pins++;
	io->requests[request].file = number;
	if (file->state == IO_FILE_OPEN) {
		io_request_start(io, request);
	} else {
		io_list_push(io, &file->waiters, request);
	}
}

void io_files_opened(struct store_io *io, uint32_t number, int result)
{
	struct io_file *file = &io->files[number];
	struct io_list waiters = file->waiters;
	uint32_t request;

	QR_ASSERT(file->state == IO_FILE_OPENING);
	file->waiters = (struct io_list){IO_NONE, IO_NONE};
	file->state = IO_FILE_OPEN;
	if (result < 0 &&
	    file->group != IO_NO_GROUP) /* this also closes the slot's previous file */
		io_files_forget(io, file->group, file->segment);
	while ((request = io_list_pop(io, &waiters)) != IO_NONE) {
		if (result < 0) {
			io_request_finish(io, request, store_error_of(-result));
		} else {
			io_request_start(io, request);
		}
	}
}

void io_files_release(struct store_io *io, uint32_t number)
{
	QR_ASSERT(number < io->file_count);
	QR_ASSERT(io->files[number].pins > 0);
	io->files[number].pins--;
	close_forgotten(io, number);
}
