/*
 * libraft for `scripts/bench peers`: a replica with the library's own disk and network code.
 *
 *   libraft serve DIR BYTES ID ADDRESS ADDRESS ADDRESS BATCHES RECORDS RECORDS_PER_ENTRY SECONDS
 *   libraft count DIR BYTES
 *
 * Replica 1 leads and runs the closed loop of load.go inside itself. It prints the same lines and
 * exits; the others run until they are ended. `count` loads what a replica has left on its disk,
 * compares each record, and prints how many there are.
 */
#include <err.h>
#include <inttypes.h>
#include <limits.h>
#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MUST(call) must(call, #call)
#define SEGMENT_BYTES (64u << 20)
#define PATIENCE_MS 10000

struct batch {
	struct raft_apply request;
	uint64_t sent_ns;
};

static struct raft raft;
static struct raft_io io;
static struct raft_uv_transport transport, plain_transport;
static raft_uv_connect_cb on_connected;
static struct batch *ring;
static struct raft_buffer *entries;
static uint8_t *pattern; /* a record: its number, and bytes that do not compress */
static size_t size_bytes, batches, batch_records, entry_records;
static uint64_t sent, acked; /* records */
static uint64_t began_ns, length_ns;

static void must(int code, const char *what)
{
	if (code != 0)
		errx(1, "%s: %s: %s", what, raft_strerror(code), io.errmsg);
}

static void *allocate(size_t bytes)
{
	void *memory = raft_malloc(bytes);

	if (memory == NULL)
		errx(1, "out of memory");
	return memory;
}

/** The library leaves Nagle's algorithm on, which stalls batches for 40 ms at a time. */
static void connected(struct raft_uv_connect *request, uv_stream_t *stream, int status)
{
	if (status == 0)
		(void)uv_tcp_nodelay((uv_tcp_t *)stream, 1);
	on_connected(request, stream, status);
}

static int connect_to(struct raft_uv_transport *self, struct raft_uv_connect *request, raft_id id,
		      const char *address, raft_uv_connect_cb then)
{
	on_connected = then; /* always the same function */
	return plain_transport.connect(self, request, id, address, connected);
}

static const uint8_t *record(uint64_t number)
{
	return memcpy(pattern, &number, sizeof(number));
}

static struct batch *batch_of(uint64_t number)
{
	return &ring[number / batch_records % batches];
}

/** The acknowledgement. The callback of raft_apply() would tell of a batch's first entry only. */
static int apply(struct raft_fsm *fsm, const struct raft_buffer *entry, void **ret_result)
{
	(void)fsm;
	*ret_result = NULL;
	acked += entry->len / size_bytes;
	if (raft.id == 1 && acked % batch_records == 0) {
		printf("%" PRIu64 " %" PRIu64 "\n", batch_of(acked - 1)->sent_ns - began_ns,
		       uv_hrtime() - began_ns);
	}
	return 0;
}

static void send_batch(void)
{
	struct batch *batch = batch_of(sent);
	unsigned count = (unsigned)(batch_records / entry_records);

	for (unsigned i = 0; i < count; i++) {
		entries[i].len = entry_records * size_bytes;
		entries[i].base = allocate(entries[i].len);
		for (size_t at = 0; at < entries[i].len; at += size_bytes)
			memcpy((uint8_t *)entries[i].base + at, record(sent++), size_bytes);
	}
	batch->sent_ns = uv_hrtime();
	MUST(raft_apply(&raft, &batch->request, entries, count, NULL));
}

/** Before the loop waits: replace what was acknowledged. */
static void drive(uv_prepare_t *handle)
{
	if (raft_state(&raft) != RAFT_LEADER) {
		if (began_ns != 0)
			errx(1, "replica 1 no longer leads");
		return;
	}
	if (began_ns == 0) {
		raft_set_election_timeout(&raft, PATIENCE_MS);
		began_ns = uv_hrtime();
	}
	while (uv_hrtime() - began_ns < length_ns && sent - acked < batches * batch_records)
		send_batch();
	if (acked == sent)
		uv_stop(handle->loop);
}

static int serve(uv_loop_t *loop, char **words)
{
	static struct raft_fsm fsm = {.version = 1, .apply = apply};
	static uv_prepare_t driver;
	struct raft_configuration voters;
	raft_id id = strtoul(words[0], NULL, 10);

	batches = strtoul(words[4], NULL, 10);
	batch_records = strtoul(words[5], NULL, 10);
	entry_records = strtoul(words[6], NULL, 10);
	length_ns = (uint64_t)(strtod(words[7], NULL) * 1e9);
	ring = allocate(batches * sizeof(*ring));
	entries = allocate(batch_records * sizeof(*entries));

	MUST(raft_init(&raft, &io, &fsm, id, words[id]));
	raft_configuration_init(&voters);
	for (raft_id voter = 1; voter <= 3; voter++)
		MUST(raft_configuration_add(&voters, voter, words[voter], RAFT_VOTER));
	MUST(raft_bootstrap(&raft, &voters));
	raft_set_snapshot_threshold(&raft, UINT_MAX);
	raft_set_election_timeout(&raft, id == 1 ? 50 : PATIENCE_MS);
	MUST(raft_start(&raft));
	if (id == 1) {
		(void)uv_prepare_init(loop, &driver);
		(void)uv_prepare_start(&driver, drive);
	}
	(void)uv_run(loop, UV_RUN_DEFAULT);
	return fflush(stdout) != 0;
}

static int count(void)
{
	struct raft_snapshot *snapshot;
	struct raft_entry *log;
	raft_term term;
	raft_id vote;
	raft_index first;
	size_t length;
	uint64_t found = 0;

	MUST(io.init(&io, 1, "127.0.0.1:1")); /* nothing listens before io.start() */
	MUST(io.load(&io, &term, &vote, &snapshot, &first, &log, &length));
	for (size_t i = 0; i < length; i++) {
		const uint8_t *bytes = log[i].buf.base;

		for (size_t at = 0; log[i].type == RAFT_COMMAND && at < log[i].buf.len;
		     at += size_bytes) {
			if (memcmp(bytes + at, record(found), size_bytes) != 0)
				errx(1, "record %" PRIu64 " is missing, changed or twice", found);
			found++;
		}
	}
	return printf("%" PRIu64 "\n", found) < 0;
}

int main(int argc, char **argv)
{
	uv_loop_t *loop = uv_default_loop();

	if (argc != 4 && argc != 12)
		errx(2, "scripts/bench-peers runs this program");
	(void)signal(SIGPIPE, SIG_IGN);
	size_bytes = strtoul(argv[3], NULL, 10);
	pattern = allocate(size_bytes);
	for (size_t i = 0; i < size_bytes; i++)
		pattern[i] = (uint8_t)random(); /* no seed: the same in every process */
	MUST(raft_uv_tcp_init(&transport, loop));
	plain_transport = transport;
	transport.connect = connect_to;
	MUST(raft_uv_init(&io, loop, argv[2], &transport));
	raft_uv_set_segment_size(&io, SEGMENT_BYTES);
	raft_uv_set_connect_retry_delay(&io, 10);
	return strcmp(argv[1], "serve") == 0 ? serve(loop, argv + 4) : count();
}
