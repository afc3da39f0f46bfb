/*
 * Making a segment: created under a temporary name, or from the file of one that is not needed any
 * more, given its length and space for its beginning, synced, renamed, its folder synced.
 * Each step is an operation of the ring that starts when the one before is done; a crash before the
 * rename leaves a *.tmp that the next start removes, so a file that has its name has its length.
 * More of it is filled in the same way later, as the log needs it.
 *
 * Space is best when it is written: later writes are overwrites, without a journal commit each
 * (27,000 a second instead of 450 on the ext4 that was measured). A device that can zero blocks
 * without writing them does that (space.h). Else zeros are written if the engine asks for them, in
 * small pieces, one at a time for all groups of the core; or the space is only allocated.
 *
 * A reused file keeps its space, and loses its content unless the operation says `keeps`.
 * Where a file system cannot zero a range, or cannot allocate without writing, the whole file is
 * written.
 *
 * One that goes is gone for good before the next one can go, and before it is anything else: the
 * folder is synced. Else a crash may bring an earlier one back and not a later one, and the hole
 * between them looks like a loss; or one file with two names, the old one and the new.
 *
 * When a step fails the temporary file is closed and removed first, so that its space is free again
 * by the time "no space" is told.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"
#include "storage/io/space.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#define ZERO_PIECE_BYTES (128u << 10)

static struct io_uring_sqe *step_sqe(struct store_io *io, enum io_prepare_step step)
{
	io->prepare.step = step;
	io->prepare.inflight++;
	return io_sqe(io, IO_USER_PREPARE, 0);
}

static void on_file(struct store_io *io, struct io_uring_sqe *sqe)
{
	sqe->fd = io_file_number(io, io->prepare.file);
	sqe->flags |= IOSQE_FIXED_FILE;
}

static void start_take(struct store_io *io)
{
	struct io_prepare *prepare = &io->prepare;
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_TAKE);

	io_uring_prep_renameat(sqe, io->directory_fd, prepare->recycled, io->directory_fd,
			       prepare->temporary, 0);
}

static void start_open(struct store_io *io)
{
	struct io_prepare *prepare = &io->prepare;
	int flags = O_RDWR | O_CREAT | (io->features.direct ? O_DIRECT : 0) |
		    (prepare->recycled[0] == 0 ? O_TRUNC : 0);
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_OPEN);

	io_uring_prep_openat_direct(sqe, io->directory_fd, prepare->temporary, flags, IO_FILE_MODE,
				    (unsigned)io_file_number(io, prepare->file));
}

/** The last block gives a new file its length, and takes nothing else. */
static void start_allocate(struct store_io *io)
{
	const struct io_prepare *prepare = &io->prepare;
	const struct store_op *op = &io->requests[prepare->request].op;
	uint64_t from_bytes = op->whole ? op->offset_bytes : op->file_bytes - QR_BLOCK_BYTES;
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_ALLOCATE);

	if (prepare->recycled[0] != 0) {
		io_prep_fallocate(sqe, 0, op->keeps ? 0 : FALLOC_FL_ZERO_RANGE, 0, op->file_bytes);
	} else {
		io_prep_fallocate(sqe, 0, 0, from_bytes, op->file_bytes - from_bytes);
	}
	on_file(io, sqe);
}

/** @param step  IO_PREPARE_CLEAR or IO_PREPARE_RESERVE. */
static void start_space(struct store_io *io, enum io_prepare_step step)
{
	const struct store_op *op = &io->requests[io->prepare.request].op;
	struct io_uring_sqe *sqe = step_sqe(io, step);

	io_prep_fallocate(sqe, 0, step == IO_PREPARE_CLEAR ? FALLOC_FL_WRITE_ZEROES : 0,
			  op->offset_bytes, op->size_bytes);
	on_file(io, sqe);
}

static void start_piece(struct store_io *io)
{
	struct io_prepare *prepare = &io->prepare;
	uint64_t left = prepare->end_bytes - prepare->next_bytes;
	unsigned piece = left < ZERO_PIECE_BYTES ? (unsigned)left : ZERO_PIECE_BYTES;
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_ZERO);

	io_uring_prep_write(sqe, 0, io->zeros, piece, prepare->next_bytes);
	on_file(io, sqe);
	io_uring_sqe_set_data64(sqe, io_user_data(IO_USER_PREPARE, piece));
	prepare->next_bytes += piece;
}

static void start_sync(struct store_io *io)
{
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_SYNC);

	io_uring_prep_fsync(sqe, 0, 0);
	on_file(io, sqe);
}

static void start_rename(struct store_io *io)
{
	struct io_prepare *prepare = &io->prepare;
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_RENAME);

	io_uring_prep_renameat(sqe, io->directory_fd, prepare->temporary, io->directory_fd,
			       io->files[prepare->file].name, 0);
}

