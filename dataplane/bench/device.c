/*
 * The device probe. It owns three pre-written files without a name and, while it measures, their
 * rings. A crash at any line leaves nothing: the files have no name once they are open.
 *
 * Both figures are taken as a server could take them at best, so that they are a hard yardstick:
 * waiting is a poll of the completion ring with sched_yield between (10 to 20 % faster than waiting
 * in the kernel; a loop that never yields keeps the disk's interrupt from its core). Latency uses a
 * ring per file, each submitted at once: in one submission the block layer would hold all three
 * back until the last is prepared (about 125 against 150 us). Throughput uses one ring for all
 * writers, which merges their submissions (about 1.4 against 1.28 GiB/s).
 */
#include "dataplane/bench/device.h"

#include "dataplane/host/clock.h"
#include "storage/io/io.h"
#include "storage/io/queue.h"
#include "storage/io/uring.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILES 3
#define QUORUM 2
#define FILE_BYTES (64u << 20)
#define FILL_BYTES (1u << 20)
#define SMALL_BYTES 4096u
#define LARGE_BYTES (256u << 10)
#define LARGE_DEPTH 4
#define SMALL_ITERATIONS_MAX 10000
#define SMALL_NS 500000000ull
#define LARGE_NS 1000000000ull
#define MIB 1048576.0

struct probe {
	struct io_queue rings[FILES];
	unsigned ring_count;
	bool has_threads; /* instead of io_uring; each file has its own, as each node does */
	int files[FILES];
	uint64_t at[FILES];
	uint8_t *data;
	qr_ns time_max; /* for each figure */
	struct dp_problem *problem;
};

static enum qr_error refuse(struct probe *probe, const char *what, int code)
{
	enum qr_error error = QR_IO;
	const char *mend = "choose another directory with --dir";

	if (code == ENOSPC || code == EDQUOT) {
		error = QR_NO_SPACE;
		mend = "free 200 MiB, or choose another directory with --dir";
	} else if (code == EINVAL) {
		error = QR_NO_DIRECT_IO;
		mend = "the file system must support O_DIRECT: choose another directory with --dir";
	} else if (code == ENOENT || code == ENOTDIR) {
		error = QR_NOT_FOUND;
		mend = "create it, or choose another one with --dir";
	}
	return dp_refuse(probe->problem, error, "device probe: %.256s: %s: %s", what,
			 strerrordesc_np(code), mend);
}

/** Pre-write: a merely allocated file would measure its extents' conversion instead. */
static enum qr_error fill(struct probe *probe, int file)
{
	for (uint64_t at = 0; at < FILE_BYTES; at += FILL_BYTES) {
		ssize_t done = pwrite(file, probe->data, FILL_BYTES, (off_t)at);

		if (done < 0)
			return refuse(probe, "writing the test file", errno);
		if (done != FILL_BYTES)
			return refuse(probe, "writing the test file", ENOSPC);
	}
	if (fsync(file) != 0)
		return refuse(probe, "writing the test file", errno);
	return QR_OK;
}

static enum qr_error open_file(struct probe *probe, const char *directory, int *ret_file)
{
	char path[4096];
	int file;

	if (snprintf(path, sizeof(path), "%s/quorate-bench-device.XXXXXX", directory) >=
	    (int)sizeof(path))
		return refuse(probe, directory, ENAMETOOLONG);
	file = mkostemp(path, O_DIRECT | O_DSYNC | O_CLOEXEC);
	if (file < 0)
		return refuse(probe, directory, errno);
	*ret_file = file;
	if (unlink(path) != 0)
		return refuse(probe, path, errno);
	return fill(probe, file);
}

static void close_rings(struct probe *probe)
{
	while (probe->ring_count > 0)
		io_queue_fini(&probe->rings[--probe->ring_count]);
}

static enum qr_error open_rings(struct probe *probe, unsigned count)
{
	while (probe->ring_count < count) {
		struct io_queue *queue = &probe->rings[probe->ring_count];
		int code =
			probe->has_threads
				? io_threads_create(FILES * LARGE_DEPTH, 0, NULL, &queue->threads)
				: io_uring_queue_init(FILES * LARGE_DEPTH, &queue->ring, 0);

		if (code < 0)
			return refuse(probe, "creating a ring", -code);
		probe->ring_count++;
	}
	return QR_OK;
}

static void queue_write(struct probe *probe, unsigned file, uint32_t bytes)
{
	struct io_uring_sqe *sqe =
		io_queue_sqe(&probe->rings[file % probe->ring_count], IO_LANE_LOG);

	/* The ring has room for everything that is ever in flight. */
	io_uring_prep_write(sqe, probe->files[file], probe->data, bytes, probe->at[file]);
	io_uring_sqe_set_data64(sqe, file);
	probe->at[file] = (probe->at[file] + bytes) % FILE_BYTES;
}

/** Take one completion of any ring if there is one. */
static enum qr_error reap(struct probe *probe, uint32_t bytes, bool *ret_done, unsigned *ret_file)
{
	struct io_uring_cqe *cqe;

	*ret_done = false;
	for (unsigned i = 0; i < probe->ring_count; i++) {
		int result;

		if (io_queue_peek(&probe->rings[i], &cqe, 1) == 0)
			continue;
		result = cqe->res;
		*ret_file = (unsigned)cqe->user_data;
		*ret_done = true;
		io_queue_advance(&probe->rings[i], 1);
		if (result < 0)
			return refuse(probe, "writing", -result);
		if ((uint32_t)result != bytes)
			return refuse(probe, "writing", EIO);
		return QR_OK;
	}
	(void)sched_yield();
	return QR_OK;
}

/** Three writes at once: the time until a quorum of them is durable. Waits for all of them. */
static enum qr_error one_quorum(struct probe *probe, qr_ns *ret_took)
{
	qr_ns start = dp_time_now();

