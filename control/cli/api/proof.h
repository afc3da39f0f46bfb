/*
 * What the command line shows to a control daemon, the first of these that there is:
 *
 *   a credentials file   to the daemons that it names
 *   the cluster's key    as a pass for a minute, to the daemons of the configuration that names it
 *   the local credential of a node that --endpoints names, to the daemon beside it
 *   nothing              on a Unix socket the kernel says who asks
 *
 * Nothing goes to another machine without TLS, unless a credentials file says `insecure = yes`.
 */
#ifndef CTL_CLI_PROOF_H
#define CTL_CLI_PROOF_H

#include "control/cli/api/api_places.h"

#include "dataplane/keys/keys.h"

/** Zeroed memory shows nothing. */
struct ctl_proof {
	char *file;  /* of credentials; NULL: none */
	char *api;   /* the daemons that it is for, */
	char *ca;    /* and who vouches for them; or NULL */
	char *token; /* that its client got for the secret; or NULL */
	qr_ns token_until;
	char *key_file;			  /* NULL: none */
	struct ctl_api_places key_places; /* whom the key is for */
	struct dp_keys_problem withheld;  /* why something that is here was not shown; or "" */
	bool is_node_down;		  /* the node that would vouch for us at the latest place */
};

/** @param places  loses those that the credentials are not for. Not OK: that has been told. */
enum ctl_exit ctl_proof_init(struct ctl_proof *proof, const struct ctl_options *options,
			     struct ctl_api_places *places);
void ctl_proof_fini(struct ctl_proof *proof);
/**
 * @param ret_header  the value of Authorization, for ctl_secret_free; NULL: there is none.
 * @return false: the credentials cannot be read, which has been told.
 */
bool ctl_proof_show(struct ctl_proof *proof, const struct ctl_api_place *place, char **ret_header);
/**
 * After ctl_proof_show had nothing for this place: whether that is temporary, because the node of
 * this machine is down, or because the daemon has only just begun to listen.
 */
bool ctl_proof_is_late(struct ctl_proof *proof, const struct ctl_api_place *place);

/** The credentials file for these daemons, to free; NULL: there is none. */
char *ctl_proof_find_file(const struct ctl_api_places *places);

#endif
