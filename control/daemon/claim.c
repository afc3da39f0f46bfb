/*
 * Claiming a node. The lock is flock(2) on DIRECTORY/lock: the file stays, and means nothing
 * without it. A crash leaves the file and the Unix socket's; the next start uses both again.
 */
#include "control/daemon/claim.h"
#include "control/shared/base/complain.h"

#include "consensus/base/address.h"
#include "dataplane/host/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static void name_paths(const struct dp_config *config, const struct dp_node_config *node,
		       const char *directory, struct ctl_claim *claim)
{
	*claim = (struct ctl_claim){.node = node, .lock = -1};
	(void)snprintf(claim->directory, sizeof(claim->directory), "%s%s",
		       directory != NULL ? directory : node->data,
		       directory != NULL ? "" : "-control");
	(void)snprintf(claim->socket_path, sizeof(claim->socket_path), "%s/control-%u.sock",
		       config->run_dir, node->node);
}

static enum qr_error try_node(const struct dp_config *config, const struct dp_node_config *node,
			      const char *directory, struct ctl_claim *claim)
{
	char path[sizeof(claim->directory) + 8];
	int fd;

	name_paths(config, node, directory, claim);
	(void)snprintf(path, sizeof(path), "%s/lock", claim->directory);
	if (!dp_config_make_path(claim->directory) || !dp_config_make_path(config->run_dir))
		return QR_IO;
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return QR_IO;
	if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		(void)close(fd);
		return QR_LOCKED;
	}
	claim->lock = fd;
	return QR_OK;
}

static enum qr_error complain_of_directories(const struct dp_config *config,
					     const struct ctl_claim *claim, int cause)
{
	ctl_complain("%s or %s cannot be written (%s): give another --state DIRECTORY, or set "
		     "[dataplane] run_dir",
		     claim->directory, config->run_dir, strerrordesc_np(cause));
	return QR_IO;
}

static enum qr_error complain_of_node(const struct dp_config *config, qr_node node)
{
	if (node != 0) {
		ctl_complain("node %u has no section in %s: add [node %u], or give another --node",
			     node, config->source, node);
	} else {
		ctl_complain("no node of %s has an address of this machine: use --node N",
			     config->source);
	}
	return QR_NOT_FOUND;
}

static enum qr_error take_named(const struct dp_config *config, qr_node number,
				const char *directory, struct ctl_claim *claim)
{
	const struct dp_node_config *node = dp_config_node(config, number);
	enum qr_error error;

	if (node == NULL)
		return complain_of_node(config, number);
	error = try_node(config, node, directory, claim);
	if (error == QR_IO)
		return complain_of_directories(config, claim, errno);
	if (error == QR_LOCKED) {
		ctl_complain("node %u has a control daemon already: it locks %s/lock", number,
			     claim->directory);
	}
	return error;
}

static bool is_here(const struct dp_node_config *node)
{
	return !qr_ip_is_none(node->host_ip) && dp_listener_is_local(node->host_ip);
}

enum qr_error ctl_claim_take(const struct dp_config *config, qr_node node, const char *directory,
			     struct ctl_claim *ret_claim)
{
	unsigned here = 0;

	if (node != 0)
		return take_named(config, node, directory, ret_claim);
	for (uint32_t i = 0; i < config->node_count; i++) {
		enum qr_error error;

		if (!is_here(&config->nodes[i]))
			continue;
		here++;
		error = try_node(config, &config->nodes[i], directory, ret_claim);
		if (error == QR_OK)
			return QR_OK;
		if (error == QR_IO)
			return complain_of_directories(config, ret_claim, errno);
	}
	if (here == 0)
		return complain_of_node(config, 0);
	ctl_complain("all %u nodes of this machine have a control daemon already", here);
	return QR_LOCKED;
}

enum qr_error ctl_claim_look(const struct dp_config *config, qr_node node, const char *directory,
			     struct ctl_claim *ret_claim)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *one = &config->nodes[i];

		if (node == 0 ? !is_here(one) : one->node != node)
			continue;
		name_paths(config, one, directory, ret_claim);
		return QR_OK;
	}
	return complain_of_node(config, node);
}

void ctl_claim_drop(struct ctl_claim *claim)
{
	if (claim->lock >= 0)
		(void)close(claim->lock);
	claim->lock = -1;
}
