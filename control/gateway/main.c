/*
 * quorate-kafka: reads the configuration, and runs the gateway until SIGTERM or SIGINT. It then
 * hands its clients over to the other gateways.
 *
 * A gateway that admits clients without credentials has none itself. When the nodes demand them, it
 * closes all connections, and starts over as a secured gateway with the cluster's key.
 */
#include "control/gateway/loop.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/base/usage.h"
#include "control/shared/cluster/history.h"
#include "control/shared/cluster/target.h"
#include "control/shared/tls/settings.h"

#include "dataplane/client/internal/credentials.h"
#include "dataplane/config/hosts.h"
#include "dataplane/config/quantity.h"
#include "dataplane/host/time_slice.h"
#include "dataplane/keys/keys.h"
#include "dataplane/notify/notify.h"
#include "dataplane/notify/standard.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>

#define LOOPS_MAX 16u
#define INITIAL_DELAY_MS 3000u			 /* as in Kafka */
#define RETENTION_NS (QR_SECOND * 3600 * 24 * 7) /* as Kafka's offsets.retention.minutes */
#define TRANSACTION_MAX_NS (QR_SECOND * 3600)	 /* An hour is Flink's default timeout. */

struct options {
	const char *config;
	qr_node node;
	uint32_t loop_count;
	uint64_t initial_delay_ms;
	bool auto_create;
	bool is_strict;
	qr_ns retention_ns;
	qr_ns transaction_max_ns;
	const char *certificate;
	const char *key;
	const char *client_ca;
	struct kafka_policy policy;
	bool version;
};

/*
 * By default, jemalloc returns adjacent free blocks to the kernel as soon as they reach 8 MiB. Two
 * Fetch responses do, and the next ones would then fault on every page.
 */
__attribute__((visibility("default"))) const char *malloc_conf = "oversize_threshold:33554432";

static atomic_bool is_stopped;
static atomic_bool is_idle[LOOPS_MAX]; /* a stopping loop has no request under way */
static atomic_bool has_drained;
static atomic_bool must_reload;
static _Atomic enum qr_error failure; /* of any loop; it ends them all */

static void read_loop_count(void *field, char *text, struct argp_state *state)
{
	uint64_t count = 0;

	if (ctl_units_parse_u64(text, LOOPS_MAX, &count) != QR_OK || count == 0)
		ctl_usage_refuse(state, "--loops: give a number from 1 to %u", LOOPS_MAX);
	*(uint32_t *)field = (uint32_t)count;
}

static void read_initial_delay(void *field, char *text, struct argp_state *state)
{
	if (ctl_units_parse_u64(text, INT32_MAX, field) != QR_OK)
		ctl_usage_refuse(state, "--initial-rebalance-delay: give a number of milliseconds");
}

static void read_retention(void *field, char *text, struct argp_state *state)
{
	if (!dp_config_duration(text, field) || *(qr_ns *)field < QR_SECOND)
		ctl_usage_refuse(state, "--offsets-retention: give 1s or more, such as 30d");
}

static void read_uncommitted(void *field, char *text, struct argp_state *state)
{
	bool is_strict = strcmp(text, "strict") == 0;

	if (!is_strict && strcmp(text, "kafka") != 0)
		ctl_usage_refuse(state, "--read-uncommitted: give 'kafka' or 'strict'");
	*(bool *)field = is_strict;
}

static void read_transaction_max(void *field, char *text, struct argp_state *state)
{
	if (!dp_config_duration(text, field) || *(qr_ns *)field < QR_SECOND ||
	    *(qr_ns *)field > WIRE_RELAYED_OPEN_MAX_MS * QR_MS)
		ctl_usage_refuse(state, "--transaction-max-timeout: give from 1s to 7d");
}

/* The other half of the cores is for the node, and for the kernel's work on both their sockets. */
static uint32_t default_loop_count(void)
{
	cpu_set_t cores;

	if (sched_getaffinity(0, sizeof(cores), &cores) != 0 || CPU_COUNT(&cores) < 2)
		return 1;
	return (uint32_t)qr_earlier((uint64_t)CPU_COUNT(&cores) / 2, LOOPS_MAX);
}

static void check_options(void *fields, const struct argp_state *state)
{
	const struct options *options = fields;

	if ((options->certificate == NULL) != (options->key == NULL))
		ctl_usage_refuse(state, "--certificate and --key belong together");
}

