/*
 * This machine's own node: its section of the configuration file, and its systemd units.
 */
#ifndef CTL_CLI_CONFIG_OWN_H
#define CTL_CLI_CONFIG_OWN_H

#include "control/cli/arguments.h"

#define CTL_OWN_CONFIG "/etc/quorate/quorate.ini" /* of the units */
#define CTL_OWN_PORT 7100u			  /* of a node that has its machine to itself */
#define CTL_OWN_KAFKA_PORT 9092u

/** Of `node expose`, `node invite`, `node join` and `config init`. */
struct own_arguments {
	const char *host;
	const char *device;
	const char *bond;
	const char *address;
	const char *rack;
	const char *advertise;
	const char *advertise_control;
	const char *data;
	const char *code; /* of an invitation */
	qr_ns life;	  /* of an invitation; 0: the default */
	bool kafka;
	bool no_rebalance;
	bool start;
};

/** --device, --bond, --address, --rack, --kafka and --set. */
extern const struct ctl_usage_item ctl_own_items[];
/** Reads ADDRESS:PORT, as the file takes it. */
ctl_usage_reader ctl_own_read_endpoint;
/** Likewise for the one `host` of a command, whose port may be left out. */
ctl_usage_reader ctl_own_read_host;
/** Refuses values that the file would not take. */
void ctl_own_check(void *arguments, const struct argp_state *state);

/**
 * Set a key in a configuration's text, and add its section if that is missing. All else stays.
 * @param text   of the heap.
 * @param value  NULL: nothing changes.
 */
void ctl_own_set(char **text, const char *section, const char *key, const char *value);
/** Likewise, all that the command's options say about the node. */
void ctl_own_apply(char **text, qr_node node, const struct ctl_arguments *arguments);
/** Whether the text is a valid configuration. If not, the first problem has been told. */
bool ctl_own_is_valid(const char *text, const char *file);
/** Replace the file in one step. It keeps its mode. False: why not has been told. */
bool ctl_own_write(const char *file, const char *text);

/** Whether this process can run a node of the packaged configuration as services. */
bool ctl_own_has_units(void);
/** Run systemctl on the node's units. @param option  or "--". @return whether it exits with 0. */
bool ctl_own_systemctl(const char *verb, const char *option, qr_node node);
/** Enable the node's units, and restart them. False: systemctl has said why. */
bool ctl_own_restart_units(qr_node node);
/** Likewise the unit of its Kafka gateway. Returns false after printing the reason. */
bool ctl_own_restart_gateway(qr_node node);

#endif
