/*
 * The cluster's own certificate authority. Its key follows from the cluster's key, so every holder
 * of the key file can issue certificates, and nothing else must be stored or agreed on.
 *
 * A new key brings a new authority, which the previous one endorses with a cross-certificate. The
 * key file keeps the latest endorsements as comments, and servers send them with their chain. So
 * clients that trust an earlier authority keep working. An endorsement is public, and gives the
 * earlier key no power over a client that trusts only a later authority.
 *
 * No state; any thread. Texts are for free().
 */
#ifndef CTL_TLS_AUTHORITY_H
#define CTL_TLS_AUTHORITY_H

#include "consensus/seal/keyring.h"

#include <gnutls/gnutls.h>

#define CTL_ENDORSEMENTS_MAX 4 /* Java follows at most five intermediate certificates */

/** The certificate in PEM of the authority of the key in use. NULL: the file is unusable. */
char *ctl_authority_load(const char *key_file);
/**
 * Add a new key and its certificate chain to a server's credentials.
 * @param names  host names and addresses, separated by commas.
 * @return as ctl_authority_load.
 */
char *ctl_authority_issue(const char *key_file, const char *names,
			  gnutls_certificate_credentials_t credentials);

/**
 * The lines for a key file that lead from the ring's first key back to earlier authorities.
 * @param text  has the lines that are known so far; any other line is ignored.
 */
char *ctl_authority_endorse(const struct seal_keyring *ring, const char *text);
/** The same with the lines of a key file. */
char *ctl_authority_endorse_file(const struct seal_keyring *ring, const char *key_file);

#endif
