/*
 * What the files of storage/io share. Nobody outside includes this.
 *
 *   directory.c  the node's directory: lock, identity, group folders
 *   bulk.c       many groups that share one flush
 *   fresh.c      one that is made of a backup
 *   starts.c     the node's start counter
 *   copies.c     a small list that is kept twice
 *   roster.c     the list of logs that were made while the node ran
 *   nodes.c      the list of nodes that came, moved or left since
 *   policy.c     the security mode and the revoked tickets
 *   ring.c       creation; operations from submission to completion
 *   threads.c    the execution of those operations without io_uring
 *   journal.c    creating and opening a core's journal
 *   lag.c        how far a running node's files lag behind its journals
 *   replay.c     journals at a start, at a stop, and for tools
 *   attach.c     groups that come and go while a ring is in use
 *   files.c      the bounded cache of open files
 *   segment.c    a new segment, step by step, more of it, and the end of one
 *   written.c    how far the segments of a group are written
 *   reserve.c    space that lets a full disk free more
 *   refused.c    overwrites that wait for space
 *   device.c     what the device can do
 */
#ifndef QR_STORE_IO_INTERNAL_H
#define QR_STORE_IO_INTERNAL_H

#include "storage/format/journal.h"
#include "storage/format/slot.h"
#include "storage/io/io.h"
#include "storage/io/queue.h"
#include "storage/journal/journal.h"

#include <liburing.h>

#define IO_LOCK_NAME "lock"
#define IO_TEMPORARY_SUFFIX ".tmp"
#define IO_FILE_MODE 0640
#define IO_FOLDER_MODE 0750
#define IO_NEW_PREFIX "new-" /* of a group's folder that is not complete */
#define IO_PATH_BYTES (STORE_NAME_BYTES + STORE_NAME_BYTES) /* a group's folder and a name */
#define IO_JOURNALS_MAX 64				    /* one for each core */
#define IO_NONE UINT32_MAX
/* The first snapshot file's place among the segments. */
#define IO_SNAPSHOT_SEGMENT ((uint64_t)1 << 63)
/* The same for the first file of frames. */
#define IO_FRAMES_SEGMENT ((uint64_t)1 << 62)
/* The same for the state file. */
#define IO_STATE_SEGMENT UINT64_MAX

/** errno or a negated result of the ring, as an error of ours. */
enum qr_error store_error_of(int number);

/** The failed system call's errno, told with the name that it was about. */
enum qr_error io_told(struct store_problem *problem, const char *name, int number);

/**
 * The folder and those above it. A power loss later never takes the name of what was acknowledged.
 * @return 0 or errno.
 */
int io_make_path(const char *path);
/** @param how  LOCK_EX or LOCK_SH. */
enum qr_error io_take_lock(struct store_directory *directory, const char *path, int how,
			   struct store_problem *problem);
/** There whole and durable, or not at all. */
enum qr_error io_write_identity(int folder, const struct store_identity *identity,
				struct store_problem *problem);

/** The same in place, within one sector, for a disk that has no room for another file. */
enum qr_error io_overwrite_identity(int folder, const struct store_identity *identity,
				    struct store_problem *problem);

/** A small file, durable, that has not got its name yet: what needs room is done. */
enum qr_error io_write_beside(int folder, const char *name, struct qr_span bytes,
			      struct store_problem *problem);
/** Now it has, in place of the one that had it. */
enum qr_error io_take_beside(int folder, const char *name, struct store_problem *problem);
/** A small file that is there whole, with its name durable, or not at all. */
enum qr_error io_write_file(int folder, const char *name, struct qr_span bytes,
			    struct store_problem *problem);

/** Replace the content of a file in place, durably. A crash may tear it. */
enum qr_error io_overwrite(int folder, const char *name, struct qr_span bytes,
			   struct store_problem *problem);
/** The first call binds the ring to its thread. */
void io_enable(struct store_io *io);

/** Whether a folder of a group is there. */
bool io_has_groups(int folder);
/** Remove a folder and its files, as far as that is possible. */
void io_remove_folder(int parent, const char *name);
/** False if store_directory_sync can never succeed here. */
bool io_has_syncfs(const struct store_directory *directory);
/** written.c: fill in what is known of the files. */
void io_find_written(int folder, struct store_extent *segments);
/** cache.c: what is read of a folder's files from here on comes from the disk. */
enum qr_error io_forget_cached(int folder, const char *name, struct store_problem *problem);
/** journal.c: the name of a core's journal, with a suffix. */
void io_journal_name(char name[STORE_NAME_BYTES], unsigned core, const char *suffix);
/** The blocks of a journal's ring; 0: no journal has the file's size. */
uint32_t io_journal_blocks(int fd);
/** The ring uses this file from now on, unless it has a journal. @param file  may be NULL. */
void io_journal_begin(struct store_io *io, const struct store_journal_file *file);
/** lag.c: call this regularly while the ring has a journal. */
void io_lag_publish(struct store_io *io, qr_ns now_ns);
/**
 * replay.c: read the journals into `directory->replay`, which has to be freed after errors too.
 * After QR_CORRUPT it has the records that are left.
 */
