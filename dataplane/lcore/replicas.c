/*
 * The replicas that a node hosts, as open files. Their folders are made and opened here, since that
 * may wait; the cores get them with the roster that names them (attach.c), and have let go of them
 * when the runner has settled.
 *
 * What a crash leaves: folders that nobody wants, which the next start removes.
 */
#include "dataplane/lcore/roster.h"

#include "consensus/base/search.h"

#include <stdlib.h>

#define REMOVED_AT_ONCE 64 /* replicas: the main thread answers commands in between */

/** The first one that is not below `group`. */
static uint32_t place_of(const struct dp_host_roster *roster, qr_group group)
{
	return QR_BISECT(i, roster->replica_count, roster->replicas[i]->log.group < group);
}

struct dp_replica *dp_replica_find(const struct dp_host_roster *roster, qr_group group)
{
	uint32_t at = place_of(roster, group);

	return at < roster->replica_count && roster->replicas[at]->log.group == group
		       ? roster->replicas[at]
		       : NULL;
}

static bool add(struct dp_host_roster *roster, struct dp_replica *replica)
{
	uint32_t at = place_of(roster, replica->log.group);
	struct dp_replica **more = reallocarray(roster->replicas, roster->replica_count + 1,
						sizeof(struct dp_replica *));

	if (more == NULL)
		return false;
	roster->replicas = more;
	memmove(&more[at + 1], &more[at],
		(roster->replica_count - at) * sizeof(struct dp_replica *));
	more[at] = replica;
	roster->replica_count++;
	return true;
}

static void take_out(struct dp_host_roster *roster, uint32_t at)
{
	free(roster->replicas[at]);
	roster->replica_count--;
	memmove(&roster->replicas[at], &roster->replicas[at + 1],
		(roster->replica_count - at) * sizeof(struct dp_replica *));
}

static uint32_t count_on_core(const struct dp_host_roster *roster, qr_group group, uint32_t cores)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < roster->replica_count; r++)
		count += roster->replicas[r]->log.group % cores == group % cores;
	return count;
}

static enum qr_error open_files(const struct dp_host *host, struct dp_replica *replica, bool lost,
				struct dp_problem *problem)
{
	struct store_directory directory = host->directory;
	struct store_problem store = {""};
	qr_group group = replica->log.group;
	enum qr_error error;

	directory.lost_data = lost;
	error = store_directory_group(&directory, group, &replica->segments, &store);
	if (error == QR_OK)
		error = store_directory_open_group(&directory, group, &replica->files, &store);
	if (error != QR_OK)
		dp_complain(problem, "node %u: %s", host->node, store.text);
	return error;
}

/** A core gets its journal with the partition that could make it worth using. */
static const struct store_journal_file *find_journal(const struct dp_process *process,
						     struct dp_host *host, qr_group group)
{
	const struct dp_config *config = &process->config;
	struct dp_runner *runner = &host->runners[group % config->cores];
	struct store_journal_file journal = {.blocks = dp_plan_journal_blocks(config),
					     .writers_min = config->journal_partitions,
					     .cores = (uint8_t)config->cores};

	if (runner->journal.fd == 0 && journal.writers_min != 0 &&
	    count_on_core(host->roster, group, config->cores) >= journal.writers_min &&
	    store_journal_open(&host->directory, runner->number, &journal))
		runner->journal = journal;
	return runner->journal.fd != 0 ? &runner->journal : NULL;
}

uint32_t dp_replicas_count_new(const struct dp_host *host, const struct store_roster_log *logs,
			       uint32_t count)
{
	uint32_t more = 0;

	for (uint32_t l = 0; l < count; l++) {
		more += qr_nodes_has(logs[l].hosts, host->node) &&
			dp_replica_find(host->roster, logs[l].group) == NULL;
	}
	return more;
}

enum qr_error dp_replicas_have_memory(const struct dp_process *process, const struct dp_host *host,
				      uint32_t more, struct dp_problem *problem)
{
	uint64_t place_bytes = process->budget.place_bytes;
	uint64_t there = more != 0 ? dp_memory_available() : 0;
	uint64_t promised = 0;

	for (uint32_t h = 0; h < process->host_count; h++)
		promised += process->hosts[h].roster->replica_count * place_bytes;
	if (there == 0 || promised + more * place_bytes <= there + dp_memory_resident())
		return QR_OK;
	return dp_refuse(
		problem, QR_NO_MEMORY,
		"node %u: %u more partitions may need up to %llu MiB of memory, those that are "
		"here %llu MiB, and there are %llu MiB: create fewer, or lower [storage] sessions",
		host->node, more, (unsigned long long)(more * place_bytes >> 20),
		(unsigned long long)(promised >> 20),
		(unsigned long long)((there + dp_memory_resident()) >> 20));
}

