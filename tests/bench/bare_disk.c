/*
 * The disk's own latency in an open loop, for `scripts/bench tail`.
 * Usage: bare_disk DIRECTORY RECORDS_A_SECOND SECONDS RECORD_BYTES
 *
 * Three written files stand for three replicas. Each has one durable write in flight, with all the
 * records that are due. A record's latency lasts from its due time until two files have it.
 */
#include "consensus/base/histogram.h"
#include "consensus/base/prng.h"

#include <liburing.h>

#include <err.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define REPLICAS 3
#define WRITE_MAX_BYTES ((uint64_t)1 << 20)
#define FILE_BYTES (64 * WRITE_MAX_BYTES)

static struct replica {
	int fd;
	uint64_t offset_bytes;
	uint64_t submitted; /* records, as in the next field */
	uint64_t durable;
} replicas[REPLICAS];

static _Alignas(QR_BLOCK_BYTES) uint8_t data[WRITE_MAX_BYTES];
static struct io_uring ring;
static struct qr_histogram latency;

static double now_s(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void prepare(const char *directory)
{
	struct qr_prng prng;

	qr_prng_init(&prng, 1);
	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)qr_prng_next(&prng);
	for (struct replica *replica = replicas; replica < replicas + REPLICAS; replica++) {
		replica->fd = open(directory, O_TMPFILE | O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC,
				   0600);
		for (uint64_t at = 0; at < FILE_BYTES; at += sizeof(data)) {
			if (replica->fd < 0 || write(replica->fd, data, sizeof(data)) < 0)
				err(1, "%s", directory);
		}
	}
	if (io_uring_queue_init(REPLICAS, &ring, 0) != 0)
		errx(1, "this benchmark needs io_uring");
}

static void submit(struct replica *replica, uint64_t due, uint64_t record_bytes)
{
	uint64_t count = qr_earlier(due - replica->submitted, WRITE_MAX_BYTES / record_bytes);
	uint64_t size_bytes = (uint64_t)qr_blocks_for(count * record_bytes) * QR_BLOCK_BYTES;
	struct io_uring_sqe *sqe;

	if (count == 0 || replica->submitted != replica->durable)
		return;
	if (replica->offset_bytes + size_bytes > FILE_BYTES)
		replica->offset_bytes = 0;
	sqe = io_uring_get_sqe(&ring);
	io_uring_prep_write(sqe, replica->fd, data, (unsigned)size_bytes, replica->offset_bytes);
	io_uring_sqe_set_data(sqe, replica);
	replica->offset_bytes += size_bytes;
	replica->submitted += count;
	if (io_uring_submit(&ring) != 1)
		errx(1, "the ring has refused a write");
}

/** Returns the number of records that a quorum has. */
static uint64_t reap(void)
{
	for (struct io_uring_cqe *cqe; io_uring_peek_cqe(&ring, &cqe) == 0;
	     io_uring_cqe_seen(&ring, cqe)) {
		struct replica *replica = io_uring_cqe_get_data(cqe);

		if (cqe->res < 0)
			errx(1, "a write has failed with error %d", -cqe->res);
		replica->durable = replica->submitted;
	}
	return qr_later(qr_earlier(replicas[0].durable, replicas[1].durable),
			qr_earlier(qr_later(replicas[0].durable, replicas[1].durable),
				   replicas[2].durable));
}

static double quantile_us(double share)
{
	return (double)qr_histogram_quantile(&latency, share) / 1e3;
}

int main(int argc, char **argv)
{
	uint64_t record_bytes = argc == 5 ? strtoull(argv[4], NULL, 10) : 0;
	uint64_t done = 0;
	double start_s;
	double rate;
	double total;

	if (record_bytes == 0 || record_bytes > WRITE_MAX_BYTES)
		errx(2, "usage: bare_disk DIRECTORY RECORDS_A_SECOND SECONDS RECORD_BYTES");
	rate = strtod(argv[2], NULL);
	total = rate * strtod(argv[3], NULL);
	prepare(argv[1]);
	start_s = now_s();
	while ((double)done < total) {
		uint64_t durable = reap();
		double elapsed_s = now_s() - start_s;

		for (unsigned r = 0; r < REPLICAS; r++)
			submit(&replicas[r], (uint64_t)(elapsed_s * rate) + 1, record_bytes);
		for (; done < durable; done++) {
			qr_histogram_record(&latency,
					    (qr_ns)((elapsed_s - (double)done / rate) * 1e9));
		}
		(void)sched_yield();
	}
	printf("{\"per_s\": %f, \"p50\": %f, \"p90\": %f, \"p99\": %f, \"p999\": %f}\n",
	       total / (now_s() - start_s), quantile_us(0.5), quantile_us(0.9), quantile_us(0.99),
	       quantile_us(0.999));
	return 0;
}
