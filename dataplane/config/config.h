/*
 * The configuration: one INI file, shared by quorated and the CLI. Flag over environment over file.
 * An unknown key or a bad value is an error that names the file, the line, the cause and the mend.
 *
 * Reference with every key, its unit and default: docs/reference/configuration.md.
 */
#ifndef DP_CONFIG_CONFIG_H
#define DP_CONFIG_CONFIG_H

#include "consensus/base/error.h"
#include "consensus/base/ip.h"
#include "consensus/base/log_settings.h"
#include "consensus/seal/policy.h"
#include "consensus/wire/client.h"
#include "consensus/wire/known.h"

#define DP_CONFIG_NODES_MAX 16
#define DP_CONFIG_LOGS_MAX 256
#define DP_CONFIG_PATH_MAX 256
#define DP_CONFIG_DIRECTORY_MAX 184 /* as a value: a line of the file, of 198 bytes, holds it */
#define DP_CONFIG_VOTERS_MAX 7 /* of a log; dataplane/lcore holds it against consensus' bound */
/* What a value of [storage] may be at most; dataplane/lcore holds it against what logs can take. */
#define DP_CONFIG_ENTRY_MAX_BYTES (4u << 20)
#define DP_CONFIG_STRIDE_MAX_BYTES (64u << 20)
#define DP_CONFIG_SEGMENT_MAX_BYTES (2u << 30)
#define DP_CONFIG_LOCAL "./quorate.ini"
#define DP_CONFIG_SYSTEM "/etc/quorate/quorate.ini"
#define DP_CONFIG_CONTROL_LOG "_control" /* names of users' logs do not begin with '_' */

enum dp_profile { DP_PROFILE_DEV, DP_PROFILE_LAB, DP_PROFILE_BARE_METAL };
enum dp_idle { DP_IDLE_ADAPTIVE, DP_IDLE_POLL, DP_IDLE_THRIFTY };
enum dp_link {
	DP_LINK_RING,	   /* nodes of one process */
	DP_LINK_MEMIF,	   /* processes of one machine */
	DP_LINK_HOST,	   /* the host's kernel, at the addresses that clients use, too */
	DP_LINK_AF_PACKET, /* a kernel interface */
	DP_LINK_AF_XDP,
	DP_LINK_PCI, /* a NIC on vfio-pci */
};

/* Two devices without `bond` are in active-backup. */
enum dp_bond_mode { DP_BOND_DEFAULT, DP_BOND_ACTIVE_BACKUP, DP_BOND_LACP };

/* The first of each leaves the choice to the card. */
enum dp_speed {
	DP_SPEED_DEFAULT,
	DP_SPEED_1G,
	DP_SPEED_10G,
	DP_SPEED_25G,
	DP_SPEED_40G,
	DP_SPEED_50G,
	DP_SPEED_100G,
	DP_SPEED_200G,
};
enum dp_fec { DP_FEC_DEFAULT, DP_FEC_OFF, DP_FEC_AUTO, DP_FEC_BASER, DP_FEC_RS };

#define DP_CONFIG_DEVICE_MAX 64
#define DP_CONFIG_DEVICE_ARGS_MAX 128
#define DP_CONFIG_DEVICES_MAX 2

struct dp_devices {
	uint32_t count;
	char names[DP_CONFIG_DEVICES_MAX][DP_CONFIG_DEVICE_MAX];
};

#define DP_CONFIG_NETWORKS_MAX 16

struct dp_networks {
	uint32_t count;
	struct dp_network {
		struct qr_ip ip;
		uint8_t bits;
	} list[DP_CONFIG_NETWORKS_MAX];
};

#define DP_CONFIG_HOST_NAME_MAX 160

/* The addresses of a node that may be written with its host name. */
enum { DP_NAMED_HOST = 1, DP_NAMED_CONTROL = 2, DP_NAMED_DNS = 4, DP_NAMED_KAFKA = 8 };

