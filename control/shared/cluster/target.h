/*
 * Whom to talk to: the cluster's name and the addresses of nodes, from --endpoints and --cluster,
 * from the configuration, or from both (endpoints go over the configuration's addresses).
 */
#ifndef CTL_CLUSTER_TARGET_H
#define CTL_CLUSTER_TARGET_H

#include "control/shared/base/complain.h"

#include "consensus/wire/client.h"
#include "dataplane/config/config.h"

#define CTL_TARGET_NODES_MAX DP_CONFIG_NODES_MAX

/** What was said of it, all of it borrowed. */
struct ctl_target_choice {
	const char *config;    /* NULL: QUORATE_CONFIG, ./quorate.ini, /etc/quorate/quorate.ini */
	const char *endpoints; /* HOST:PORT[,...]; NULL: from the configuration */
	const char *cluster;   /* NULL: from the configuration */
	qr_ns timeout;	       /* for resolving host names; 0: ten seconds */
};

struct ctl_target {
	char cluster[WIRE_NAME_MAX + 1];
	bool discovered;       /* nodes have numbers and cores; else only addresses are known */
	const char *endpoints; /* with their host names; NULL: the configuration has none */
	bool has_names;	       /* among the endpoints, so their addresses may change */
	uint32_t node_count;
	struct wire_endpoint nodes[CTL_TARGET_NODES_MAX];
	struct dp_config *config; /* NULL: none was read */
	char *hosts;		  /* the configuration's endpoints; owned */
};

/** Fill `ret_target`, to be given to ctl_target_fini. What is wrong has been told when not OK. */
enum ctl_exit ctl_target_init(struct ctl_target *ret_target,
			      const struct ctl_target_choice *choice);
void ctl_target_fini(struct ctl_target *target);

struct dp_reason;

/**
 * Replace the nodes by today's addresses of `endpoints`, of which there may be none.
 * @param ret_problem  describes a name that did not resolve; else empty.
 */
void ctl_target_resolve(struct ctl_target *target, qr_ns timeout, struct dp_reason *ret_problem);

/**
 * Whether the kernel has a way to any of the nodes; sends nothing. Tells the cause if not.
 * @param may_come  a network that is not there yet is no fault, for who goes on trying.
 */
enum ctl_exit ctl_target_check_way(const struct ctl_target *target, bool may_come);
/** Tell that the kernel takes no datagram for an address. @param cause  its errno. */
void ctl_target_complain_of_way(struct qr_ip ip, uint16_t port, int cause);

/** Where the configuration is, or NULL: nowhere. */
const char *ctl_target_config_path(const struct ctl_target_choice *choice);
/**
 * The configuration alone, to free(). NULL: there is none or it is wrong, which has been told.
 * @param needed  false: that there is none is no error, and is not told.
 */
struct dp_config *ctl_target_config(const struct ctl_target_choice *choice, bool needed,
				    enum ctl_exit *ret_exit);
/** The same if there is a sound one; nothing is told. */
struct dp_config *ctl_target_peek_config(const struct ctl_target_choice *choice);
/**
 * Wait for the address of a server's own host name, and apply dp_config_prepare_own.
 * Errors, already printed: QR_NOT_FOUND, QR_CONFIG.
 */
QR_MUST_USE enum qr_error ctl_target_prepare_own(struct dp_config *config, qr_node own);
/** The file with the archive's credentials, to free(). NULL: the environment has them. */
char *ctl_target_bucket_credentials(const struct dp_config *config);

#endif
