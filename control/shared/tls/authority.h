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
 * The line for a key file by which one key's authority endorses another's. The endorser must be the
 * older one: in the other direction, a leaked key could pose as a server to the newest clients.
 */
char *ctl_authority_endorse(const struct seal_key *older, const struct seal_key *newer);
/** Of all lines in a text, the endorsements that lead from a key back to earlier authorities. */
char *ctl_authority_endorsements(const struct seal_key *key, const char *text);
/** The same of a key file. */
char *ctl_authority_load_endorsements(const struct seal_key *key, const char *key_file);

#endif
