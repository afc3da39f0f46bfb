/*
 * `quorated --key-for USER`: what root does for a service that may not write /etc. It makes the key
 * file of a first start, and gives it, or the one that an operator has copied there, to that user.
 * It also records the disk of a node without peers (witness.c).
 *
 * It does nothing in a directory that somebody else may write, where the name could lead to any
 * file, and gives nothing away that is no key file.
 */
#include "dataplane/quorated/owner.h"

#include "dataplane/keys/keys.h"
#include "dataplane/lcore/security.h"
#include "dataplane/quorated/witness.h"

#include <errno.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_roots_alone(const char *path)
{
	char copy[DP_CONFIG_PATH_MAX];
	struct stat status;

	(void)snprintf(copy, sizeof(copy), "%s", path);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
	return stat(dirname(copy), &status) == 0 && status.st_uid == 0 &&
	       (status.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

enum dp_exit dp_owner_give_key(const struct dp_options *options, const struct dp_config *config)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
	const struct passwd *user = getpwnam(options->key_for);
	const char *path = config->security_key;
	struct dp_keys_problem unread;
	struct dp_problem problem;
	struct seal_keyring ring;
	enum qr_error error;

	if (user == NULL) {
		dp_warn("there is no user '%s': 'systemd-sysusers' creates the "
			"user of the units",
			options->key_for);
		return DP_EXIT_USAGE;
	}
	if (is_roots_alone(config->source))
		dp_witness_record(config, options->nodes);
	dp_keys_hide();
	if (!is_roots_alone(path))
		return DP_EXIT_OK;
	if (dp_security_found(config, options->nodes, &problem) != QR_OK) {
		dp_warn("%s", problem.text);
		return DP_EXIT_FAILED;
	}
	error = dp_keys_load(path, &ring, &unread); /* the start tells what is wrong with it */
	seal_wipe(&ring, sizeof(ring));
	if (error != QR_OK || lchown(path, user->pw_uid, user->pw_gid) == 0)
		return DP_EXIT_OK;
	dp_warn("the owner of %s cannot be changed to '%s': %s", path, options->key_for,
		strerrordesc_np(errno));
	return DP_EXIT_FAILED;
}
