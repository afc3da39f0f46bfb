/*
 * Replicated state machines (dataplane/client/state_machine) in the simulator. Each client but the
 * last is an instance of one program, which records what it does and compares that with the other
 * instances. The last client reads the outputs, and may hold callers and an operator. Groups 1 to 3
 * are the machine's, and group 4 has its outputs. Property 47.
 */
#ifndef TESTS_SIM_MACHINES_H
#define TESTS_SIM_MACHINES_H

#include "dataplane/client/state_machine/caller.h"
#include "dataplane/client/state_machine/instance.h"
#include "tests/sim/story.h"

#define INSTANCES 3u
#define READER (INSTANCES + 1)
#define COMMANDS_GROUP 2
#define OUTPUTS_GROUP 4
#define OFFSETS_MAX (1u << 17)
#define CALLERS 2u
#define PENDING_MAX 64u
#define SENDERS 4u
#define SNAPSHOT_CHUNKS_MAX ((uint64_t)8)
#define REMEMBER_NS (3 * STORY_SECOND)
#define MEMORY_BYTES ((size_t)3 << 20)
#define RESULT_MAX_BYTES 20000u
#define SKIPPED 0xff
#define TIMEOUT_NS (4 * STORY_SECOND)
#define REQUIRE(condition)                                                                         \
	((condition) ? (void)0 : sim_fail(world, 47, "line %d: not %s", __LINE__, #condition))

/** What the careless program does with a command. */
enum trait {
	PLAIN,
	REFUSED,
	WIDE,	/* its outputs need several transactions */
	THROWS, /* in every instance, after changing the state */
	CRASHES /* every instance's process */
};

struct command {
	uint64_t id; /* of a sender: SENDERS * sequence + sender */
	uint8_t is_sent;
	uint8_t is_call;
	uint16_t trait;
	uint32_t padding_bytes;
};

/** The beginning of a caller's result. As many bytes follow as the hash says. */
struct result {
	uint64_t id; /* of the command or the query */
	uint64_t events;
	uint64_t hash;
};

struct state {
	uint64_t hash; /* of all events so far */
	uint64_t events;
	uint64_t outputs;
	uint64_t timer_ns;
	uint64_t version;
	uint64_t sequences[SENDERS];
	uint8_t filler[]; /* in a snapshot: as many bytes as the hash says */
};

struct program {
	uint8_t *memory;
	struct dp_instance *instance; /* NULL: the program starts at its next turn */
	struct dp_transactor transactor;
	struct dp_participant *participants[3]; /* of the outputs, commands and snapshots */
	bool is_transacting;
	uint32_t sent_count; /* of outputs, in that transaction */
	struct state *state;
	bool is_loading; /* or its state is wrong until a load */
	bool is_hanging; /* in the present event */
	bool may_end;
	bool is_saving;
	bool saves_a_copy;
	bool is_foreign;
	bool differs; /* from the next command on */
	uint8_t *image;
	struct qr_span unsaved;
	size_t loaded_bytes;
	struct command pending[PENDING_MAX]; /* by ticket */
	uint64_t answered;
	uint64_t synced;
	uint64_t sync_events[PENDING_MAX]; /* that some instance had applied at the call */
	qr_ns submit_ns;
	qr_ns stalled_until_ns; /* it polls, and takes no events */
};

struct caller {
	uint8_t *memory;
	struct dp_machine_caller *caller;    /* NULL: it starts at the next turn */
	struct command pending[PENDING_MAX]; /* by ticket */
	struct result asked[PENDING_MAX];    /* likewise, with the events so far */
	uint64_t answered;
	uint64_t queried;
	qr_ns call_ns;
};

/** One history of the log. */
struct run {
	struct story *story;
	struct program programs[INSTANCES + 1];
	uint64_t hashes[2 * OFFSETS_MAX]; /* by the number of events */
	uint64_t events;		  /* the most that any instance has applied */
	uint64_t outputs;
	uint8_t applied[OFFSETS_MAX]; /* by the id of a command without a sender */
	uint64_t next_id;
	uint64_t sequences[SENDERS]; /* that each sender submits, until it has a result */
	uint64_t replies[SENDERS];
	/* Instead of those senders, each request may have its own. The arrays are by id. */
	bool has_requests;
	uint64_t request_times_ns[OFFSETS_MAX]; /* of the latest application in version 2 */
	struct command request_commands[OFFSETS_MAX];
	uint64_t request_replies[OFFSETS_MAX];
	struct dp_fetcher *reader;
	uint64_t outputs_read;
	bool is_quiet;
	bool expects_ends;
	bool refuses_outputs;
	uint32_t foreigner; /* the client that starts another program, without digests; 0: none */
	const char *foreign_name; /* of that program; NULL: it has the machine's */
	bool foreigner_campaigns;
	bool ignores_digests;
	bool loads_wrongly;
	bool abandons_saves;
	qr_offset unloadable; /* Loads fail for snapshots from this offset on; 0: for none. */

	bool is_careless; /* The programs throw, hang and crash, and the last client calls. */
	bool is_flaky;	  /* Single instances fail and hang too. */
	bool throws_always;
	uint32_t poison_per_mille;	   /* of the commands */
	uint32_t version_min, version_max; /* of the programs that start */
	uint64_t poisoned;		   /* the latest step that fails everywhere */
	qr_ns poisoned_ns;
	struct caller callers[CALLERS];
	uint64_t call_events[OFFSETS_MAX]; /* by id: `events` after that call */
	struct dp_instance *observer;
	uint8_t *observer_memory;
	bool has_operator;
	qr_ns operator_ns;
};

struct seen {
	uint64_t loads, reloads, aborted_loads, saves, duplicates, failures, timers, elections,
		syncs, conflicts, refusals, forgotten, results, answers, skips, waivers, switches,
		failed_switches, splits, hangs, ends;
};

extern struct run *run;
extern struct sim_world *world;
extern struct seen seen;

/* programs.c */
struct dp_instance *create_instance(struct qr_arena *arena, struct dp_client *client,
				    struct dp_instance_config config);
void start_program(struct program *program, struct sim_client *client);
/** Returns the time of the next turn. */
qr_ns run_program(struct program *program);
void submit(struct program *program);
enum trait choose_trait(void);
size_t result_bytes(const struct result *result);
void read_outputs(void *context, const struct dp_read_batch *batch);

/* callers.c */
/** Returns the time of the next turn. */
qr_ns run_callers(struct dp_client *client);
void restart_caller(struct caller *caller);
bool have_callers_settled(void);
/** Let the operator append a record. */
void order(enum wire_machine_op op, uint64_t value);

/* machines.c */
struct run *begin(uint64_t seed);
void end(struct run *ended);
void restart(uint32_t id);
void inject_fault(void);
void run_faults(uint32_t count);
/** Stop the load until all instances have applied everything, and all outputs are read. */
void settle(void);
void await_events(uint64_t count);
void confirm_upgrade(void);

#endif