static void start_sync_folder(struct store_io *io, enum io_prepare_step step)
{
	io->prepare.step = step;
	io->prepare.inflight++;
	io_sync_folder(io, io->prepare.request);
}

static void start_close(struct store_io *io)
{
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_CLOSE);

	io_uring_prep_close_direct(sqe, (unsigned)io_file_number(io, io->prepare.file));
}

static void start_unlink(struct store_io *io)
{
	struct io_uring_sqe *sqe = step_sqe(io, IO_PREPARE_UNLINK);

	io_uring_prep_unlinkat(sqe, io->directory_fd, io->prepare.temporary, 0);
}

/** The next piece of zeros, if one is left. */
static void write_on(struct store_io *io)
{
	if (io->prepare.next_bytes < io->prepare.end_bytes) {
		start_piece(io);
	} else {
		start_sync(io);
	}
}

/** For the range that the operation names, in the best way that is left. */
static void make_space(struct store_io *io)
{
	const struct io_prepare *prepare = &io->prepare;
	const struct store_op *op = &io->requests[prepare->request].op;

	QR_ASSERT(!op->keeps || !op->zeros);
	if (!op->keeps && !prepare->cannot_clear) {
		start_space(io, IO_PREPARE_CLEAR);
	} else if (op->zeros) {
		start_piece(io);
	} else if (op->whole || prepare->recycled[0] != 0) { /* it has its space */
		start_sync(io);
	} else {
		start_space(io, IO_PREPARE_RESERVE);
	}
}

/** A new file becomes an ordinary cached one, or its slot an empty one. */
static void finish(struct store_io *io)
{
	struct io_prepare *prepare = &io->prepare;
	uint32_t next;

	if (prepare->is_new)
		io_files_opened(io, prepare->file, prepare->result == QR_OK ? 0 : -ENOENT);
	prepare->step = IO_PREPARE_IDLE;
	io_request_finish(io, prepare->request, prepare->result);
	next = io_list_pop(io, &prepare->waiting);
	if (next != IO_NONE)
		io_prepare_begin(io, next);
}

static void begin_file(struct store_io *io, const struct store_op *op)
{
	struct io_prepare *prepare = &io->prepare;
	struct io_file *file = &io->files[prepare->file];

	file->pins = 1;
	(void)snprintf(prepare->temporary, sizeof(prepare->temporary), "%.*s" IO_TEMPORARY_SUFFIX,
		       (int)strcspn(file->name, "."), file->name);
	io->requests[prepare->request].file = prepare->file;
	if (op->recycled == STORE_NONE_RECYCLED) {
		start_open(io);
		return;
	}
	io_files_forget(io, file->group, op->recycled);
	io_file_path(prepare->recycled, op->group, op->recycled);
	start_take(io);
}

/*
 * It needs no sync either: a durable write to that space makes the allocation durable too. If the
 * journal takes that write, a replay may have to allocate the space again.
 */
bool io_fill_only_allocates(const struct store_io *io, const struct store_op *op)
{
	return io->prepare.cannot_clear && !op->zeros && !op->whole;
}

void io_prepare_begin(struct store_io *io, uint32_t request)
{
	struct io_prepare *prepare = &io->prepare;
	const struct store_op *op = &io->requests[request].op;

	QR_ASSERT(op->size_bytes > 0 && op->offset_bytes + op->size_bytes <= op->file_bytes);
	if (prepare->step != IO_PREPARE_IDLE) {
		io_list_push(io, &prepare->waiting, request);
		return;
	}
	prepare->is_new = op->kind == STORE_OP_PREPARE;
	prepare->request = request;
	prepare->next_bytes = op->offset_bytes;
	prepare->end_bytes = op->offset_bytes + op->size_bytes;
	prepare->inflight = 0;
	prepare->result = QR_OK;
	prepare->recycled[0] = 0;
	prepare->file = io->requests[request].file;
	if (prepare->is_new) {
		io_files_forget(io, io->requests[request].group, op->segment);
		prepare->file = io_files_claim(io, &io->requests[request]);
		begin_file(io, op);
	} else if (op->whole) {
		start_allocate(io);
	} else {
		make_space(io);
	}
}

void io_drop_begin(struct store_io *io, uint32_t number)
{
	struct io_request *request = &io->requests[number];
	uint32_t group = request->group;
	struct io_uring_sqe *sqe;

	io_files_forget(io, group, io_file_of(&request->op));
	io_file_path(request->name, request->op.group, io_file_of(&request->op));
	sqe = io_sqe(io, IO_USER_REQUEST, number);
	io_uring_prep_unlinkat(sqe, io->directory_fd, request->name, 0);
}

