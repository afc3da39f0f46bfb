/*
 * One replication core in the poll loop: everything between the pure core and the ports and disk.
 * Run to completion: what arrived is taken, then the core decides once, then its datagrams and disk
 * operations leave in the same turn.
 *
 * A runner belongs to one lcore; its counters have one writer. A crash loses memory only: what must
 * survive is the core's to order and the disk ring's to write.
 */
#include "dataplane/lcore/internal.h"
#include "dataplane/node/notices.h"
#include "storage/io/reserve.h"

#include <rte_mbuf.h>
#include <urcu-qsbr.h>

#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/statvfs.h>

#define DISK_LOOK_NS 1000000000u
#define TIGHT_BYTES ((uint64_t)2 << 30) /* what logs may write between two looks at the disk */
#define TIGHT_LOOKS 10u			/* instead of one, if less than that is left */
#define WAKE_NS 25000000u		/* between two signals to the main thread */
#define QUIET_NS 10000u	   /* between two decisions of a core that has no input and no work */
#define FULL_BURST_MIN 32u /* the vector code of several drivers returns no more */
#define GROUPS_PER_BURST 32u
#define BURSTS_MAX 8u /* of one port in a turn */
#define SEGMENTS_LOOK_NS 50000000u
#define SHRUNK_MAX 64u /* groups after a sleep */
#define SHOWN_MAX 4u   /* groups after a sleep */

_Static_assert(DP_BURST <= UINT16_MAX, "bursts are counted in 16 bits by DPDK");

static void count(uint64_t *counter, uint64_t amount)
{
	/* One writer; others read it relaxed. */
	__atomic_store_n(counter, *counter + amount, __ATOMIC_RELAXED);
}

/* ---- start and end ---- */

enum qr_error dp_runner_start(struct dp_runner *runner, const struct dp_process *process,
			      struct store_problem *problem)
{
	/* Not the windows: what is registered is in memory whether it is used or not. */
	uint32_t span_max = DP_PEERS_MAX + DP_DISK_BATCH;
	uint32_t places = dp_core_place_count(runner->core);
	struct qr_span *spans = calloc(span_max, sizeof(*spans));
	struct store_io_parameters parameters = {
		.directory = &runner->host->directory,
		.depth = 2 * DP_DISK_BATCH,
		.buffers = spans,
		.places = places,
		.other_rings = process->runner_count - 1,
		.cpus = &process->environment.spare_cpus,
	};
	enum qr_error error = QR_NO_MEMORY;

	dp_recall_sockets_init(&runner->recalls, process->config.run_dir, runner->host->node,
			       process->config.stride_bytes);
	if (spans != NULL) {
		parameters.buffer_count = dp_core_buffers(runner->core, spans, span_max);
		error = store_io_create(&parameters, &runner->io, problem);
	}
	free(spans);
	return error;
}

void dp_runner_end(struct dp_runner *runner)
{
	store_io_destroy(runner->io);
	runner->io = NULL;
	dp_recall_sockets_fini(&runner->recalls);
	for (unsigned i = 0; i < runner->armed; i++)
		rte_pktmbuf_free(runner->tx[i].handle);
	runner->armed = 0;
}

/* ---- receiving ---- */

/** Pass a datagram to the core of this node that it was sent to. */
static void hand_over(struct dp_runner *runner, const struct dp_rx *rx)
{
	if (rx->core >= runner->cores) {
		rte_pktmbuf_free(rx->mbuf);
		count(&runner->counters.handover_dropped, 1);
	} else if (dp_handover_send(runner->host->runners[rx->core].inboxes[runner->number], rx)) {
		count(&runner->counters.handed_over, 1);
	} else {
		count(&runner->counters.handover_dropped, 1);
	}
}

static void take_burst(struct dp_runner *runner, const struct dp_rx *rx, unsigned received,
		       qr_ns now_ns)
{
	for (unsigned i = 0; i < received; i++) {
		if (rx[i].core != runner->number) {
			hand_over(runner, &rx[i]);
			continue;
		}
		dp_core_receive(runner->core, rx[i].bytes, rx[i].from, now_ns);
		rte_pktmbuf_free(rx[i].mbuf);
	}
}

/**
 * A turn of a core with many groups takes long, and must not leave heartbeats waiting in the port
 * while their timers expire. Returns true if anything has arrived.
 */