/** [node N] */
struct dp_node_config {
	/* Of a start, not of the file: */
	bool lost_data;	  /* its directory held more once */
	bool new_cluster; /* no node has ever served */
	bool has_joined; /* it came while the cluster ran: not in the file, or not in all of them */
	qr_node node;
	qr_group generation;   /* tells the holders of one number apart; 0 for the first */
	uint32_t had_replicas; /* when this file was written */
	char data[DP_CONFIG_DIRECTORY_MAX]; /* data directory */
	uint8_t data_anchor_bytes;	    /* of `data` that dp_config_anchor has put in front */
	struct qr_ip host_ip; /* host = ADDRESS:PORT, for clients; core c at PORT + c */
	uint16_t host_port;
	char host_name[DP_CONFIG_HOST_NAME_MAX + 1]; /* empty: `host` is numeric */
	uint8_t named; /* DP_NAMED_*: these addresses are 0.0.0.0 until hosts.h resolves them */
	struct qr_ip loopback; /* the node and its daemon listen here too; none: they do not */
	char device[DP_CONFIG_DEVICE_MAX]; /* interfaces or PCI addresses: see dp_config_devices */
	enum dp_bond_mode bond;
	char device_args[DP_CONFIG_DEVICE_ARGS_MAX]; /* for DPDK's driver; may be empty */
	enum dp_speed speed;
	enum dp_fec fec;
	struct qr_ip ip; /* address = ADDRESS/BITS on that device */
	uint8_t prefix_bits;
	struct qr_ip gateway;
	uint16_t vlan;
	uint8_t priority; /* for leading, 0..100 */
	struct qr_ip
		control_ip;    /* control = ADDRESS:PORT, the HTTP address of its control daemon */
	uint16_t control_port; /* 0: the computed one would be beyond the last port */
	struct wire_address advertise;	       /* `host` as clients outside a NAT reach it */
	struct wire_address advertise_control; /* `control`, likewise */
	struct qr_ip dns_ip;	   /* dns = ADDRESS:PORT, where that daemon answers DNS */
	uint16_t dns_port;	   /* 0: it does not */
	struct wire_address kafka; /* where its Kafka gateway listens; port 0: it has none */
	char advertise_kafka[DP_CONFIG_DIRECTORY_MAX]; /* HOST:PORT for clients; empty: `kafka` */
	char zone[WIRE_NAME_MAX + 1]; /* calls through that daemon prefer it; empty: none */
	char rack[WIRE_NAME_MAX + 1]; /* its failure domain; empty: one of its own */
};

/** [log NAME] */
struct dp_log_config {
	char name[WIRE_NAME_MAX + 1];
	uint32_t partitions;
	qr_nodes replicas; /* members from the beginning */
	qr_nodes standby;  /* host it as well, and wait until they are made members */
	char renamed_from[WIRE_NAME_MAX + 1]; /* empty: a new name means another log */
	struct qr_log_settings settings;
	qr_group first_group; /* assigned in the order of the file, from 1 */
};

struct dp_config {
	/* [cluster] */
	char cluster[WIRE_NAME_MAX + 1];
	enum dp_profile profile;
	qr_nodes removed; /* have no section any more; logs that began on them still name them */

	/* [dataplane] */
	enum dp_idle idle;
	bool idle_is_set;  /* else the profile's default */
	enum dp_link link; /* within `profile` */
	bool link_is_set;
	uint8_t cores;	     /* replication cores per node, 1..16 */
	uint8_t lcores;	     /* threads of the process; 0: cores x nodes hosted here */
	char lcore_list[64]; /* CPUs to pin to, such as 2,3; empty: not pinned (dev) */
	uint16_t peer_port;  /* UDP base between nodes */
	char run_dir[DP_CONFIG_DIRECTORY_MAX]; /* sockets: memif, telemetry, admin */
	uint32_t datagram_max_bytes;	       /* 0: by link */
	uint32_t election_timeout_ms;
	uint32_t heartbeat_ms;
	char family[48]; /* ipv4, ipv6, or an address of either */

	/* [storage] */
	bool direct_io;
	bool erase_expired;
	bool pack;
	uint32_t journal_partitions; /* 0: no journal */
	uint64_t segment_bytes;
	uint64_t stride_bytes;
	uint64_t window_bytes;
	uint32_t windows; /* of a core, at most */
	uint32_t segments_ahead;
	uint64_t ready_bytes;
	uint32_t write_depth;
	uint32_t write_max_bytes;
	uint32_t entry_max_bytes;
	uint32_t record_max_bytes;
	uint32_t sessions_max;
	uint64_t snapshot_bytes;
	uint64_t fill_bytes;  /* a second */
	uint32_t scrub_bytes; /* a second */