static void read_options(int argc, char **argv, struct options *options)
{
	static const struct ctl_usage_item items[] = {
		{"config", 'c', "FILE",
		 "Configuration file; default: QUORATE_CONFIG, then ./quorate.ini, then "
		 "/etc/quorate/quorate.ini",
		 offsetof(struct options, config), NULL},
		{"node", 'n', "N",
		 "The node that it runs beside; default: the only one with 'kafka'",
		 offsetof(struct options, node), ctl_usage_node},
		{"loops", 0, "N",
		 "Threads that serve connections; default: one for every two cores",
		 offsetof(struct options, loop_count), read_loop_count},
		{"auto-create", 0, NULL,
		 "Create a topic when a client asks for one that does not exist",
		 offsetof(struct options, auto_create), NULL},
		{"initial-rebalance-delay", 0, "MS",
		 "How long an empty classic group waits for more members; default: 3000",
		 offsetof(struct options, initial_delay_ms), read_initial_delay},
		{"offsets-retention", 0, "TIME",
		 "Delete the offsets of a group that has been empty this long; default: 7d",
		 offsetof(struct options, retention_ns), read_retention},
		{"read-uncommitted", 0, "MODE",
		 "kafka: such consumers get undecided records; strict: they wait. Default: kafka",
		 offsetof(struct options, is_strict), read_uncommitted},
		{"transaction-max-timeout", 0, "TIME",
		 "The longest transaction.timeout.ms of a producer, up to 7d; default: 1h",
		 offsetof(struct options, transaction_max_ns), read_transaction_max},
		{"certificate", 0, "FILE",
		 "PEM: use this certificate instead of the cluster's own; with --key",
		 offsetof(struct options, certificate), NULL},
		{"key", 0, "FILE", "PEM: the certificate's private key",
		 offsetof(struct options, key), NULL},
		{"client-ca", 0, "FILE",
		 "PEM: the authorities of clients' certificates, and their revocation lists",
		 offsetof(struct options, client_ca), NULL},
		{"ca", 0, "FILE",
		 "PEM: the authority of other machines' control daemons, unless it is the "
		 "cluster's own",
		 offsetof(struct options, policy.ca), NULL},
		{"insecure", 0, NULL, "Trust the network: SASL without TLS",
		 offsetof(struct options, policy.is_insecure), NULL},
		{"behind-nat", 0, NULL,
		 "Listen at all addresses, as in a container, and let clients on its network "
		 "connect directly",
		 offsetof(struct options, policy.is_behind_nat), NULL},
		{"version", 'V', NULL, "Print the version", offsetof(struct options, version),
		 NULL},
		{0},
	};
	static const struct ctl_usage usage = {
		.doc = "Serve Quorate's logs to Kafka's clients. One gateway runs beside each "
		       "node, "
		       "and listens at the address that 'kafka' names in the node's section.\v"
		       "Exit status: 0 stopped cleanly, 1 failed, perhaps temporarily, 2 usage or "
		       "configuration.",
		.items = {items},
		.check = check_options,
	};

	ctl_usage_read(&usage, argc, argv, options, NULL);
}

/** Returns NULL after it has told why there is no such node. */
static const struct dp_node_config *choose_node(const struct dp_config *config, qr_node wanted)
{
	const struct dp_node_config *chosen = NULL;

	for (uint32_t n = 0; n < config->node_count; n++) {
		const struct dp_node_config *node = &config->nodes[n];

		if (node->kafka.port == 0 || (wanted != 0 && node->node != wanted))
			continue;
		if (chosen != NULL) {
			ctl_complain("several nodes have a gateway: choose one with --node");
			return NULL;
		}
		chosen = node;
	}
	if (chosen == NULL) {
		ctl_complain("the gateway has no address: add 'kafka = ADDRESS:9092' to [node %u]",
			     wanted != 0 ? wanted : config->nodes[0].node);
	}
	return chosen;
}