static bool receive_port(struct dp_runner *runner, struct dp_port *port, qr_ns now_ns)
{
	uint32_t bursts = 1 + RTE_MIN(runner->view_count / GROUPS_PER_BURST, BURSTS_MAX - 1);
	struct dp_rx rx[DP_BURST];
	unsigned total = 0;
	unsigned received;

	do {
		received = dp_port_rx(port, runner->number, rx, DP_BURST);
		if (received != 0)
			take_burst(runner, rx, received, now_ns);
		total += received;
	} while (received >= FULL_BURST_MIN && total < bursts * DP_BURST);
	return total != 0;
}

static bool receive_ports(struct dp_runner *runner, qr_ns now_ns)
{
	struct dp_host *host = runner->host;
	bool busy = false;

	for (uint32_t p = 0; p < host->port_count; p++) {
		if (runner->number >= dp_port_queues(host->ports[p]) ||
		    now_ns < runner->host_poll_at_ns[p])
			continue;
		if (receive_port(runner, host->ports[p], now_ns)) {
			runner->received_at_ns[p] = now_ns;
			busy = true;
		} else if (host->port_count > 1 &&
			   dp_port_event_fd(host->ports[p], runner->number) >= 0) {
			runner->host_poll_at_ns[p] =
				now_ns + dp_idle_socket_pause(now_ns - runner->received_at_ns[p],
							      now_ns - runner->busy_at_ns);
		}
	}
	return busy;
}

static bool receive_inboxes(struct dp_runner *runner, qr_ns now_ns)
{
	bool busy = false;

	for (uint8_t c = 0; c < runner->cores; c++) {
		struct dp_rx rx[DP_BURST];
		unsigned received;

		if (c == runner->number)
			continue;
		received = dp_handover_take(runner->inboxes[c], rx, DP_BURST);
		for (unsigned i = 0; i < received; i++) {
			dp_core_receive(runner->core, rx[i].bytes, rx[i].from, now_ns);
			rte_pktmbuf_free(rx[i].mbuf);
		}
		busy = busy || received > 0;
	}
	return busy;
}

static bool is_durable_write(enum store_op_kind kind)
{
	return kind == STORE_OP_WRITE || kind == STORE_OP_WRITE_SLOT;
}

/** How long the device took: from the turn that asked for it to the one that learnt of it. */
static void measure(struct dp_runner *runner, const struct store_completion *completion,
		    qr_ns now_ns)
{
	qr_ns took_ns = now_ns - completion->asked_ns;

	if (is_durable_write(completion->kind)) {
		runner->write_ns = took_ns;
		qr_histogram_record(&runner->device_writes, took_ns);
	} else if (completion->kind == STORE_OP_READ) {
		qr_histogram_record(&runner->device_reads, took_ns);
	}
}

static bool reap(struct dp_runner *runner, qr_ns now_ns)
{
	struct store_completion completions[DP_DISK_BATCH];
	unsigned reaped = store_io_reap(runner->io, completions, DP_DISK_BATCH);

	for (unsigned i = 0; i < reaped; i++) {
		runner->durable_writes -= is_durable_write(completions[i].kind);
		measure(runner, &completions[i], now_ns);
		dp_core_complete(runner->core, &completions[i], now_ns);
	}
	return reaped > 0;
}

/* ---- sending ---- */

/** Give every place of tx[] a buffer; with a short pool the first ones only. */
static void arm(struct dp_runner *runner)
{
	while (runner->armed < DP_BURST) {
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(runner->pool);
		struct dp_tx *tx = &runner->tx[runner->armed];

		if (mbuf == NULL) {
			count(&runner->counters.buffers_short, 1);
			return;
		}
		tx->handle = mbuf;
		tx->data = rte_pktmbuf_mtod(mbuf, uint8_t *);
		tx->capacity_bytes = runner->datagram_bytes;
		runner->armed++;
	}
}

/** The first `used` places were given away: the armed ones move to the front. */
static void close_gap(struct dp_runner *runner, unsigned used)
{
	unsigned left = runner->armed - used;
	unsigned moved = left < used ? left : used;

	for (unsigned i = 0; i < moved; i++)
		runner->tx[i] = runner->tx[runner->armed - 1 - i];
	runner->armed = left;
}