uint64_t dp_process_capacity(const struct dp_process *process, qr_node node)
{
	uint64_t available_bytes = dp_memory_available();
	uint64_t count = (available_bytes + dp_memory_resident()) / process->budget.place_bytes;

	for (uint32_t h = 0; h < process->host_count; h++) {
		if (process->hosts[h].node != node)
			count -= qr_earlier(count, process->hosts[h].roster->replica_count);
	}
	return available_bytes != 0 ? count : UINT32_MAX;
}

enum qr_error dp_replica_open(struct dp_process *process, struct dp_host *host,
			      const struct store_roster_log *log, bool lost,
			      struct dp_problem *problem)
{
	uint32_t cores = process->config.cores;
	const struct dp_runner *runner = &host->runners[log->group % cores];
	struct dp_replica *replica;
	enum qr_error error;

	if (count_on_core(host->roster, log->group, cores) == dp_core_place_count(runner->core)) {
		return dp_refuse(
			problem, QR_NO_MEMORY,
			"core %u of node %u has %u partitions, as many as it can: delete "
			"some, or raise the limit of open files (LimitNOFILE) if that is "
			"below %u, or allow more address space (vm.overcommit_memory, ulimit -v)",
			runner->number, host->node, dp_core_place_count(runner->core),
			2 * DP_PLACES_MAX + 256);
	}
	replica = calloc(1, sizeof(*replica));
	if (replica == NULL)
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	replica->log = *log;
	error = open_files(host, replica, lost, problem);
	if (error == QR_OK && !add(host->roster, replica)) {
		store_group_files_close(&replica->files);
		error = dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	}
	if (error != QR_OK) {
		free(replica);
		return error;
	}
	replica->files.journal = find_journal(process, host, log->group);
	return QR_OK;
}

void dp_replica_undo(struct dp_host_roster *roster, qr_group group)
{
	uint32_t at = place_of(roster, group);

	store_group_files_close(&roster->replicas[at]->files);
	take_out(roster, at);
}

void dp_replica_close(struct dp_host *host, struct dp_replica *replica)
{
	replica->closing = true;
	replica->without = host->roster->version + 1;
}

/** @return whether it is gone. */
static bool remove_closed(struct dp_process *process, struct dp_host *host,
			  struct dp_replica *replica)
{
	const struct dp_runner *runner = &host->runners[replica->log.group % process->config.cores];

	/* L5: acquire. Pairs with L4 in attach.c. */
	if (__atomic_load_n(&runner->settled, __ATOMIC_ACQUIRE) < replica->without)
		return false;
	if (!replica->closed)
		store_group_files_close(&replica->files);
	replica->closed = true;
	return !store_directory_discard_some(&host->directory, replica->log.group);
}

bool dp_replicas_tend(struct dp_process *process, struct dp_host *host)
{
	struct dp_host_roster *roster = host->roster;
	uint32_t removed = 0;
	bool left = false;

	for (uint32_t r = 0; r < roster->replica_count; r++) {
		if (!roster->replicas[r]->closing)
			continue;
		if (removed < REMOVED_AT_ONCE &&
		    remove_closed(process, host, roster->replicas[r])) {
			take_out(roster, r--);
			removed++;
		} else {
			left = true;
		}
	}
	return left;
}

/* A command is saved before it shows. Between two saves replicas only go, once they are closed. */
uint64_t dp_process_logs_version(struct dp_process *process, qr_node node)
{
	const struct dp_host *host = dp_process_host(process, node);

	return host == NULL ? 0 : host->roster->saved.serial << 32 | host->roster->replica_count;
}

void dp_replicas_fini(struct dp_host_roster *roster)
{
	for (uint32_t r = 0; r < roster->replica_count; r++) {
		if (!roster->replicas[r]->closed)
			store_group_files_close(&roster->replicas[r]->files);
		free(roster->replicas[r]);
	}
	free(roster->replicas);
}
