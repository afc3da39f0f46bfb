/*
 * Invitations: short-lived codes with which a new machine obtains the cluster's keys over a network
 * that it cannot trust. docs/formats/sealed.md describes the exchange.
 *
 * A code follows from a key of the cluster, so issuing one stores nothing, and every daemon can
 * check it. The control state remembers which codes were used.
 *
 * Any thread, after seal_start. Give structs with secrets to seal_wipe.
 */
#ifndef CTL_TOKEN_INVITATION_H
#define CTL_TOKEN_INVITATION_H

#include "consensus/seal/keyring.h"

#include <jansson.h>

#define CTL_INVITATION_DIGITS 40
#define CTL_INVITATION_NUMBER_MAX ((UINT64_C(1) << 48) - 1)

struct ctl_invitation {
	uint64_t number; /* public: the expiry in seconds since 1970, and then 16 random bits */
	struct seal_secret secret;
};

/** The invitation that a key gives this number. */
struct ctl_invitation ctl_invitation_derive(const struct seal_key *key, uint64_t number);
/** A new invitation. */
struct ctl_invitation ctl_invitation_issue(const struct seal_key *key, uint64_t expiry_s);
uint64_t ctl_invitation_expiry_s(const struct ctl_invitation *invitation);

/** The code for people: hexadecimal digits in groups. To ctl_secret_free. */
char *ctl_invitation_print(const struct ctl_invitation *invitation);
/** Case, hyphens and spaces do not matter. @return false if the text is no code. */
QR_MUST_USE bool ctl_invitation_read(const char *text, struct ctl_invitation *ret_invitation);

/**
 * The new machine adds `invitation`, `public_key` and `proof` to its request.
 * @param seed         random; the same seed, code and request give the same keys.
 * @param ret_private  opens the answer.
 */
void ctl_invitation_sign(const struct ctl_invitation *invitation, json_t *request,
			 const struct seal_secret *seed, struct seal_secret *ret_private);
/**
 * Whether a request was signed with an invitation under the ring's only key, and is unchanged. No
 * request counts during a rotation, because a holder of the old key would receive the new one.
 */
QR_MUST_USE bool ctl_invitation_verify(const struct seal_keyring *ring, const json_t *request,
				       struct ctl_invitation *ret_invitation);
/** Encrypt a text for the signer of a verified request. To free(). */
char *ctl_invitation_seal(const struct ctl_invitation *invitation, const json_t *request,
			  const char *text);
/** @return the text, to ctl_secret_free; NULL if the sender did not know the code. */
char *ctl_invitation_open(const struct ctl_invitation *invitation,
			  const struct seal_secret *private_key, const char *sealed);

#endif
