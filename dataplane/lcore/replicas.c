/*
 * The replicas that a node hosts. Their folders are created and examined here, since that
 * may wait; the cores get them with the roster that names them (disk.c), and have let go of them
 * when the runner has settled.
 *
 * What a crash leaves: folders that nobody wants, which the next start removes.
 */
#include "dataplane/lcore/roster.h"

#include "consensus/base/search.h"

#include <stdlib.h>

#define REMOVED_AT_ONCE 64 /* replicas: the main thread answers commands in between */
#define SHARING_MIN 24u	   /* replicas that share a flush */
/* Writing this many bytes takes about as long as one replica's flushes. */
#define FLUSHES_BYTES ((uint64_t)4 << 20)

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
	roster->core_counts[replica->log.group % roster->config->cores]++;
	return true;
}

static void take_out(struct dp_host_roster *roster, uint32_t at)
{
	roster->core_counts[roster->replicas[at]->log.group % roster->config->cores]--;
	roster->closing_count -= roster->replicas[at]->closing;
	free(roster->replicas[at]);
	roster->replica_count--;
	memmove(&roster->replicas[at], &roster->replicas[at + 1],
		(roster->replica_count - at) * sizeof(struct dp_replica *));
}

/* A flush of the file system also waits for what other programs have written. */
bool dp_replicas_share_flush(uint32_t count)
{
	return count >= SHARING_MIN && dp_memory_dirty() <= count * FLUSHES_BYTES;
}

/** True if the node founds this log, and cannot have had a replica of it before. */
static bool is_founded_here(const struct dp_host *host, const struct store_roster_log *log)
{
	const struct dp_host_roster *roster = host->roster;
	struct dp_problem problem;

	return qr_nodes_has(log->hosts & log->founders, host->node) && !log->left &&
	       !dp_roster_is_inherited(host, log) && log->group >= roster->saved.lost_below &&
	       host->published->doubt == DP_DOUBT_NONE &&
	       dp_roster_known(roster, log->group) == NULL &&
	       dp_roster_check_log(roster->config, roster, log, &problem) == QR_OK &&
	       dp_roster_check_known(roster, log, &problem) == QR_OK;
}

bool dp_replicas_create(const struct dp_host *host, const struct store_roster_log *logs,
			uint32_t count)
{
	const struct dp_config *config = host->roster->config;
	struct store_slot *slots = calloc(count + 1, sizeof(*slots));
	uint32_t founded = 0;
	bool is_synced;

	for (uint32_t l = 0; l < count && slots != NULL; l++) {
		if (!is_founded_here(host, &logs[l]))
			continue;
		slots[founded++] = (struct store_slot){
			.cluster = host->directory.identity.cluster,
			.node = host->node,
			.group = logs[l].group,
			.serial = 1,
			.lazy = logs[l].settings.durability == WIRE_DURABLE_MEMORY,
			.geometry = {.segment_blocks = qr_blocks_for(config->segment_bytes),
				     .stride_blocks = qr_blocks_for(config->stride_bytes)},
			.configuration = {.voters = logs[l].founders},
		};
	}
	is_synced = dp_replicas_share_flush(founded) &&
		    store_directory_create_groups(&host->directory, slots, founded);
	free(slots);
	return is_synced;
}

static enum qr_error open_files(struct dp_host *host, struct dp_replica *replica, bool lost,
				struct dp_problem *problem)
{
	struct store_directory directory = host->directory;
	qr_group group = replica->log.group;
	enum qr_error error;

	directory.lost_data = lost || dp_roster_is_inherited(host, &replica->log);
	error = store_directory_group(&directory, group, &replica->segments, &host->cause);
	return dp_host_explain(host, error, problem);
}

