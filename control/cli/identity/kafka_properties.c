/*
 * Properties for Kafka's clients. Owns no state. Java takes the authority inline. librdkafka gets
 * it in a second file, because kcat reads neither escapes nor lines of over 511 bytes.
 */
#include "control/cli/identity/kafka_properties.h"

#include "control/cli/api/api.h"
#include "control/cli/api/credentials.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/gateways.h"

#include "dataplane/config/hosts.h"
#include "dataplane/host/file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CA_LOCATION "ssl.ca.location=%s\n"
#define LIBRDKAFKA_USER "sasl.username=client:%s\n"
#define JAVA_USER                                                                                  \
	"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "       \
	"username=\"client:%s\""

void ctl_kafka_read_format(void *field, char *text, struct argp_state *state)
{
	bool is_java = strcmp(text, "java") == 0;

	if (!is_java && strcmp(text, "librdkafka") != 0)
		ctl_usage_refuse(state, "--format must be librdkafka or java");
	*(enum ctl_kafka_format *)field = is_java ? CTL_KAFKA_JAVA : CTL_KAFKA_LIBRDKAFKA;
}

static void add_server(struct ctl_kafka_properties *properties, const char *address)
{
	size_t used = strlen(properties->servers);

	if (used + 1 + strlen(address) < sizeof(properties->servers)) {
		(void)snprintf(properties->servers + used, sizeof(properties->servers) - used,
			       "%s%s", used != 0 ? "," : "", address);
	}
}

/* The gateways also know those of nodes that have joined, which the configuration may lack. */
static void find_servers(struct ctl_kafka_properties *properties, struct dp_config *config,
			 const struct ctl_cluster *cluster)
{
	struct ctl_findings unused = {0};
	json_t *gateways;

	dp_hosts_resolve(config, 0);
	gateways = ctl_gateways_probe(config, cluster, &unused);
	for (size_t i = 0; i < json_array_size(gateways); i++) {
		const json_t *gateway = json_array_get(gateways, i);
		const struct dp_node_config *node =
			dp_config_node(config, (qr_node)ctl_json_number(gateway, "node"));

		if (node != NULL && node->advertise_kafka[0] != '\0') {
			add_server(properties, node->advertise_kafka);
		} else if (node != NULL && (node->named & DP_NAMED_KAFKA) != 0) {
			add_server(properties, dp_config_endpoint(node, "kafka").text);
		} else {
			add_server(properties, ctl_json_word(gateway, "address"));
		}
	}
	json_decref(gateways);
	ctl_findings_fini(&unused);
}

enum ctl_exit ctl_kafka_properties_find(struct ctl_options *options,
					struct ctl_kafka_properties *properties)
{
	enum ctl_exit result;
	struct dp_config *config = ctl_options_config(options, true, &result);
	json_t *caller = NULL;

	if (config == NULL)
		return result;
	result = ctl_api_call(options, NULL, &caller, "/v1/whoami");
	if (result == CTL_EXIT_OK)
		result = ctl_options_look(options);
	if (result == CTL_EXIT_OK)
		find_servers(properties, config, options->cluster);
	if (result == CTL_EXIT_OK && properties->servers[0] == '\0') {
		ctl_complain("the cluster has no Kafka gateway: add 'kafka = ADDRESS:9092' to a "
			     "node's section, and start quorate-kafka there");
		result = CTL_EXIT_FAILED;
	}
	(void)snprintf(properties->authority, sizeof(properties->authority), "%s",
		       ctl_json_word(caller, "authority"));
	json_decref(caller);
	free(config);
	return result;
}

char *ctl_kafka_properties_text(const struct ctl_kafka_properties *properties, const char *ca_file)
{
	char *text = ctl_heap_print("bootstrap.servers=%s\n"
				    "security.protocol=SASL_SSL\n"
				    "sasl.mechanism=PLAIN\n",
				    properties->servers);

	if (properties->authority[0] == '\0') {
		ctl_heap_add(&text,
			     "# Add the gateways' authority, unless the system trusts it.\n");
	} else if (properties->format == CTL_KAFKA_JAVA) {
		char *line = ctl_credentials_inline_ca(properties->authority);

		ctl_heap_add(&text, "ssl.truststore.type=PEM\nssl.truststore.certificates=%s\n",
			     line);
		free(line);
	} else {
		ctl_heap_add(&text, CA_LOCATION, ca_file);
	}
	return text;
}

/* Frees `start`. */
static bool has_line(const char *text, char *start)
{
	const char *at = strstr(text, start);

	while (at != NULL && at != text && at[-1] != '\n')
		at = strstr(at + 1, start);
	free(start);
	return at != NULL;
}

enum ctl_kafka_format ctl_kafka_properties_format(const char *text, const char *client)
{
	if (has_line(text, ctl_heap_print(LIBRDKAFKA_USER, client)))
		return CTL_KAFKA_LIBRDKAFKA;
	return has_line(text, ctl_heap_print(JAVA_USER, client)) ? CTL_KAFKA_JAVA : CTL_KAFKA_NONE;
}

static const char *name_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

static bool needs_pem(const struct ctl_kafka_properties *properties)
{
	return properties->format == CTL_KAFKA_LIBRDKAFKA && properties->authority[0] != '\0';
}

bool ctl_kafka_properties_can_write(const struct ctl_kafka_properties *properties, const char *path)
{
	char *ca_path = ctl_heap_print("%s.pem", path);
	bool can = !needs_pem(properties) || access(ca_path, F_OK) != 0;
	struct dp_text_file file;

	if (!can && ctl_credentials_read_text(ca_path, &file)) {
		can = strcmp(file.text, properties->authority) == 0;
		dp_text_fini(&file);
	}
	if (!can && ctl_credentials_read_text(path, &file)) {
		can = has_line(file.text, ctl_heap_print(CA_LOCATION, name_of(ca_path)));
		dp_text_fini(&file);
	}
	if (!can)
		ctl_complain("%s already exists: remove it, or name another file", ca_path);
	free(ca_path);
	return can;
}

static bool conclude_file(struct dp_file *file, const char *path, bool is_written)
{
	if (dp_file_end(file, is_written))
		return true;
	ctl_complain("%s cannot be written (%s): check its folder's permissions and free space",
		     path, strerrordesc_np(errno));
	return false;
}

/* Names and secrets of clients have no character that would need an escape. */
static bool put_login(int fd, enum ctl_kafka_format format, const char *client, const char *secret)
{
	if (format != CTL_KAFKA_JAVA) {
		return dprintf(fd, LIBRDKAFKA_USER "sasl.password=%s\n", client, secret) > 0;
	}
	return dprintf(fd, JAVA_USER " password=\"%s\";\n", client, secret) > 0;
}

bool ctl_kafka_properties_write(const struct ctl_kafka_properties *properties, const char *path,
				const char *client, const char *secret)
{
	char *ca_path = ctl_heap_print("%s.pem", path);
	char *text = ctl_kafka_properties_text(properties, name_of(ca_path));
	bool is_written = true;
	struct dp_file file;

	if (needs_pem(properties)) {
		is_written =
			conclude_file(&file, ca_path,
				      dp_file_begin(&file, ca_path, 0644) &&
					      dprintf(file.fd, "%s", properties->authority) > 0);
	}
	is_written = is_written &&
		     conclude_file(&file, path,
				   dp_file_begin_secret(&file, path) &&
					   dprintf(file.fd, "%s", text) > 0 &&
					   put_login(file.fd, properties->format, client, secret));
	free(text);
	free(ca_path);
	return is_written;
}