/** Does not wait for the nodes. Returns NULL after it has told the cause. */
static struct quorate_client *start_client(const struct dp_config *config, qr_node node,
					   bool is_secured)
{
	const struct dp_identity holder = {.key_file = config->security_key,
					   .daemon_of = node,
					   .history_tag = ctl_history_tag(),
					   .life_ms = (uint32_t)config->ticket_life_ms};
	const struct dp_identity anonymous = {.history_tag = ctl_history_tag(),
					      .is_anonymous = true};
	struct quorate_options options = {.cluster = config->cluster,
					  .timeout_ms = KAFKA_TIMEOUT_MS};
	struct quorate_client *client = NULL;
	char *endpoints = dp_config_endpoints(config);

	options.endpoints = endpoints;
	if (dp_connect_start(&options, is_secured ? &holder : &anonymous, &client) != QUORATE_OK)
		ctl_complain("%s", quorate_reason());
	free(endpoints);
	return client;
}

static void take_signal(int number)
{
	if (number == SIGHUP) {
		must_reload = true;
	} else {
		is_stopped = true;
	}
}

static void prepare_process(void)
{
	const struct sigaction action = {.sa_handler = take_signal};
	struct rlimit descriptors;

	(void)sigaction(SIGTERM, &action, NULL);
	(void)sigaction(SIGINT, &action, NULL);
	(void)sigaction(SIGHUP, &action, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	if (getrlimit(RLIMIT_NOFILE, &descriptors) == 0) {
		descriptors.rlim_cur = descriptors.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &descriptors);
	}
	dp_notify_unblock_output();
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is no other thread yet */
	(void)unsetenv("QUORATE_CREDENTIALS"); /* the daemons must see the key instead */
}

static bool has_key(const struct dp_config *config)
{
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_load(config->security_key, &ring, &problem);

	seal_wipe(&ring, sizeof(ring));
	if (error != QR_OK) {
		ctl_complain("the cluster is secured, so the gateway needs its key: %s",
			     problem.text);
	}
	return error == QR_OK;
}

static void drain(struct kafka_gateway *loop)
{
	bool is_busy = false;

	is_idle[loop - loop->loops] = loop->brokers.is_withdrawn && TAILQ_EMPTY(&loop->busy);
	if (!kafka_gateway_is_first(loop))
		return;
	kafka_peers_stop(loop);
	for (uint32_t l = 0; l < loop->loop_count; l++)
		is_busy |= !is_idle[l];
	has_drained = kafka_brokers_may_end(&loop->brokers, is_busy, loop->now_ns);
}

/** Returns false once the loops must end. */
static bool take_turn(struct kafka_gateway *loop)
{
	enum qr_error error = kafka_loop_turn(loop);

	if (error == QR_IO || (error == QR_DENIED && loop->policy.is_secured))
		ctl_complain("%s", quorate_reason());
	if (error != QR_OK)
		failure = error;
	if (is_stopped)
		drain(loop);
	return failure == QR_OK && !has_drained;
}

static void *run_loop(void *loop)
{
	while (take_turn(loop))
		continue;
	return NULL;
}

/** This thread runs the first loop. */
static enum qr_error run_loops(struct kafka_gateway *loops, struct options *options)
{
	const struct dp_node_config *own = dp_config_node(loops->config, loops->brokers.self);
	pthread_t threads[LOOPS_MAX];
	qr_ns checked_ns = 0;
	uint32_t count = 1;

	dp_time_slice_shorten(); /* the other loops inherit the slice */
	failure = QR_OK;
	while (count < options->loop_count &&
	       pthread_create(&threads[count], NULL, run_loop, &loops[count]) == 0)
		count++;
	if (count < options->loop_count) {
		ctl_complain("cannot start a thread: raise TasksMax, or lower --loops");
		failure = QR_IO;
	}
	while (take_turn(loops)) {
		if (loops->now_ns > checked_ns + QR_SECOND) {
			checked_ns = loops->now_ns;
			ctl_history_follow(loops->config, own->node);
			if (dp_hosts_has_moved(own)) {
				ctl_complain(DP_HOSTS_MOVED ": start the gateway again");
				failure = QR_BUSY;
			}
		}
		if (atomic_exchange(&must_reload, false))
			ctl_tls_files_reload(options->policy.tls);
	}
	while (--count != 0)
		(void)pthread_join(threads[count], NULL);
	return failure;
}

/** Errors, already printed: those of kafka_loop_init and kafka_loop_turn. */
static enum qr_error serve(const struct dp_config *config, const struct dp_node_config *node,
			   struct options *options)
{
	struct kafka_gateway *loops = ctl_heap_take(options->loop_count, sizeof(*loops));
	bool is_secured = options->policy.is_secured;
	enum qr_error error = !is_secured || has_key(config) ? QR_OK : QR_IO;
	char address[QR_ADDRESS_BYTES];
	uint32_t count = 0;

