/*
 * The administration socket: RUN_DIR/admin-PREFIX.sock, SOCK_SEQPACKET, one packet a command, one
 * packet an answer, both text. Only root and the user that the process runs as are let in.
 *
 *   links                  the links of the hosted nodes and their state
 *   link down NODE PEER    neither send to PEER nor take from it, for maintenance
 *   link up NODE PEER
 *   ports                  counters of the hosted nodes' ports
 *   scrub start NODE RATE  read all logs of NODE now, RATE bytes a second (0: no bound)
 *   scrub status NODE N    what that pass has seen of the node's logs, from number N on
 *   figures NODE N         what NODE's cores have counted and measured, from item N on: figures.h
 *   cache NODE             the answer carries a descriptor of NODE's read caches, for its gateway
 *   node set NODE IP PORT LINK_IP|-
 *                          another node came, or moved: clients find it at IP and PORT, and the
 *                          nodes of a network device at LINK_IP
 *   node gone NODE         it left the cluster for good; for a later holder of the number, this
 *                          is `node set NODE gone generation GENERATION`
 *   node list              what was told so, in these words without `node set`, or "NODE gone"
 *   node resolved NODE IP  the node's host name has this address now; that is not stored
 *   log open GROUP NAME PARTITION HOSTS FOUNDERS DURABILITY RETENTION_BYTES RETENTION_AGE_MS [old]
 *                          know this partition, and host it if the node is among HOSTS; more of
 *                          them follow in lines of their own, from GROUP on
 *   log close GROUP...     they are deleted, with their files; a number is never used again
 *   log list [FIRST]       the partitions that the node knows
 *   log version            a word that changes with that list, and with each start
 *   log capacity           the most partitions for which the node has the memory
 *   log room COUNT         whether the node's memory bears so many partitions more
 *   log own                the names with '_' in front that `log open` accepts
 *   log lost GROUP         for a node whose data was lost: see below
 *   layout                 the version of the node's logs and nodes (dataplane/lcore/layout.h)
 *   layout set SEEN VERSION
 *                          they are now those of VERSION; lines of "deleted FIRST LAST" follow.
 *                          Refused if the version is no longer SEEN: a peer's layout has come since
 *   layout deleted FIRST   up to 1,024 lines of "deleted FIRST LAST", from that position on
 *   layout archive [TIMELINE]
 *                          get or set the archive for which the node keeps entries; 0: none
 *   policy set MODE FLOOR [HASH:OFFSET ...]
 *                          how strict the hosted nodes are, and which tickets are void; they
 *                          remember it. The configuration's mode holds where it is higher
 *   policy get             what they remember, in these words (dataplane/lines/security.h)
 *   policy certificate NODE SECONDS
 *                          when the certificate of the node's daemon expires, for status; or 0
 *   denials                take what they have refused since it was last asked, a line each
 *
 *   before INSTANT ...     any of these, unless it is INSTANT by now, in ns of CLOCK_MONOTONIC
 *
 * A command whose sender has gone is not carried out: what was right when it was sent, such as that
 * a node gives up a replica, may be wrong by now. Nor is one that has waited here beyond INSTANT.
 *
 * `scrub status` answers with a line of the node and one for each log, as many as fit:
 *
 *   node 1 pass 81472 running rate 0            or `ended`; pass 0: there was none
 *   group 1 events/0 state done reason OK verified 8192 passed 8192 total 8192
 *       damaged 1 repaired 1 lost 0 unheard 0   (on the same line); with "lost", then for the
 *                                               first of them " at INDEX NEXT"
 *   next 17                                     more logs: ask for them
 *
 * `log` and `node` commands are for all hosted nodes, each of which remembers what it was told over
 * restarts.
 * HOSTS and FOUNDERS are lists such as 1,2,3; a host that is no founder waits until a leader makes
 * it a member. DURABILITY is quorum or memory; 0 is no retention. GROUP is 65536 or more, and given
 * out once in the life of a cluster; or it is that of a log of the configuration, which is changed
 * so, and whose retention can be "-": as configured. `log open` can be repeated: the same again
 * changes nothing, other HOSTS and retention take effect (a node that is no host any more removes
 * its replica), anything else is refused. While a replica is being removed it cannot come back:
 * "ask again". Of several partitions each is for itself: the answer names the first that was
 * refused. `log close` closes all of its groups or none. Both take up to DP_LINES_AT_A_TIME.
 *
 * `log list` answers with a line of the node and one for each partition, in the words of `log
 * open` (dataplane/lines/lines.h prints and reads them):
 *
 *   spare 7 of 8                                partitions that this node can still host; then
 *                                               " lost GROUP", if its data was lost
 *   65536 events 0 1,2,3 1,2,3 quorum 0 0 state open
 *   65537 events 1 1,2,3 1,2,3 quorum 0 0 state failed REASON IN WORDS
 *   next 40                                     more: ask for them
 *
 * A partition that is known here and hosted elsewhere is `open`, too; `closing` until its files are
 * gone.
 *
 * Of a node that was started with --lost-data nobody knows which of the logs that it is told to
 * open are new, and of which it has forgotten what it promised: it counts for nothing in any until
 * the others have filled it. `log lost GROUP` says that no number from GROUP on had been given out
 * when the data was lost. `old` says of one partition that it is not new, whatever its number.
 *
 * An answer begins with "ok" or "error: ".
 */
#ifndef DP_QUORATED_COMMANDS_H
#define DP_QUORATED_COMMANDS_H

#include "dataplane/lcore/host.h"

#define DP_COMMAND_MAX (64u << 10)
#define DP_COMMAND_ANSWER_MAX 8192
#define DP_COMMAND_CLIENTS_MAX 8

struct dp_command_server {
	struct dp_process *process;
	qr_nodes hosted;
	unsigned host_count;
	struct dp_host *hosts[QR_NODE_MAX]; /* those nodes, ascending */
	qr_ns opened_ns; /* CLOCK_MONOTONIC: no other process of this node has the same */
	char path[108];
	int listener;			     /* -1: closed */
	int clients[DP_COMMAND_CLIENTS_MAX]; /* -1: free */
};

/**
 * Carry out one command, which is taken apart.
 * @param answer  DP_COMMAND_ANSWER_MAX bytes. Context: the main thread.
 * @return a descriptor to send with the answer, which the caller must not close; or -1.
 */
int dp_command_run(const struct dp_command_server *server, char *command, char *answer);

/** Errors: QR_IO, QR_PORT_TAKEN. */
QR_MUST_USE enum qr_error dp_command_open(struct dp_command_server *server,
					  struct dp_process *process, qr_nodes hosted,
					  const char *run_dir, struct dp_problem *ret_problem);
/** Make the socket again if somebody has cleaned up in run_dir: nobody could reach it any more. */
void dp_command_listen_again(struct dp_command_server *server, const char *run_dir);
/** Descriptors to poll, at most 1 + DP_COMMAND_CLIENTS_MAX. @return how many. */
unsigned dp_command_descriptors(const struct dp_command_server *server, int *fds);
/** One of them is readable. Never waits. */
void dp_command_serve(struct dp_command_server *server, int fd);
/** Takes one that was never opened but zeroed. */
void dp_command_close(struct dp_command_server *server);

#endif