enum qr_error io_replay_load(struct store_directory *directory, const char *path,
			     struct store_problem *problem);
void io_replay_free(struct store_directory *directory);
/** lost.c: what an earlier start has said of the directory. */
void io_find_lost(struct store_directory *directory);
/** It is empty, and may have held something. */
enum qr_error io_doubt(int folder, struct store_problem *problem);

/* What a completion of the ring belongs to; with a number, in its user data. */
enum io_user {
	IO_USER_REQUEST = 1,
	IO_USER_OPEN,
	IO_USER_CLOSE,
	IO_USER_FOLDER,
	IO_USER_PREPARE,
	IO_USER_JOURNAL,
	IO_USER_RESERVE,
};

static inline uint64_t io_user_data(enum io_user user, uint32_t number)
{
	return (uint64_t)user << 32 | number;
}

/** An operation of the engine under way. */
struct io_request {
	struct store_op op;
	char name[IO_PATH_BYTES]; /* of the file to remove, or the folder to sync */
	bool syncs_folder;	  /* its last step, after it has removed or created a name */
	bool written;		  /* PREPARE, FILL: the space is written, asked for or not */
	bool journaled;
	bool has_borrowed;	       /* it has released the reserve */
	uint32_t releases;	       /* of the reserve, when this request began to refill it */
	struct store_reserve *refills; /* that reserve, until the refill ends */
	enum qr_error result;
	uint32_t group; /* position in `groups` */
	uint32_t file;	/* the file slot that it keeps in place; IO_NONE */
	uint32_t next;	/* in the free list, in a list of waiters, or among the finished */
};

/** First in, first out, through io_request.next. */
struct io_list {
	uint32_t head;
	uint32_t tail;
};

struct io_group {
	qr_group group;
	uint32_t files; /* its cached files through io_file.next, the latest used first */
};

enum io_file_state { IO_FILE_EMPTY, IO_FILE_OPENING, IO_FILE_OPEN, IO_FILE_CLOSING };

/** A slot of the ring's file table. */
struct io_file {
	enum io_file_state state;
	uint32_t group;	  /* position in `groups` */
	uint64_t segment; /* or a snapshot file, from IO_SNAPSHOT_SEGMENT on */
	uint32_t pins;	  /* operations that use it */
	uint32_t next;
	bool is_used;  /* since the clock hand last passed */
	bool is_named; /* the folder was synced since the file was opened */
	struct io_list waiters;
	char name[IO_PATH_BYTES];
};

/* The group of a file that has no name any more: it is closed after its last use. */
#define IO_NO_GROUP UINT32_MAX

enum io_prepare_step {
	IO_PREPARE_IDLE,
	IO_PREPARE_TAKE,
	IO_PREPARE_SYNC_TAKEN,
	IO_PREPARE_OPEN,
	IO_PREPARE_ALLOCATE,
	IO_PREPARE_CLEAR,
	IO_PREPARE_RESERVE,
	IO_PREPARE_ZERO,
	IO_PREPARE_SYNC,
	IO_PREPARE_RENAME,
	IO_PREPARE_SYNC_FOLDER,
	IO_PREPARE_CLOSE,
	IO_PREPARE_UNLINK,
};

struct io_prepare {
	enum io_prepare_step step;
	uint32_t request;
	uint32_t file;
	bool is_new;	     /* a file; else more of one that is there */
	bool cannot_clear;   /* the kernel has refused FALLOC_FL_WRITE_ZEROES */
	uint64_t next_bytes; /* of the file: zeros are written from here */
	uint64_t end_bytes;  /* to here */
	uint32_t inflight;
	enum qr_error result;
	char recycled[IO_PATH_BYTES]; /* empty: none */
	char temporary[IO_PATH_BYTES];
	struct io_list waiting; /* PREPAREs and FILLs of other groups */
};

struct io_buffer {
	const uint8_t *start;
	size_t size_bytes;
	uint32_t number; /* as registered */
};

#define IO_JOURNAL_WRITES (STORE_BATCHES_INFLIGHT + 1) /* batches, and a mark */

/** The writes that wait for space. */
struct io_refused {
	struct io_list requests;
	uint32_t journal_writes; /* a bit for each number */
	qr_ns retry_ns;
	bool gives_up; /* the ring is being destroyed, so they fail */
};

struct store_io {
	struct io_queue queue;
	bool ring_exists;
	bool enabled; /* bound to its thread */
	int event_fd; /* written by the kernel when there is something to reap; -1: none */
	struct store_io_features features;

	int directory_fd; /* all paths begin here */
	struct io_group *groups;
	uint32_t
		*places; /* in `groups`: the attached ones by group number, then the vacated ones */
	uint32_t attached_count;
	uint32_t used_count;
	uint32_t group_count;
	struct io_buffer *buffers; /* ascending */
	uint32_t buffer_count;
	uint8_t *zeros;

	/* File table: the node's directory, a folder for each request and writeback, the cache. */
	struct io_file *files; /* of the cache only */
	uint32_t file_count;
	uint32_t hand; /* the next candidate for replacement */

