/*
 * quorate-kafka: reads the configuration, and runs the gateway until SIGTERM or SIGINT.
 *
 * The gateway cannot authenticate its clients. So it never uses a key or a ticket itself, and ends
 * when the nodes demand one.
 */
#include "control/base/heap.h"
#include "control/base/usage.h"
#include "control/cluster/target.h"
#include "control/kafka/gateway.h"

#include "dataplane/admin/notify.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>

struct options {
	const char *config;
	qr_node node;
	bool auto_create;
	bool version;
};

static volatile sig_atomic_t is_stopped;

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
		{"auto-create", 0, NULL,
		 "Create a topic when a client asks for one that does not exist",
		 offsetof(struct options, auto_create), NULL},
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
static struct quorate_client *start_client(const struct dp_config *config)
{
	const struct dp_identity identity = {.is_anonymous = true};
	struct quorate_options options = {.cluster = config->cluster,
					  .timeout_ms = KAFKA_TIMEOUT_MS};
	struct quorate_client *client = NULL;
	char *endpoints = NULL;

	for (uint32_t n = 0; n < config->node_count; n++) {
		char text[QR_ADDRESS_BYTES];

		ctl_heap_add(&endpoints, "%s%s", n != 0 ? "," : "",
			     qr_address_print(config->nodes[n].host_ip, config->nodes[n].host_port,
					      text));
	}
	options.endpoints = endpoints;
	if (dp_connect_start(&options, &identity, &client) != QUORATE_OK)
		ctl_complain("%s", quorate_reason());
	free(endpoints);
	return client;
}

static void stop(int number)
{
	(void)number;
	is_stopped = true;
}

static void prepare_process(void)
{
	const struct sigaction action = {.sa_handler = stop};
	struct rlimit descriptors;

	(void)sigaction(SIGTERM, &action, NULL);
	(void)sigaction(SIGINT, &action, NULL);
	(void)signal(SIGHUP, SIG_IGN);
	(void)signal(SIGPIPE, SIG_IGN);
	if (getrlimit(RLIMIT_NOFILE, &descriptors) == 0) {
		descriptors.rlim_cur = descriptors.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &descriptors);
	}
	dp_notify_unblock_output();
}

static enum ctl_exit refuse_secured(void)
{
	ctl_complain("the cluster is secured, and the gateway cannot authenticate Kafka's clients: "
		     "use Quorate's own clients, or records over HTTP");
	return CTL_EXIT_USAGE;
}

static enum ctl_exit serve(const struct dp_config *config, const struct dp_node_config *node,
			   const struct options *options)
{
	static struct kafka_gateway gateway; /* large */
	struct quorate_client *client = start_client(config);
	char address[QR_ADDRESS_BYTES];
	enum qr_error error;

	if (client == NULL)
		return CTL_EXIT_FAILED;
	prepare_process();
	error = kafka_gateway_init(&gateway, config, node->node, client);
	gateway.creates_topics = options->auto_create;
	if (error == QR_OK) {
		(void)printf("quorate-kafka: node %u ready at %s\n", node->node,
			     qr_address_print(node->kafka.ip, node->kafka.port, address));
		(void)fflush(stdout);
		dp_notify(secure_getenv("NOTIFY_SOCKET"), "READY=1");
		while (!is_stopped && error == QR_OK)
			error = kafka_gateway_turn(&gateway);
		if (error == QR_IO)
			ctl_complain("%s", quorate_reason());
	}
	kafka_gateway_fini(&gateway);
	if (error == QR_DENIED)
		return refuse_secured();
	return error == QR_OK ? CTL_EXIT_OK : (enum ctl_exit)dp_notify_exit_status(error);
}

int main(int argc, char **argv)
{
	struct options options = {0};
	const struct dp_node_config *node;
	struct dp_config *config;
	enum ctl_exit result;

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
	if (node == NULL) {
		result = CTL_EXIT_USAGE;
	} else {
		result = config->security_mode == SEAL_MODE_REQUIRED
				 ? refuse_secured()
				 : serve(config, node, &options);
	}
	free(config);
	return (int)result;
}
