/*
 * A replica that is behind its witness has forgotten votes and acknowledgements. It keeps its log,
 * but counts in no quorum until the others have filled it (consensus/raft/recall.c).
 *
 * The mark advances at each start, at a clean stop, and every ADVANCE_NS while the node writes. A
 * thread of its own does that, because the main thread must answer while a disk hangs.
 *
 * The losses are durable before the mark passes the witness, so a crash repeats the comparison.
 */
#include "dataplane/lcore/witness.h"

#include "dataplane/lcore/roster.h"
#include "storage/io/history.h"
#include "storage/io/witness.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#define ADVANCE_NS (2 * QR_SECOND)
/* A row without votes proves nothing, so the first interval looks for votes this often. */
#define FIRST_LOOKS 20u

struct dp_host_witness {
	struct store_witness file;
	int error; /* the errno of the latest write */
	bool is_running;
	pthread_t thread;
	sem_t stop;
};

static void advance(struct dp_host *host)
{
	struct dp_host_witness *witness = host->witness;
	struct qr_history history = witness->file.own.history;
	struct store_problem ignored;
	int error;

	/* Only an open history changes. The published one belongs to the main thread. */
	if (qr_history_is_open(&history) &&
	    store_history_read(host->directory.fd, &history, &ignored) == QR_OK)
		witness->file.own.history = history;
	error = store_witness_advance(&witness->file, &host->directory);
	if (error != 0 && error != witness->error) {
		dp_warn("node %u cannot write its witness (%s), so a later start may not notice "
			"an older copy of %s",
			host->node, strerrordesc_np(error), host->config->data);
	}
	witness->error = error;
}

/** Returns true if the witness did not know that this replica has a vote. */
static bool note_vote(struct dp_host *host, const struct wire_status_group *status)
{
	return status->term != 0 && status->role != WIRE_ROLE_NON_VOTER &&
	       store_witness_add(&host->witness->file, status->group);
}

static void *keep_current(void *context)
{
	struct dp_host *host = context;
	uint64_t marked_writes = 0;
	uint32_t looks = 0;

	for (struct timespec until = dp_time_deadline(ADVANCE_NS / FIRST_LOOKS);
	     sem_clockwait(&host->witness->stop, CLOCK_MONOTONIC, &until) != 0;
	     until = dp_time_deadline(looks < FIRST_LOOKS ? ADVANCE_NS / FIRST_LOOKS
							  : ADVANCE_NS)) {
		bool has_new_vote = false;
		uint64_t writes = 0;

		for (uint8_t c = 0; c < host->process->config.cores; c++) {
			const struct dp_runner *runner = &host->runners[c];
			struct dp_group_view view;

			writes += dp_load(&runner->disk.device_writes.count);
			for (uint32_t g = 0; g < dp_views_count(&runner->views); g++) {
				has_new_vote |= dp_views_read(&runner->views, g, &view) &&
						note_vote(host, &view.status);
			}
		}
		looks += looks < FIRST_LOOKS;
		if (has_new_vote || (looks == FIRST_LOOKS && writes != marked_writes)) {
			advance(host);
			marked_writes = writes;
		}
	}
	return NULL;
}

static enum qr_error forget_votes(struct dp_host *host, struct dp_problem *problem)
{
	const struct dp_host_roster *roster = host->roster;

	dp_warn("node %u runs on an older copy of its directory, and votes again once the others "
		"have filled it. If %s is the wrong disk, stop this node now, mount the right one "
		"and start again. If a log keeps waiting, 'quorate status' names the next step",
		host->node, host->config->data);
	for (uint32_t k = 0; k < roster->known_count; k++) {
		const struct store_roster_log *log = &roster->known[k];
		enum qr_error error;

		if (!qr_nodes_has(log->hosts, host->node) ||
		    !store_witness_is_behind(&host->witness->file, log->group))
			continue;
		error = store_directory_forget_votes(&host->directory, log->group, &host->cause);
		if (error != QR_OK)
			return dp_host_explain(host, error, problem);
	}
	/* The logs that came to this node after the copy are not new to it either. */
	return dp_host_lose_made(host, problem);
}

enum qr_error dp_host_consult_witness(struct dp_host *host, struct dp_problem *problem)
{
	const struct dp_config *config = &host->process->config;
	struct store_witness *file;
	enum qr_error error;
	int fd;

	if (!host->process->keeps_witness)
		return dp_host_begin(host, 0, problem);
	fd = store_witness_create(&host->directory, host->config->data,
				  config->source_is_file ? config->source : "", &host->cause);
	if (fd < 0) {
		dp_warn("node %u has no witness, so a later start may not notice an older copy of "
			"%s. Let the node write %s",
			host->node, host->config->data, host->cause.text);
		return dp_host_begin(host, 0, problem);
	}
	host->witness = calloc(1, sizeof(*host->witness));
	if (host->witness == NULL) {
		(void)close(fd);
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	}
	file = &host->witness->file;
	store_witness_load(fd, &host->directory, &host->published->history, file);
	error = file->is_behind ? forget_votes(host, problem) : QR_OK;
	if (error == QR_OK)
		error = dp_host_begin(host, file->incarnation, problem);
	if (error == QR_OK)
		advance(host);
	return error;
}

enum qr_error dp_host_start_witness(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_witness *witness = host->witness;

	if (witness == NULL)
		return QR_OK;
	(void)sem_init(&witness->stop, 0, 0);
	if (pthread_create(&witness->thread, NULL, keep_current, host) != 0)
		return dp_refuse(problem, QR_BUSY, "cannot start the thread of the witness");
	witness->is_running = true;
	return QR_OK;
}

void dp_host_close_witness(struct dp_host *host)
{
	if (host->witness != NULL && host->witness->is_running) {
		(void)sem_post(&host->witness->stop);
		(void)pthread_join(host->witness->thread, NULL);
		/* The views lag, so ask the cores. */
		for (uint8_t c = 0; c < host->process->config.cores; c++) {
			const struct dp_core *core = host->runners[c].core;
			struct wire_status_group status;

			for (uint32_t g = 0; g < dp_core_places_taken(core); g++) {
				if (dp_core_describe_group(core, g, &status) == QR_OK)
					(void)note_vote(host, &status);
			}
		}
		advance(host);
	}
	if (host->witness != NULL)
		(void)close(host->witness->file.fd);
	free(host->witness);
}