	/* [control] */
	qr_nodes control_nodes;	     /* that hold the control log; 0: there is none */
	uint32_t spare;		     /* partitions per core that can be made while running */
	bool spare_is_set;	     /* else 8 with a control log, 0 without one */
	uint32_t default_partitions; /* of logs that users create */
	uint64_t default_retention_bytes;
	uint64_t default_retention_age_ms;
	struct dp_log_config control; /* that log, group 0: one partition, or none at all */
	char archive_credentials[DP_CONFIG_DIRECTORY_MAX]; /* as the file has it; may be empty */

	/* [security] */
	bool has_security; /* there is such a section, or one of its keys is set */
	char security_key_named[DP_CONFIG_DIRECTORY_MAX]; /* as the file has it */
	/* The key file's path; empty: it is relative, and there is no file to be beside. */
	char security_key[DP_CONFIG_PATH_MAX];
	enum seal_mode security_mode; /* the least: the cluster may have been told a higher one */
	uint32_t ticket_life_ms;
	char security_url[DP_CONFIG_DIRECTORY_MAX]; /* no '/' at its end; empty: none is given */

	/* [tls]; each may be empty */
	char tls_certificate[DP_CONFIG_DIRECTORY_MAX];
	char tls_key[DP_CONFIG_DIRECTORY_MAX];
	char tls_ca[DP_CONFIG_DIRECTORY_MAX];
	char tls_client_ca[DP_CONFIG_DIRECTORY_MAX];
	char tls_names[DP_CONFIG_DIRECTORY_MAX]; /* separated by commas */

	/* [services] */
	struct dp_networks services_allow;		  /* empty: the default */
	char services_ca[DP_CONFIG_DIRECTORY_MAX];	  /* PEM file; empty: the system's alone */
	char services_directory[DP_CONFIG_DIRECTORY_MAX]; /* of files to register; empty: none */

	uint32_t node_count;
	struct dp_node_config nodes[DP_CONFIG_NODES_MAX];
	uint32_t log_count;
	struct dp_log_config logs[DP_CONFIG_LOGS_MAX];

	char source[DP_CONFIG_PATH_MAX]; /* the file it came from */
	bool source_is_file;		 /* else `source` only names a text, or is cut off */
};

struct dp_config_problem {
	char text[512]; /* "quorate.ini:12: unknown key 'segmnt': did you mean 'segment'?" */
};

void dp_config_defaults(struct dp_config *config);
/** Read a file over what is there. Errors: QR_NOT_FOUND, QR_CONFIG. */
QR_MUST_USE enum qr_error dp_config_load(struct dp_config *config, const char *path,
					 struct dp_config_problem *ret_problem);
/** Parse INI text: what dp_config_load does with a file's content; `name` stands in errors. */
QR_MUST_USE enum qr_error dp_config_parse(struct dp_config *config, const char *text,
					  const char *name, struct dp_config_problem *ret_problem);
/**
 * After dp_config_parse of a file's text: make its relative paths begin at the file's directory.
 * Those of flags and the environment come later, and begin at the working directory.
 */
QR_MUST_USE enum qr_error dp_config_anchor(struct dp_config *config, const char *path,
					   struct dp_config_problem *ret_problem);
/**
 * Refuse a relative `data` that names another node's directory below the working directory, where
 * release 0.5.0 looked for it. Errors: QR_CONFIG.
 */
QR_MUST_USE enum qr_error dp_config_check_data(const struct dp_node_config *node,
					       struct dp_config_problem *ret_problem);
/** One setting, as "section.key" = value: flags and environment (QUORATE_SECTION_KEY). */
QR_MUST_USE enum qr_error dp_config_set(struct dp_config *config, const char *key,
					const char *value, struct dp_config_problem *ret_problem);
/** Apply the environment. */
QR_MUST_USE enum qr_error dp_config_environment(struct dp_config *config,
						struct dp_config_problem *ret_problem);
/** Check everything that needs more than one key, and fill what profiles decide. */
QR_MUST_USE enum qr_error dp_config_finish(struct dp_config *config,
					   struct dp_config_problem *ret_problem);
/** All steps for a client: the defaults, the file, the environment, and dp_config_finish. */
QR_MUST_USE enum qr_error dp_config_open(struct dp_config *config, const char *path,
					 struct dp_config_problem *ret_problem);
/**
 * Without [security], only loopback is open. If the node has another address, require credentials,
 * provided that there is a key file. Names that are not resolved do not count as loopback.
 * Errors: QR_CONFIG  there is no key file.
 */
QR_MUST_USE enum qr_error dp_config_secure(struct dp_config *config,
					   const struct dp_node_config *node,
					   struct dp_config_problem *ret_problem);
