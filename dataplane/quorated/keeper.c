/*
 * The key file and the local credential in the main loop; see keeper.h. Owns the listening sockets,
 * whose names go away with the process, however that ends.
 */
#include "dataplane/quorated/keeper.h"

#include "consensus/base/address.h"
#include "dataplane/keys/local.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHORTAGE_MS 20 /* between two looks whether a descriptor is free again */

void dp_keeper_init(struct dp_keeper *keeper, struct dp_process *process,
		    const struct dp_config *config, qr_nodes hosted)
{
	*keeper = (struct dp_keeper){.process = process,
				     .config = config,
				     .hosted = hosted,
				     .mode = dp_process_mode(process)};
	for (unsigned i = 0; i < DP_KEEPER_LISTENERS_MAX; i++)
		keeper->listeners[i] = -1;
}

/** Any user can take the name first. That gains nothing, and must not keep a node from serving. */
static void listen_for(struct dp_keeper *keeper, uint32_t position)
{
	const struct dp_node_config *node = &keeper->config->nodes[position / 2];
	struct qr_ip ip = position % 2 == 0 ? node->host_ip : node->loopback;
	char address[QR_ADDRESS_BYTES];
	enum qr_error error;

	if (!qr_nodes_has(keeper->hosted, node->node) || keeper->listeners[position] >= 0 ||
	    qr_ip_is_none(ip))
		return;
	error = dp_keys_local_listen(ip, node->host_port, &keeper->listeners[position]);
	if (error == QR_OK || qr_nodes_has(keeper->unserved, node->node))
		return;
	keeper->unserved |= qr_nodes_of(node->node);
	dp_warn("node %u cannot give local programs their credential at "
		"@quorate/%s (%s; 'ss -xlp' shows which process has it): it keeps trying",
		node->node, qr_address_print(ip, node->host_port, address), qr_error_text(error));
}

static void let_pass(const char *path)
{
	const mode_t pass = S_IXGRP | S_IXOTH;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct stat status;

	if (fd < 0)
		return;
	if (fstat(fd, &status) == 0 && status.st_uid == geteuid() &&
	    (status.st_mode & pass) != pass)
		(void)fchmod(fd, (status.st_mode & ALLPERMS) | pass);
	(void)close(fd);
}

/**
 * The control daemon of a secured cluster gives roles to local users, who have to reach its socket.
 * They can neither list run_dir nor use anything else in it.
 */
static void open_way(const struct dp_config *config)
{
	char above[32];
	int length = snprintf(above, sizeof(above), "/tmp/quorate-%u", getuid());

	if (config->control_nodes == 0)
		return;
	if (strncmp(config->run_dir, above, (size_t)length) == 0 && config->run_dir[length] == '/')
		let_pass(above);
	let_pass(config->run_dir);
}

int dp_keeper_tend(struct dp_keeper *keeper)
{
	qr_ns now_ns = dp_clock_now();

	if (keeper->mode != dp_process_mode(keeper->process)) {
		keeper->mode = dp_process_mode(keeper->process);
		keeper->look_at_ns = 0;
		dp_warn("security is now %s", dp_process_describe_security(keeper->process).text);
	}
	if (now_ns < keeper->look_at_ns)
		return (int)((keeper->look_at_ns - now_ns) / QR_MS) + 1;
	keeper->look_at_ns = now_ns + (qr_ns)DP_SECURITY_WATCH_MS * QR_MS;
	dp_process_watch_security(keeper->process);
	/*
	 * While the mode is off other nodes may lack the key, and a pass would be of no use there.
	 */
	if (keeper->mode == SEAL_MODE_OFF) {
		dp_keeper_fini(keeper);
	} else {
		for (uint32_t i = 0; i < 2 * keeper->config->node_count; i++)
			listen_for(keeper, i);
		open_way(keeper->config);
	}
	return DP_SECURITY_WATCH_MS;
}

unsigned dp_keeper_descriptors(const struct dp_keeper *keeper, int *fds)
{
	unsigned count = 0;

	for (unsigned i = 0; i < DP_KEEPER_LISTENERS_MAX; i++) {
		if (keeper->listeners[i] >= 0)
			fds[count++] = keeper->listeners[i];
	}
	return count;
}

void dp_keeper_serve(const struct dp_keeper *keeper, int fd)
{
	/* Without a descriptor for it the caller waits on, and poll returns at once. */
	if (!dp_keys_local_serve(fd, dp_process_keys(keeper->process),
				 keeper->config->ticket_life_ms))
		(void)poll(NULL, 0, SHORTAGE_MS);
}

void dp_keeper_fini(struct dp_keeper *keeper)
{
	for (unsigned i = 0; i < DP_KEEPER_LISTENERS_MAX; i++) {
		if (keeper->listeners[i] >= 0)
			(void)close(keeper->listeners[i]);
		keeper->listeners[i] = -1;
	}
}