/** Add a filled datagram to the batch of the port by which it leaves. */
static void route(struct dp_runner *runner, const struct dp_tx *tx)
{
	const struct dp_route *way = &runner->host->routes[tx->peer];
	uint8_t port = tx->peer == 0 ? tx->to.port : way->port;
	struct dp_batch *batch = &runner->batches[port];
	struct rte_mbuf *mbuf = tx->handle;

	QR_ASSERT(port < runner->host->port_count);
	QR_ASSERT(tx->size_bytes <= tx->capacity_bytes);
	mbuf->data_len = (uint16_t)tx->size_bytes;
	mbuf->pkt_len = tx->size_bytes;
	if (tx->peer == 0) {
		batch->to[batch->count] = tx->to;
	} else {
		batch->to[batch->count] =
			(struct dp_address){.ip = way->ip,
					    .udp = (uint16_t)(way->udp_base + tx->peer_core),
					    .port = port};
	}
	if (port == DP_HOST_PORT_NUMBER && qr_ip_is_none(batch->to[batch->count].ip)) {
		rte_pktmbuf_free(mbuf); /* the peer's name has not resolved yet */
		return;
	}
	batch->mbufs[batch->count++] = mbuf;
}

static bool send_datagrams(struct dp_runner *runner, qr_ns now_ns, uint32_t random)
{
	struct dp_host *host = runner->host;
	struct dp_turn turn = {.now_ns = now_ns, .random = random, .published = &runner->published};
	unsigned filled;

	arm(runner);
	filled = dp_core_poll(runner->core, &turn, runner->tx, runner->armed);
	QR_ASSERT(filled <= runner->armed);
	for (unsigned i = 0; i < filled; i++)
		route(runner, &runner->tx[i]);
	if (filled == 0)
		return false;
	close_gap(runner, filled);
	for (uint32_t p = 0; p < host->port_count; p++) {
		struct dp_batch *batch = &runner->batches[p];

		if (batch->count > 0) {
			dp_port_tx(host->ports[p], runner->number, batch->mbufs, batch->to,
				   batch->count);
		}
		batch->count = 0;
	}
	return true;
}

/** What the ring has no room for is kept in its order and offered first the next time. */
static bool submit(struct dp_runner *runner, qr_ns now_ns)
{
	unsigned waiting = runner->pending_count;
	unsigned taken;

	runner->pending_count +=
		dp_core_poll_disk(runner->core, runner->pending + waiting, DP_DISK_BATCH - waiting);
	for (unsigned i = waiting; i < runner->pending_count; i++) {
		runner->pending[i].asked_ns = now_ns;
		runner->durable_writes += is_durable_write(runner->pending[i].kind);
	}
	if (runner->pending_count == 0)
		return false;
	taken = store_io_submit(runner->io, runner->pending, runner->pending_count);
	QR_ASSERT(taken <= runner->pending_count);
	runner->pending_count -= taken;
	memmove(runner->pending, runner->pending + taken,
		runner->pending_count * sizeof(runner->pending[0]));
	count(&runner->counters.disk_submitted, taken);
	if (runner->pending_count > 0)
		count(&runner->counters.disk_deferred, 1);
	return taken > 0;
}

/* ---- now and then ---- */

static void show_group(struct dp_runner *runner, uint32_t group)
{
	struct dp_group_view view;

	memset(&view, 0, sizeof(view));
	view.vacant = dp_core_describe_group(runner->core, group, &view.status) != QR_OK ||
		      dp_core_scrub_group(runner->core, group, &view.scrub) != QR_OK ||
		      dp_core_group_use(runner->core, group, &view.use) != QR_OK ||
		      dp_core_group_founding(runner->core, group, &view.founding) != QR_OK;
	dp_seqlock_write(&runner->views[group], &view);
	runner->round_conditions |= (uint64_t)1 << view.status.condition;
	__atomic_store_n(&runner->conditions, runner->conditions | runner->round_conditions,
			 __ATOMIC_RELAXED);
}

/** The next place that a group is in, or that still shows one. */
static void show_next_group(struct dp_runner *runner)
{
	for (uint32_t n = 0; n < runner->view_count; n++) {
		uint32_t next = runner->view_next;

		runner->view_next = (next + 1) % runner->view_count;
		if (next == 0) {
			__atomic_store_n(&runner->conditions, runner->round_conditions,
					 __ATOMIC_RELAXED);
			runner->round_conditions = 0;
		}
		if (!dp_core_is_vacant(runner->core, next) || runner->views[next].sequence != 0) {
			show_group(runner, next);
			return;
		}
	}
}