/** The key of an address at which other machines reach the node or its servers; NULL: none. */
const char *dp_config_exposed_key(const struct dp_config *config,
				  const struct dp_node_config *node);
/** dp_config_check_data and dp_config_secure for a server's own nodes. Errors: QR_CONFIG. */
QR_MUST_USE enum qr_error dp_config_prepare_own(struct dp_config *config, qr_nodes own,
						struct dp_config_problem *ret_problem);
/** What _finish checks of a log. The problem does not name the log, here and in the next call. */
QR_MUST_USE enum qr_error dp_config_check_log(const struct dp_config *config,
					      const struct dp_log_config *log,
					      struct dp_config_problem *ret_problem);
/** Whether the log's engine and commit quorum are safe with so many voters. */
QR_MUST_USE enum qr_error dp_config_check_rules(const struct dp_log_config *log, unsigned voters,
						struct dp_config_problem *ret_problem);
/**
 * Where to look when no --config is given: what QUORATE_CONFIG names, else ./quorate.ini, else
 * that of a running `quorate dev`, else /etc/quorate/quorate.ini; NULL: none of them is there.
 */
const char *dp_config_find(void);
/** Where this user's `quorate dev` keeps its configuration. NULL: there is no home. */
const char *dp_config_dev_path(void);
/** Create the missing directories of a configured path. On failure, errno has the cause. */
bool dp_config_make_path(const char *path);

/** Split a value of `device`. The count is 0 unless it names one device, or two different ones. */
struct dp_devices dp_config_devices(const char *text);

/** NULL when there is no such node. */
const struct dp_node_config *dp_config_node(const struct dp_config *config, qr_node node);
/** NULL when the file has no such log. */
const struct dp_log_config *dp_config_log(const struct dp_config *config, const char *name);

/**
 * A node is there from now on; one that the file does not have comes behind the others.
 * @param link_ip  none: as it was. @return NULL: there are too many.
 */
struct dp_node_config *dp_config_place(struct dp_config *config, qr_node node, struct qr_ip host_ip,
				       uint16_t host_port, struct qr_ip link_ip);
/**
 * Prepare for news of a node: drop the section of an earlier holder of its number, or of the node
 * itself if it is gone. Returns true if the node should be placed.
 */
bool dp_config_vacate(struct dp_config *config, qr_node node, qr_group generation, bool is_gone);
/** The nodes that the logs of the file name, the control log's founders included. */
qr_nodes dp_config_named(const struct dp_config *config);
/** A node is removed from now on. */
void dp_config_drop(struct dp_config *config, qr_node node);

/** What an empty partition takes of the disk of each of its nodes. */
uint64_t dp_config_empty_bytes(const struct dp_config *config);

/** The nodes that are in the file. */
qr_nodes dp_config_founders(const struct dp_config *config);

/** The link when a process hosts `hosted`: rings, unless configured, when these are all nodes. */
enum dp_link dp_config_link(const struct dp_config *config, qr_nodes hosted);

/** Set all addresses that the node's section gives by its host name. */
void dp_config_set_named(struct dp_node_config *node, struct qr_ip ip);

struct dp_config_endpoint {
	char text[DP_CONFIG_HOST_NAME_MAX + sizeof(":65535")];
};

/** A key such as "host" as HOST:PORT, with the host name if the file has one. */
struct dp_config_endpoint dp_config_endpoint(const struct dp_node_config *node, const char *key);
/** Where the control daemons listen, as "HOST:PORT," each; to free(). NULL: out of memory. */
char *dp_config_daemons(const struct dp_config *config);
/** Where the nodes listen for clients, separated by commas; to free(). NULL: out of memory. */
char *dp_config_endpoints(const struct dp_config *config);
/**
 * The Unix sockets of this machine's daemons that all users may open, as they may while the cluster
 * has users with a uid. Separated by commas; to free(). NULL: there is none.
 */
char *dp_config_shared_sockets(const struct dp_config *config);

const char *dp_profile_name(enum dp_profile profile);
const char *dp_link_name(enum dp_link link);
/** True if a host name with addresses of both families stands for its IPv6 address. */
bool dp_config_prefers_ipv6(const struct dp_config *config);
const char *dp_idle_name(enum dp_idle idle);

/** The effective configuration as a file that says the same. @return bytes needed without the 0. */
size_t dp_config_print(const struct dp_config *config, char *text, size_t text_bytes);

#endif
