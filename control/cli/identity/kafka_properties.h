/*
 * The settings of a Kafka client for this cluster, as the text of a properties file.
 */
#ifndef CTL_CLI_KAFKA_PROPERTIES_H
#define CTL_CLI_KAFKA_PROPERTIES_H

#include "control/cli/options.h"
#include "control/shared/base/usage.h"

enum ctl_kafka_format { CTL_KAFKA_NONE, CTL_KAFKA_LIBRDKAFKA, CTL_KAFKA_JAVA };

struct ctl_kafka_properties {
	enum ctl_kafka_format format;
	char servers[480];    /* as many as fit a line of kcat's file */
	char authority[2048]; /* in PEM; empty: the certificates are the operator's */
};

/** Reads the value of --format into an enum ctl_kafka_format. */
ctl_usage_reader ctl_kafka_read_format;

/** Find the gateways and the authority. Prints any failure. */
enum ctl_exit ctl_kafka_properties_find(struct ctl_options *options,
					struct ctl_kafka_properties *properties);
/** The format of properties that log in as this client; CTL_KAFKA_NONE for any other text. */
enum ctl_kafka_format ctl_kafka_properties_format(const char *text, const char *client);
/** False, after a message, if writing would replace a FILE.pem that does not belong to FILE. */
bool ctl_kafka_properties_can_write(const struct ctl_kafka_properties *properties,
				    const char *path);
/** All but the login, to free(). @param ca_file  where librdkafka will find the authority. */
char *ctl_kafka_properties_text(const struct ctl_kafka_properties *properties, const char *ca_file);
/** Write the file with a client's login, and for librdkafka also FILE.pem. Prints any failure. */
bool ctl_kafka_properties_write(const struct ctl_kafka_properties *properties, const char *path,
				const char *client, const char *secret);

#endif