	for (unsigned i = 0; i < FILES; i++) {
		int code;

		queue_write(probe, i, SMALL_BYTES);
		code = io_queue_submit(&probe->rings[i]);
		if (code < 0)
			return refuse(probe, "submitting", -code);
	}
	for (unsigned done = 0; done < FILES;) {
		unsigned file;
		bool one;
		enum qr_error error = reap(probe, SMALL_BYTES, &one, &file);

		if (error != QR_OK)
			return error;
		if (!one)
			continue;
		if (++done == QUORUM)
			*ret_took = dp_time_now() - start;
	}
	return QR_OK;
}

static int compare_ns(const void *left, const void *right)
{
	qr_ns a = *(const qr_ns *)left;
	qr_ns b = *(const qr_ns *)right;

	return a < b ? -1 : a > b;
}

static enum qr_error measure_latency(struct probe *probe, struct dp_bench_device *device)
{
	qr_ns *took = calloc(SMALL_ITERATIONS_MAX, sizeof(*took));
	qr_ns until = dp_time_now() + (probe->time_max < SMALL_NS ? probe->time_max : SMALL_NS);
	enum qr_error error = QR_OK;
	size_t count = 0;
	size_t median;
	size_t tail;

	if (took == NULL)
		return refuse(probe, "memory", ENOMEM);
	while (error == QR_OK && count < SMALL_ITERATIONS_MAX && dp_time_now() < until)
		error = one_quorum(probe, &took[count++]);
	if (error == QR_OK) {
		qsort(took, count, sizeof(*took), compare_ns);
		median = count / 2;
		tail = count * 99 / 100;
		device->quorum_write_4k_us_p50 = (double)took[median] / 1e3;
		device->quorum_write_4k_us_p99 = (double)took[tail] / 1e3;
	}
	free(took);
	return error;
}

static enum qr_error drain(struct probe *probe, unsigned inflight)
{
	while (inflight > 0) {
		unsigned file;
		bool one;
		enum qr_error error = reap(probe, LARGE_BYTES, &one, &file);

		if (error != QR_OK)
			return error;
		inflight -= one;
	}
	return QR_OK;
}

static int submit_all(struct probe *probe)
{
	int code = 0;

	for (unsigned i = 0; i < probe->ring_count && code >= 0; i++)
		code = io_queue_submit(&probe->rings[i]);
	return code;
}

static enum qr_error measure_throughput(struct probe *probe, struct dp_bench_device *device)
{
	qr_ns took = probe->time_max < LARGE_NS ? probe->time_max : LARGE_NS;
	qr_ns start = dp_time_now();
	uint64_t written = 0;

	for (unsigned i = 0; i < FILES * LARGE_DEPTH; i++)
		queue_write(probe, i % FILES, LARGE_BYTES);
	while (dp_time_now() - start < took) {
		unsigned file;
		bool one;
		enum qr_error error;
		int code = submit_all(probe);

		if (code < 0)
			return refuse(probe, "submitting", -code);
		error = reap(probe, LARGE_BYTES, &one, &file);
		if (error != QR_OK)
			return error;
		if (!one)
			continue;
		written += LARGE_BYTES;
		queue_write(probe, file, LARGE_BYTES);
	}
	device->write_256k_qd4_mib_per_s =
		(double)written / FILES / MIB / ((double)(dp_time_now() - start) / 1e9);
	if (submit_all(probe) < 0)
		return refuse(probe, "submitting", EIO);
	return drain(probe, FILES * LARGE_DEPTH);
}

static enum qr_error measure(struct probe *probe, const char *directory,
			     struct dp_bench_device *device)
{
	enum qr_error error = QR_OK;

	for (unsigned i = 0; i < FILES && error == QR_OK; i++)
		error = open_file(probe, directory, &probe->files[i]);
	if (error == QR_OK)
		error = open_rings(probe, FILES);
	if (error == QR_OK)
		error = measure_latency(probe, device);
	close_rings(probe);
	if (error == QR_OK)
		error = open_rings(probe, probe->has_threads ? FILES : 1);
	if (error == QR_OK)
		error = measure_throughput(probe, device);
	close_rings(probe);
	return error;
}

enum qr_error dp_bench_device_measure(const char *directory, double seconds_max,
				      struct dp_bench_device *ret_device,
				      struct dp_problem *ret_problem)
{
	struct probe probe = {
		.files = {-1, -1, -1},
		.time_max = (qr_ns)(seconds_max * 1e9),
		.has_threads = store_uring_refusal() != 0,
		.problem = ret_problem,
	};
	struct dp_bench_device device = {0};
	struct store_device about;
	enum qr_error error;

	if (probe.has_threads) { /* On a terminal, this replaces the line of progress. */
		(void)fprintf(stderr, "%squorate-bench: " STORE_THREADS_NOTICE "\n",
			      isatty(STDERR_FILENO) ? "\r" : "");
	}
	probe.data = aligned_alloc(SMALL_BYTES, FILL_BYTES);
	if (probe.data == NULL)
		return refuse(&probe, "memory", ENOMEM);
	/* Bytes that no layer below can shorten. */
	for (size_t i = 0; i < FILL_BYTES; i++)
		probe.data[i] = (uint8_t)(i * 2654435761u >> 13);

	error = measure(&probe, directory, &device);
	for (unsigned i = 0; i < FILES; i++) {
		if (probe.files[i] >= 0)
			(void)close(probe.files[i]);
	}
	free(probe.data);
	if (error != QR_OK)
		return error;

	store_device_probe(directory, &about);
	device.volatile_cache = about.volatile_cache;
	device.fua = about.fua;
	device.space = store_space_probe(directory);
	*ret_device = device;
	return QR_OK;
}
