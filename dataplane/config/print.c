/*
 * The effective configuration, printed as a file that says the same: what `quorated --check` shows.
 * Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"
#include "dataplane/config/text.h"

#include <stdio.h>
#include <string.h>

static void put_keys(struct dp_page *page, const char *section, const void *object)
{
	uint32_t count;
	const struct dp_config_key *keys = dp_config_keys(&count);

	for (uint32_t i = 0; i < count; i++) {
		char value[DP_CONFIG_PATH_MAX + 64];

		if (strcmp(keys[i].section, section) != 0)
			continue;
		dp_config_value_format(&keys[i], object, value, sizeof(value));
		if (value[0] != '\0')
			dp_put(page, "%s = %s\n", keys[i].name, value);
	}
}

size_t dp_config_print(const struct dp_config *config, char *text, size_t text_bytes)
{
	static const char *const sections[] = {"cluster", "dataplane", "storage", "control"};
	struct dp_page page = {.text = text, .size_bytes = text_bytes};

	for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]); i++) {
		dp_put(&page, "%s[%s]\n", i == 0 ? "" : "\n", sections[i]);
		put_keys(&page, sections[i], config);
	}
	if (config->has_security) {
		dp_put(&page, "\n[security]\n");
		put_keys(&page, "security", config);
	}
	if (config->tls_names[0] != '\0' || config->tls_certificate[0] != '\0' ||
	    config->tls_ca[0] != '\0' || config->tls_client_ca[0] != '\0') {
		dp_put(&page, "\n[tls]\n");
		put_keys(&page, "tls", config);
	}
	if (config->services_allow.count != 0 || config->services_ca[0] != '\0' ||
	    config->services_directory[0] != '\0') {
		dp_put(&page, "\n[services]\n");
		put_keys(&page, "services", config);
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		dp_put(&page, "\n[node %u]\n", config->nodes[i].node);
		put_keys(&page, "node", &config->nodes[i]);
	}
	for (uint32_t i = 0; i < config->log_count; i++) {
		dp_put(&page, "\n[log %s]\n", config->logs[i].name);
		put_keys(&page, "log", &config->logs[i]);
	}
	return page.used_bytes;
}

static const char *word_of(const char *section, const char *name, uint32_t position)
{
	const struct dp_config_key *key = dp_config_key_find(section, name);

	return key->words[position];
}

const char *dp_profile_name(enum dp_profile profile)
{
	return word_of("cluster", "profile", profile);
}

const char *dp_link_name(enum dp_link link)
{
	return word_of("dataplane", "link", link);
}

const char *dp_idle_name(enum dp_idle idle)
{
	return word_of("dataplane", "idle", idle);
}