/** A core gets its journal with its first partition. */
static const struct store_journal_file *find_journal(struct dp_host *host, qr_group group)
{
	const struct dp_config *config = &host->process->config;
	struct dp_runner *runner = &host->runners[group % config->cores];
	struct store_journal_file journal = {
		.blocks = dp_plan_journal_blocks(config),
		.writers_min = config->journal_partitions,
		.needs_writers = config->erase_expired, /* nothing erases the journal */
		.routine_ns =
			(qr_ns)(config->election_timeout_ms - config->heartbeat_ms) * QR_MS / 2,
		.cores = (uint8_t)config->cores};

	if (runner->disk.journal.fd == 0 && journal.writers_min != 0 &&
	    store_journal_open(&host->directory, runner->number, &journal))
		runner->disk.journal = journal;
	return runner->disk.journal.fd != 0 ? &runner->disk.journal : NULL;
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

/**
 * The memory that is left for new partitions. Buffers and existing partitions count with what they
 * use now, or will ordinarily use if that is more. On a small machine, the buffers get only half.
 */
static uint64_t room_bytes(const struct dp_process *process)
{
	uint64_t available_bytes = dp_memory_available();
	uint64_t total_bytes = available_bytes + dp_memory_resident();
	uint64_t promised_bytes = qr_earlier(process->budget.shared_bytes, total_bytes / 2);

	if (available_bytes == 0) /* the kernel does not tell */
		return QR_PARTITIONS_MAX * dp_partition_bytes();
	for (uint32_t h = 0; h < process->host_count; h++)
		promised_bytes += process->hosts[h].roster->replica_count * dp_partition_bytes();
	return qr_earlier(available_bytes, total_bytes - qr_earlier(promised_bytes, total_bytes));
}

enum qr_error dp_host_has_room(const struct dp_host *host, uint32_t more,
			       struct dp_problem *ret_problem)
{
	uint64_t left_bytes = more != 0 ? room_bytes(host->process) : 0;

	if (more * dp_partition_bytes() <= left_bytes)
		return QR_OK;
	return dp_refuse(
		ret_problem, QR_NO_MEMORY,
		"node %u: %u more partitions may need up to %llu MiB of memory, and %llu MiB are "
		"left: create fewer, delete some, or add memory",
		host->node, more, (unsigned long long)(more * dp_partition_bytes() >> 20) + 1,
		(unsigned long long)(left_bytes >> 20));
}

uint64_t dp_host_capacity(const struct dp_host *host)
{
	return host->roster->replica_count + room_bytes(host->process) / dp_partition_bytes();
}

enum qr_error dp_replica_open(struct dp_host *host, const struct store_roster_log *log, bool lost,
			      struct dp_problem *problem)
{
	uint32_t cores = host->process->config.cores;
	const struct dp_runner *runner = &host->runners[log->group % cores];
	struct dp_replica *replica;
	enum qr_error error;

	if (host->roster->core_counts[runner->number] == dp_core_place_count(runner->core)) {
		return dp_refuse(
			problem, QR_NO_MEMORY,
			"core %u of node %u has %u partitions, as many as it can: delete "
			"some, or allow more address space (vm.overcommit_memory, ulimit -v)",
			runner->number, host->node, dp_core_place_count(runner->core));
	}
	replica = calloc(1, sizeof(*replica));
	if (replica == NULL)
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	replica->log = *log;
	error = open_files(host, replica, lost, problem);
	if (error == QR_OK && !add(host->roster, replica))
		error = dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	if (error != QR_OK) {
		free(replica);
		return error;
	}
	replica->journal = find_journal(host, log->group);
	return QR_OK;
}

void dp_replica_undo(struct dp_host_roster *roster, qr_group group)
{
	take_out(roster, place_of(roster, group));
}

void dp_replica_close(struct dp_host *host, struct dp_replica *replica)
{
	replica->closing = true;
	host->roster->closing_count++;
	replica->without = host->roster->version + 1;
}

/** @return whether it is gone. */
static bool remove_closed(struct dp_host *host, struct dp_replica *replica)
{
	const struct dp_runner *runner =
		&host->runners[replica->log.group % host->process->config.cores];

	/* L5: acquire. Pairs with L4 in disk.c. */
	if (__atomic_load_n(&runner->disk.settled, __ATOMIC_ACQUIRE) < replica->without)
		return false;
	return !store_directory_discard_some(&host->directory, replica->log.group);
}

bool dp_replicas_tend(struct dp_host *host)
{
	struct dp_host_roster *roster = host->roster;
	uint32_t removed = 0;

	for (uint32_t r = 0;
	     r < roster->replica_count && roster->closing_count != 0 && removed < REMOVED_AT_ONCE;
	     r++) {
		if (roster->replicas[r]->closing && remove_closed(host, roster->replicas[r])) {
			take_out(roster, r--);
			removed++;
		}
	}
	return roster->closing_count != 0;
}

/* A command is saved before it shows. Between two saves replicas only go, once they are closed. */
uint64_t dp_host_logs_version(const struct dp_host *host)
{
	return host->roster->saved.serial << 32 | host->roster->replica_count;
}

void dp_replicas_fini(struct dp_host_roster *roster)
{
	for (uint32_t r = 0; r < roster->replica_count; r++)
		free(roster->replicas[r]);
	free(roster->replicas);
}