/**
 * One group a tick, also for some ticks that were slept through; and the one that a pass is at;
 * and all of them when it has ended.
 */
static void show_groups(struct dp_runner *runner, uint64_t ticks)
{
	uint64_t ended = dp_core_scrub_ended(runner->core);

	__atomic_store_n(&runner->view_count, dp_core_places_taken(runner->core), __ATOMIC_RELAXED);
	for (uint64_t i = 0; i < ticks && i < runner->view_count && i < SHOWN_MAX; i++)
		show_next_group(runner);
	if (runner->view_count != 0 && ended == 0)
		show_group(runner, dp_core_scrub_position(runner->core));
	if (ended == runner->scrub_ended)
		return;
	for (uint32_t g = 0; g < runner->view_count; g++)
		show_group(runner, g);
	/* L3: release; who sees it sees what the pass has seen. Pairs with L2 in observe.c. */
	__atomic_store_n(&runner->scrub_ended, ended, __ATOMIC_RELEASE);
}

/** What logs do not need for now, a piece at a time. */
static void give_back(const struct dp_runner *runner)
{
	struct qr_span idle = dp_core_take_idle(runner->core);

	if (idle.size_bytes != 0)
		dp_memory_give_back(&runner->memory, idle);
}

/** Two groups a tick, because each takes several system calls. */
static void shrink_groups(const struct dp_runner *runner, uint64_t ticks)
{
	struct qr_span unused[DP_UNUSED_SPANS];

	for (uint64_t n = 0;
	     n < 2 * ticks && n < SHRUNK_MAX && dp_core_shrink(runner->core, unused); n++) {
		for (unsigned s = 0; s < DP_UNUSED_SPANS; s++)
			dp_memory_give_back(&runner->sparse, unused[s]);
	}
}

/** Publish what compaction needs on this core, and return what it needs on all cores. */
static uint64_t share_compaction_bytes(struct dp_runner *runner)
{
	uint64_t peak_bytes;
	uint64_t total_bytes = 0;

	__atomic_store_n(&runner->compaction_bytes,
			 dp_core_compaction_bytes(runner->core, &peak_bytes), __ATOMIC_RELAXED);
	__atomic_store_n(&runner->compaction_peak_bytes, peak_bytes, __ATOMIC_RELAXED);
	for (uint8_t c = 0; c < runner->cores; c++) {
		const struct dp_runner *other = &runner->host->runners[c];

		total_bytes += __atomic_load_n(&other->compaction_bytes, __ATOMIC_RELAXED);
		peak_bytes = qr_later(peak_bytes, __atomic_load_n(&other->compaction_peak_bytes,
								  __ATOMIC_RELAXED));
	}
	return qr_earlier(total_bytes, peak_bytes);
}

/** Now and then: it is a system call. */
static void look_at_disk(struct dp_runner *runner, qr_ns now_ns)
{
	struct statvfs disk;
	uint64_t free_bytes;
	uint64_t wanted_bytes;

	if (now_ns < runner->disk_at_ns)
		return;
	runner->disk_at_ns = now_ns + DISK_LOOK_NS;
	give_back(runner);
	if (statvfs(runner->host->config->data, &disk) != 0)
		return;
	free_bytes = disk.f_bavail * disk.f_frsize;
	wanted_bytes = share_compaction_bytes(runner);
	dp_core_set_headroom(runner->core, store_io_keep_free(runner->io, wanted_bytes));
	dp_core_set_disk(runner->core, disk.f_blocks * disk.f_frsize, free_bytes);
	/* A fast writer must not use up the headroom between two looks. */
	if (free_bytes < wanted_bytes + TIGHT_BYTES && (wanted_bytes != 0 || !runner->recovered))
		runner->disk_at_ns = now_ns + DISK_LOOK_NS / TIGHT_LOOKS;
}

