/*
 * The server's arithmetic of SCRAM (RFC 5802), with SHA-256 and SHA-512. Any thread.
 *
 * A verifier is the text that the control state keeps for a password. Guessing against it costs
 * far less than against argon2id.
 */
#ifndef CTL_GATE_SCRAM_H
#define CTL_GATE_SCRAM_H

#include "consensus/seal/cipher.h"

#include <jansson.h>

/** A verifier for both hashes, with a new salt; a new reference. NULL: GnuTLS has failed. */
json_t *ctl_scram_verifier(const char *password);
/**
 * A verifier for one hash; a new reference. NULL: the credential is malformed.
 * @param hex  two bytes of iterations, SaltedPassword, and the salt. Or the stored form: "=" and
 *             base64url of the iterations, StoredKey, ServerKey and the salt.
 */
json_t *ctl_scram_import(const char *hex, bool is_sha512);
/** The verifier of a user or client, which may be NULL. An imported one takes precedence. */
const char *ctl_scram_of(const json_t *holder, bool is_sha512);
/** Returns 0 if the text is no verifier. */
unsigned ctl_scram_iterations(const char *text, bool is_sha512);
/**
 * The end of the server's first message: "s=SALT,i=ITERATIONS". A new reference.
 * @param text   the verifier.
 * @param decoy  gives the salt if that is "", so that the answer does not reveal that.
 */
json_t *ctl_scram_challenge(const char *text, bool is_sha512, const struct seal_secret *decoy);
/**
 * Check a client's proof of the AuthMessage. A verifier of "" takes as long.
 * @return the server's final message, a new reference. NULL: the proof is wrong.
 */
json_t *ctl_scram_conclude(const char *text, bool is_sha512, const char *message,
			   const char *proof);

#endif