	if (is_secured || ctl_tls_files_dates(options->policy.tls).expiry_s != 0)
		dp_keys_hide();
	while (error == QR_OK && count < options->loop_count) {
		loops[count] = (struct kafka_gateway){
			.loops = loops,
			.loop_count = options->loop_count,
			.config = config,
			.policy = options->policy,
			.creates_topics = options->auto_create,
			.is_strict = options->is_strict,
			.transaction_max_ns = options->transaction_max_ns,
			.groups.retention_ns = options->retention_ns,
			.client = start_client(config, node->node, is_secured),
			.groups.initial_delay_ns = options->initial_delay_ms * QR_MS,
		};
		error = loops[count].client != NULL ? kafka_loop_init(&loops[count++], node->node)
						    : QR_IO;
	}
	if (error == QR_OK) {
		(void)printf("quorate-kafka: node %u ready at %s%s\n", node->node,
			     qr_address_print(node->kafka.ip, node->kafka.port, address),
			     is_secured ? ", for clients that authenticate" : "");
		(void)fflush(stdout);
		dp_notify(secure_getenv("NOTIFY_SOCKET"), "READY=1");
		error = run_loops(loops, options);
	}
	for (uint32_t l = 0; l < count; l++)
		loops[l].is_stopped = true; /* so that all workers give up at the same time */
	while (count != 0)
		kafka_loop_fini(&loops[--count]);
	free(loops);
	return error;
}

/** librdkafka takes an IPv6 address with its brackets for a host name, and checks that name. */
static void add_bracketed(char **names, const char *endpoint)
{
	if (endpoint[0] == '[')
		ctl_heap_add(names, "%.*s],", (int)strcspn(endpoint, "]"), endpoint);
}

static enum ctl_exit run(struct dp_config *config, const struct dp_node_config *node,
			 struct options *options)
{
	struct ctl_tls_paths tls = {options->certificate, options->key,
				    .client_ca = options->client_ca};
	enum qr_error error = ctl_target_prepare_own(config, node->node);
	char *names;

	if (error != QR_OK)
		return (enum ctl_exit)dp_notify_exit_status(error);
	prepare_process();
	ctl_history_follow(config, node->node);
	options->policy.is_secured = config->security_mode == SEAL_MODE_REQUIRED;
	if (options->policy.ca == NULL && config->tls_ca[0] != '\0')
		options->policy.ca = config->tls_ca;
	names = ctl_tls_settings_names(
		config, node, options->policy.is_behind_nat || qr_ip_is_none(node->kafka.ip));
	add_bracketed(&names, dp_config_endpoint(node, "kafka").text);
	add_bracketed(&names, node->advertise_kafka);
	tls.names = names;
	error = ctl_tls_files_watch(ctl_tls_settings_paths(config, tls), &options->policy.tls);
	if (error == QR_OK)
		error = serve(config, node, options);
	if (error == QR_DENIED && !options->policy.is_secured) {
		ctl_complain("the cluster is secured, so clients must authenticate from now on");
		options->policy.is_secured = true;
		error = serve(config, node, options);
	}
	ctl_tls_files_close(options->policy.tls);
	free(names);
	return error == QR_OK ? CTL_EXIT_OK : (enum ctl_exit)dp_notify_exit_status(error);
}

int main(int argc, char **argv)
{
	struct options options = {.loop_count = default_loop_count(),
				  .initial_delay_ms = INITIAL_DELAY_MS,
				  .retention_ns = RETENTION_NS,
				  .transaction_max_ns = TRANSACTION_MAX_NS};
	const struct dp_node_config *node;
	struct dp_config *config;
	enum ctl_exit result;

	dp_reserve_standard_descriptors();
	read_options(argc, argv, &options);
	if (options.version) {
		(void)printf("quorate-kafka %s\n", QUORATE_VERSION);
		return CTL_EXIT_OK;
	}
	ctl_complain_as_daemon("quorate-kafka");
	config = ctl_target_config(&(struct ctl_target_choice){.config = options.config}, true,
				   &result);
	if (config == NULL)
		return (int)result;
	node = choose_node(config, options.node);
	result = node != NULL ? run(config, node, &options) : CTL_EXIT_USAGE;
	free(config);
	return (int)result;
}