	struct io_request *requests; /* `depth`, and one for each writeback */
	uint32_t depth;
	uint32_t inflight;
	uint32_t free;
	struct io_list finished;
	struct io_prepare prepare;
	struct store_journal *journal; /* NULL: every write goes to its file */
	struct qr_arena journal_arena;
	int journal_fd;
	struct store_op journal_ops[IO_JOURNAL_WRITES]; /* in flight, by number */
	struct io_refused refused;
	qr_ns lag_due_ns; /* 0: lag.c holds no lock */
	struct store_reserve *reserve;
	uint64_t headroom_bytes; /* for compaction */
};

void io_list_push(struct store_io *io, struct io_list *list, uint32_t request);
uint32_t io_list_pop(struct store_io *io, struct io_list *list);

/** A submission entry with its user data, which liburing's `prep` calls keep. May submit others. */
struct io_uring_sqe *io_sqe(struct store_io *io, enum io_user user, uint32_t number);
/** Start a request whose file is in place. */
void io_request_start(struct store_io *io, uint32_t number);
void io_request_finish(struct store_io *io, uint32_t number, enum qr_error result);
/** Start the write in `journal_ops`. */
void io_write_journal(struct store_io *io, uint32_t number);
/** The monotonic time. */
qr_ns io_now(void);
uint32_t io_group_find(const struct store_io *io, qr_group group);

/** The table's number of a cached file. */
static inline int io_file_number(const struct store_io *io, uint32_t file)
{
	return (int)(1 + io->depth + STORE_WRITEBACKS_MAX + file);
}

/** The file of an operation, as in io_file.segment. */
uint64_t io_file_of(const struct store_op *op);
void io_file_path(char path[IO_PATH_BYTES], qr_group group, uint64_t segment);
/** Files of frames and of snapshots are created by their first write. */
static inline bool io_may_create(const struct store_op *op)
{
	return (op->is_frame && op->kind == STORE_OP_WRITE) || op->kind == STORE_OP_WRITE_SNAPSHOT;
}
/** Have the segment of a request opened: the request starts now, or when that is done. */
void io_files_use(struct store_io *io, uint32_t request);
void io_files_opened(struct store_io *io, uint32_t number, int result);
/** A slot in which to open the request's file. There are more slots than requests. */
uint32_t io_files_claim(struct store_io *io, const struct io_request *request);
void io_files_release(struct store_io *io, uint32_t number);

/** The segment's file goes away: it is not found any more, and closed, so that its space is free.
 */
void io_files_forget(struct store_io *io, uint32_t group, uint64_t segment);
void io_files_closed(struct store_io *io, uint32_t number);
/** All files of a group, of which none is in use, are closed. */
void io_files_drop(struct store_io *io, uint32_t group);

/** Sync the folder of a request's group. The result arrives as that of the request's step. */
void io_sync_folder(struct store_io *io, uint32_t number);
void io_drop_begin(struct store_io *io, uint32_t number);
/** A step of a request is done. True if the request goes on, to make a name durable. */
bool io_sync_name(struct store_io *io, uint32_t request, int result);
/** True if one fallocate does all of this FILL, so that it need not wait for other groups. */
bool io_fill_only_allocates(const struct store_io *io, const struct store_op *op);
void io_prepare_begin(struct store_io *io, uint32_t request);
/** A step, or a piece of `expected` bytes of one, is done. */
void io_prepare_advance(struct store_io *io, uint32_t expected, int result);

/** Returns NULL if the node must do without a reserve. */
struct store_reserve *io_reserve_create(int folder);
void io_reserve_destroy(struct store_reserve *reserves);
/** Call before a request is issued. True if the request waits for the reserve, or has failed. */
bool io_reserve_refill(struct store_io *io, uint32_t number);
/** Call when a request ends. True if the request waits for the reserve, to try again. */
bool io_reserve_release(struct store_io *io, uint32_t number, enum qr_error result);
/** Either wait has ended. True if the request is to be issued. */
bool io_reserve_changed(struct store_io *io, uint32_t number, int result);
/** Start to release the main reserve, for no request. No log grows until the loan ends. */
void io_reserve_lend(struct store_io *io);
void io_reserve_end_loan(struct store_io *io);

/** Call with each completion. True if it is a write that now waits for space. */
bool io_refused_keep(struct store_io *io, enum io_user user, uint32_t number, int result);
/** Submit the waiting writes again, if their pause is over. */
void io_refused_retry(struct store_io *io);

/* liburing 2.3 takes the two numbers as off_t, and later versions as unsigned. */
static inline void io_prep_fallocate(struct io_uring_sqe *sqe, int fd, int mode,
				     uint64_t offset_bytes, uint64_t size_bytes)
{
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsign-conversion"
	/* NOLINTNEXTLINE(*-narrowing-conversions): a file's size fits both types */
	io_uring_prep_fallocate(sqe, fd, mode, offset_bytes, size_bytes);
#pragma GCC diagnostic pop
}

#endif
