/*
 * The public interface: named settings. Owns copies of their values.
 */
#include "dataplane/client/core/client.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

int quorate_config_create(struct quorate_config **ret_config)
{
	struct quorate_config *config = calloc(1, sizeof(*config));

	if (config == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	*ret_config = config;
	return QUORATE_OK;
}

void quorate_config_destroy(struct quorate_config *config)
{
	if (config == NULL)
		return;
	free(config->endpoints);
	free(config->cluster);
	free(config->credentials_file);
	free(config->key_file);
	dp_credentials_fini(&config->credentials);
	free(config);
}

static enum qr_error set_text(char **text, const char *value)
{
	char *copy = value[0] != '\0' ? strdup(value) : NULL;

	if (value[0] != '\0' && copy == NULL)
		return (enum qr_error)dp_explain(QUORATE_NO_MEMORY);
	free(*text);
	*text = copy;
	return QR_OK;
}

/** A setting that is a number. 0 stands for the default. */
struct number {
	const char *name;
	size_t offset; /* of its uint32_t in struct quorate_config */
	uint32_t min;
	uint32_t max;
};

#define AT(member) offsetof(struct quorate_config, member)
static const struct number numbers[] = {
	{"timeout_ms", AT(timeout_ms), 1, UINT32_MAX},
	{"datagram_bytes", AT(datagram_bytes), WIRE_DATAGRAM_MIN, WIRE_DATAGRAM_MAX},
	{"producer.window_chunks", AT(defaults.producer.window_chunks), 1, WIRE_WINDOW_CHUNKS},
	{"producer.window_bytes", AT(defaults.producer.window_bytes), 1, UINT32_MAX},
	{"producer.buffer_bytes", AT(defaults.producer.buffer_bytes), 1, UINT32_MAX},
	{"producer.record_max_bytes", AT(defaults.producer.record_max_bytes), 1, DP_RECORD_MAX},
	{"reader.record_max_bytes", AT(defaults.reader.record_max_bytes), 1, DP_RECORD_MAX},
	{"reader.read_bytes", AT(defaults.reader.read_bytes), 1, UINT32_MAX},
};
#undef AT

static enum qr_error set_number(struct quorate_config *config, const struct number *number,
				const char *value)
{
	unsigned long long read = strtoull(value, NULL, 10);
	uint32_t taken = (uint32_t)read;

	if (value[strspn(value, "0123456789")] != '\0' ||
	    (read != 0 && (read < number->min || read > number->max))) {
		return dp_reason_give(quorate_own_reason(), QR_CONFIG,
				      "%s: expected a number from %u to %u", number->name,
				      number->min, number->max);
	}
	memcpy((char *)config + number->offset, &taken, sizeof(taken));
	return QR_OK;
}

static enum qr_error set_credential(struct quorate_config *config, const char *name,
				    const char *value)
{
	struct dp_reason *reason = quorate_own_reason();
	enum qr_error error = dp_credentials_set(&config->credentials, name, value);

	if (error == QR_NOT_FOUND)
		return dp_reason_give(reason, QR_CONFIG, "no such setting: quorate.h lists them");
	if (error == QR_CONFIG) {
		return dp_reason_give(reason, QR_CONFIG,
				      "%s: the value has a control character; remove it", name);
	}
	return (enum qr_error)dp_explain((int)error);
}

/** Without such a setting, the client may find the cluster's key, and so gain every right. */
static bool names_subject(const char *name)
{
	static const char *const names[] = {"token", "token_file", "client_id", "client_secret",
					    "credentials"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (strcasecmp(name, names[i]) == 0)
			return true;
	}
	return false;
}

int quorate_config_set(struct quorate_config *config, const char *name, const char *value)
{
	if (value != NULL && value[0] == '\0' && names_subject(name)) {
		return DP_REFUSE(QR_CONFIG, "%s is empty: give a value, or leave the setting out",
				 name);
	}
	if (value == NULL)
		value = "";
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		if (strcmp(name, numbers[i].name) == 0)
			return (int)set_number(config, &numbers[i], value);
	}
	if ((strcmp(name, "insecure") == 0 || strcmp(name, "interruptible") == 0) &&
	    value[0] != '\0' && strcmp(value, "yes") != 0 && strcmp(value, "no") != 0)
		return DP_REFUSE(QR_CONFIG, "%s: expected yes or no", name);
	if (strcmp(name, "interruptible") == 0) {
		config->ignores_signals = strcmp(value, "no") == 0;
		return QUORATE_OK;
	}
	if (strcmp(name, "endpoints") == 0)
		return (int)set_text(&config->endpoints, value);
	if (strcmp(name, "cluster") == 0)
		return (int)set_text(&config->cluster, value);
	if (strcmp(name, "credentials") == 0)
		return (int)set_text(&config->credentials_file, value);
	if (strcmp(name, "key_file") == 0)
		return (int)set_text(&config->key_file, value);
	/* quorate.h lists this name, and says that it has no effect. */
	return strcmp(name, "ticket") == 0 ? QUORATE_OK : (int)set_credential(config, name, value);
}

static int start_connecting(const struct quorate_config *config,
			    const struct quorate_transport *transport,
			    struct quorate_client **ret_client)
{
	const struct quorate_options options = {
		.endpoints = config->endpoints,
		.cluster = config->cluster,
		.datagram_bytes = config->datagram_bytes,
		.timeout_ms = config->timeout_ms,
	};
	const struct dp_identity identity = {
		.credentials = config->credentials,
		.credentials_file = config->credentials_file,
		.key_file = config->key_file,
		.never_waits = true,
	};
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	int error;

	/* A program that names a key must not continue without it. */
	if (config->key_file != NULL && dp_keys_load(config->key_file, &ring, &problem) != QR_OK)
		return DP_REFUSE(QR_CONFIG, "%s", problem.text);
	seal_wipe(&ring, sizeof(ring));
	error = dp_connect_through(&options, &identity, transport, ret_client);
	if (error != QUORATE_OK)
		return error;
	(*ret_client)->is_interruptible = !config->ignores_signals;
	(*ret_client)->defaults = config->defaults;
	return QUORATE_OK;
}

int quorate_connect_transport_async(const struct quorate_config *config,
				    const struct quorate_transport *transport,
				    struct quorate_client **ret_client)
{
	static const struct quorate_config defaults;

	return start_connecting(config != NULL ? config : &defaults, transport, ret_client);
}

int quorate_connect_async(const struct quorate_config *config, struct quorate_client **ret_client)
{
	return quorate_connect_transport_async(config, NULL, ret_client);
}

int quorate_connect_config(const struct quorate_config *config, struct quorate_client **ret_client)
{
	struct quorate_client *client = NULL;
	int error = quorate_connect_async(config, &client);

	return client != NULL ? dp_connect_finish(client, ret_client) : error;
}