bool io_sync_name(struct store_io *io, uint32_t number, int result)
{
	struct io_request *request = &io->requests[number];
	const struct store_op *op = &request->op;

	if (io_may_create(op) || (op->is_frame && op->kind == STORE_OP_SYNC)) {
		struct io_file *file = &io->files[request->file];

		file->is_named = file->is_named || (request->syncs_folder && result == 0);
		if (file->is_named || result != (int)op->size_bytes)
			return false;
	} else if (op->kind != STORE_OP_DROP || request->syncs_folder || result < 0) {
		return false;
	}
	request->syncs_folder = true;
	io_sync_folder(io, number);
	return true;
}

/** After a failure: what has to be undone. */
static void back_out(struct store_io *io, enum io_prepare_step step)
{
	if (!io->prepare.is_new) { /* more of it has space than is known: no harm */
		finish(io);
		return;
	}
	switch (step) {
	case IO_PREPARE_ALLOCATE:
	case IO_PREPARE_CLEAR:
	case IO_PREPARE_RESERVE:
	case IO_PREPARE_ZERO:
	case IO_PREPARE_SYNC:
	case IO_PREPARE_RENAME:
		start_close(io);
		break;
	case IO_PREPARE_CLOSE:
		start_unlink(io);
		break;
	case IO_PREPARE_TAKE:
	case IO_PREPARE_SYNC_TAKEN:
	case IO_PREPARE_OPEN:
	case IO_PREPARE_SYNC_FOLDER: /* it has its name: whether for good nobody knows */
	case IO_PREPARE_UNLINK:
	case IO_PREPARE_IDLE:
	default:
		finish(io);
		break;
	}
}

static void go_on(struct store_io *io, enum io_prepare_step step)
{
	switch (step) {
	case IO_PREPARE_TAKE:
		start_sync_folder(io, IO_PREPARE_SYNC_TAKEN);
		break;
	case IO_PREPARE_SYNC_TAKEN:
		start_open(io);
		break;
	case IO_PREPARE_OPEN:
		start_allocate(io);
		break;
	case IO_PREPARE_ALLOCATE:
		make_space(io);
		break;
	case IO_PREPARE_CLEAR:
		io->requests[io->prepare.request].written = true;
		start_sync(io);
		break;
	case IO_PREPARE_RESERVE:
		start_sync(io);
		break;
	case IO_PREPARE_ZERO:
		write_on(io);
		break;
	case IO_PREPARE_SYNC:
		if (io->prepare.is_new) {
			start_rename(io);
		} else {
			finish(io);
		}
		break;
	case IO_PREPARE_RENAME:
		start_sync_folder(io, IO_PREPARE_SYNC_FOLDER);
		break;
	case IO_PREPARE_SYNC_FOLDER:
		finish(io);
		break;
	case IO_PREPARE_CLOSE:
	case IO_PREPARE_UNLINK:
	case IO_PREPARE_IDLE:
	default:
		QR_ASSERT(false); /* only on the way back */
	}
}

/** Space was refused. @return whether another way to it has been started. */
static bool fall_back(struct store_io *io, int result)
{
	struct io_prepare *prepare = &io->prepare;
	struct io_request *request = &io->requests[prepare->request];
	enum io_prepare_step step = prepare->step;

	if (step != IO_PREPARE_ALLOCATE && step != IO_PREPARE_CLEAR && step != IO_PREPARE_RESERVE)
		return false;
	if (step == IO_PREPARE_CLEAR && result == -EOPNOTSUPP) {
		prepare->cannot_clear = true;
		make_space(io);
		return true;
	}
	/* XFS refuses on a full disk even what the file has already: only a write tells. */
	if (result != -EOPNOTSUPP && (result != -ENOSPC || prepare->is_new))
		return false;
	if (prepare->is_new) /* it needs its length, and nothing else may be in it */
		prepare->end_bytes = request->op.file_bytes;
	request->written = true;
	start_piece(io);
	return true;
}

static bool is_failure(const struct store_io *io, int result, uint32_t expected)
{
	if (io->prepare.step == IO_PREPARE_TAKE && result == -ENOENT) /* then a new one is made */
		return false;
	return result < 0 || (uint32_t)result < expected;
}

void io_prepare_advance(struct store_io *io, uint32_t expected, int result)
{
	struct io_prepare *prepare = &io->prepare;
	enum io_prepare_step step = prepare->step;
	bool undoing = step == IO_PREPARE_CLOSE || step == IO_PREPARE_UNLINK;

	QR_ASSERT(prepare->inflight > 0);
	prepare->inflight--;
	if (fall_back(io, result))
		return;
	if (!undoing && is_failure(io, result, expected) && prepare->result == QR_OK)
		prepare->result = result < 0 ? store_error_of(-result) : QR_NO_SPACE; /* short */
	if (prepare->result == QR_OK) {
		go_on(io, step);
	} else if (prepare->inflight == 0) {
		back_out(io, step);
	}
}