/** Of all groups: not often, and only if the disk has done something since. */
static void count_segments(struct dp_runner *runner, qr_ns now_ns)
{
	if (now_ns < runner->segments_at_ns ||
	    runner->segments_after == runner->counters.disk_submitted)
		return;
	runner->segments_at_ns = now_ns + SEGMENTS_LOOK_NS;
	if (store_io_inflight(runner->io) == 0) /* else what is under way changes it again */
		runner->segments_after = runner->counters.disk_submitted;
	__atomic_store_n(&runner->ready_segments, dp_core_ready_segments(runner->core),
			 __ATOMIC_RELAXED);
	__atomic_store_n(&runner->dropped_segments, dp_core_dropped_segments(runner->core),
			 __ATOMIC_RELAXED);
}

/** The main thread runs the resolver, and prints notices. */
static void wake_main(struct dp_runner *runner, qr_ns now_ns)
{
	if (now_ns < runner->wake_at_ns ||
	    (dp_core_stats(runner->core)->overdue_transactions == 0 &&
	     !dp_notices_are_pending(runner->core)))
		return;
	runner->wake_at_ns = now_ns + WAKE_NS;
	(void)eventfd_write(runner->wake_fd, 1);
}

static void tick(struct dp_runner *runner, qr_ns now_ns)
{
	uint64_t ticks = (now_ns - runner->tick_at_ns) / DP_PORT_TICK_NS + 1;
	uint64_t wall_ns = dp_time_read(CLOCK_REALTIME);

	runner->tick_at_ns = now_ns + DP_PORT_TICK_NS;
	/* With the turn's older `now_ns`, a preemption would put append times into the future. */
	dp_core_set_wall_clock(runner->core, wall_ns, dp_clock_now());
	look_at_disk(runner, now_ns);
	dp_runner_check_network(runner, now_ns);
	for (uint32_t p = 0; runner->number == 0 && p < runner->host->port_count; p++)
		dp_port_tick(runner->host->ports[p], now_ns);
	show_groups(runner, ticks);
	shrink_groups(runner, ticks);
	__atomic_store_n(&runner->heard, dp_core_heard(runner->core), __ATOMIC_RELAXED);
	__atomic_store_n(&runner->is_slow, dp_core_is_slow(runner->core), __ATOMIC_RELAXED);
	count_segments(runner, now_ns);
	dp_runner_pass_denials(runner, now_ns);
	dp_runner_pass_layout(runner);
	wake_main(runner, now_ns);
	/* L0: release; who sees it sees what recovery wrote. Pairs with L1 in process.c. */
	__atomic_store_n(&runner->recovered, dp_core_is_recovered(runner->core), __ATOMIC_RELEASE);
}

/** Let the core decide, and carry out what it wants. Returns true if there was work. */
static bool decide(struct dp_runner *runner, qr_ns now_ns, uint32_t random)
{
	bool busy = send_datagrams(runner, now_ns, random);

	if (runner->settled != runner->attached_version)
		dp_runner_settle(runner);
	busy = submit(runner, now_ns) || busy;
	busy = dp_recall_sockets_poll(&runner->recalls, runner->core, now_ns) || busy;
	if (now_ns >= runner->tick_at_ns) {
		tick(runner, now_ns);
	} else if (busy) {
		return true; /* A sign that a peer has ended can wait for an idle turn or a tick. */
	}
	return dp_runner_tell_gone(runner, now_ns) || busy;
}

bool dp_runner_turn(struct dp_runner *runner, qr_ns now_ns, uint32_t random)
{
	struct dp_stats *stats = dp_core_stats(runner->core);
	bool busy;

	/* A copy: the core may look at it until its next turn, longer than RCU would keep it. */
	runner->published = *rcu_dereference(runner->host->published);
	if (runner->published.roster->version != runner->attached_version)
		dp_runner_attach(runner);
	busy = receive_ports(runner, now_ns);
	busy = receive_inboxes(runner, now_ns) || busy;
	busy = reap(runner, now_ns) || busy;
	if (busy || now_ns >= runner->decide_at_ns) {
		busy = decide(runner, now_ns, random) || busy;
		runner->decide_at_ns = busy ? now_ns : now_ns + QUIET_NS;
	} else {
		dp_core_wake(runner->core, now_ns);
	}
	if (busy)
		runner->busy_at_ns = now_ns;
	count(&stats->polls, 1);
	count(&stats->polls_empty, busy ? 0 : 1);
	return busy;
}
