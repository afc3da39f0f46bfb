/*
 * The cryptography of invitations. The code authenticates both sides. The key of the answer also
 * depends on an exchange of one-time X25519 keys, so a code that later leaks from a shell's history
 * does not open a recorded answer. Owns nothing.
 */
#include "control/shared/token/invitation.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/secret.h"

#include "consensus/base/assert.h"

#include <ctype.h>
#include <endian.h>
#include <nettle/curve25519.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_BYTES 6
#define SECRET_BYTES 14 /* of the code; the rest of `secret` is zero */
#define RANDOM_BITS 16
#define GROUP_BYTES 4

_Static_assert(2 * (NUMBER_BYTES + SECRET_BYTES) == CTL_INVITATION_DIGITS, "a code is in hex");
_Static_assert(CURVE25519_SIZE == SEAL_SECRET_BYTES, "a secret holds a private key");

static const uint8_t nonce[SEAL_NONCE_BYTES]; /* Each key encrypts one text. */

/* ---- the code ---- */

struct ctl_invitation ctl_invitation_derive(const struct seal_key *key, uint64_t number)
{
	uint64_t context = htobe64(number);
	struct ctl_invitation invitation = {
		.number = number,
		.secret = seal_derive(&key->secret, "invitation",
				      (struct qr_span){(const uint8_t *)&context, sizeof(context)}),
	};

	memset(invitation.secret.bytes + SECRET_BYTES, 0, SEAL_SECRET_BYTES - SECRET_BYTES);
	return invitation;
}

struct ctl_invitation ctl_invitation_issue(const struct seal_key *key, uint64_t expiry_s)
{
	uint16_t random;

	ctl_secret_fill(&random, sizeof(random));
	return ctl_invitation_derive(key, expiry_s << RANDOM_BITS | random);
}

uint64_t ctl_invitation_expiry_s(const struct ctl_invitation *invitation)
{
	return invitation->number >> RANDOM_BITS;
}

char *ctl_invitation_print(const struct ctl_invitation *invitation)
{
	char *code = ctl_heap_take(2, CTL_INVITATION_DIGITS);
	char *at = code;

	for (unsigned i = 0; i < NUMBER_BYTES + SECRET_BYTES; i++) {
		uint8_t byte = i < NUMBER_BYTES
				       ? (uint8_t)(invitation->number >> 8 * (NUMBER_BYTES - 1 - i))
				       : invitation->secret.bytes[i - NUMBER_BYTES];

		at += sprintf(at, "%s%02x", i != 0 && i % GROUP_BYTES == 0 ? "-" : "", byte);
	}
	return code;
}

bool ctl_invitation_read(const char *text, struct ctl_invitation *ret_invitation)
{
	struct ctl_invitation read = {0};
	unsigned count = 0;

	for (; *text != '\0'; text++) {
		unsigned digit = (unsigned)strtoul((char[]){*text, '\0'}, NULL, 16);

		if (*text == '-' || *text == ' ')
			continue;
		if (!isxdigit((unsigned char)*text) || count == CTL_INVITATION_DIGITS)
			return false;
		if (count < 2 * NUMBER_BYTES) {
			read.number = read.number << 4 | digit;
		} else {
			uint8_t *byte = &read.secret.bytes[count / 2 - NUMBER_BYTES];

			*byte = (uint8_t)((unsigned)*byte << 4 | digit);
		}
		count++;
	}
	if (count == CTL_INVITATION_DIGITS)
		*ret_invitation = read;
	return count == CTL_INVITATION_DIGITS;
}

/* ---- the request ---- */

/* It covers all other members of the request. To free(). */
static char *proof_of(const struct ctl_invitation *invitation, const json_t *request)
{
	json_t *covered = json_copy((json_t *)request);
	uint8_t hash[CTL_SECRET_HASH_BYTES];
	struct seal_secret proof;
	char *text;

	(void)json_object_del(covered, "proof");
	text = json_dumps(covered, JSON_COMPACT | JSON_SORT_KEYS);
	QR_ASSERT(text != NULL);
	ctl_secret_hash(text, strlen(text), hash);
	proof = seal_derive(&invitation->secret, "join request",
			    (struct qr_span){hash, sizeof(hash)});
	free(text);
	json_decref(covered);
	return ctl_base64url(proof.bytes, sizeof(proof.bytes));
}

void ctl_invitation_sign(const struct ctl_invitation *invitation, json_t *request,
			 const struct seal_secret *seed, struct seal_secret *ret_private)
{
	uint8_t public_key[CURVE25519_SIZE];
	char *text = proof_of(invitation, request);

	*ret_private = seal_derive(seed, "join key",
				   (struct qr_span){(const uint8_t *)text, strlen(text)});
	free(text);
	curve25519_mul_g(public_key, ret_private->bytes);
	text = ctl_base64url(public_key, sizeof(public_key));
	ctl_json_set(request, "invitation", ctl_json_whole(invitation->number));
	ctl_json_set(request, "public_key", json_string(text));
	free(text);
	text = proof_of(invitation, request);
	ctl_json_set(request, "proof", json_string(text));
	free(text);
}

bool ctl_invitation_verify(const struct seal_keyring *ring, const json_t *request,
			   struct ctl_invitation *ret_invitation)
{
	struct ctl_invitation invitation;
	bool is_valid;
	char *proof;

	if (ring->count != 1 ||
	    ctl_base64url_size(ctl_json_word(request, "public_key")) != CURVE25519_SIZE)
		return false;
	invitation = ctl_invitation_derive(&ring->keys[0], ctl_json_number(request, "invitation"));
	proof = proof_of(&invitation, request);
	is_valid = ctl_secret_is_same(proof, ctl_json_word(request, "proof"));
	if (is_valid)
		*ret_invitation = invitation;
	ctl_secret_free(proof);
	seal_wipe(&invitation, sizeof(invitation));
	return is_valid;
}

/* ---- the answer: the daemon's public key, the encrypted text, and the tag ---- */

static void agree(struct seal_cipher *cipher, const struct ctl_invitation *invitation,
		  const struct seal_secret *private_key, const uint8_t *public_key)
{
	struct seal_secret secret;

	curve25519_mul(secret.bytes, private_key->bytes, public_key);
	secret = seal_derive(&invitation->secret, "join answer",
			     (struct qr_span){secret.bytes, sizeof(secret.bytes)});
	seal_cipher_init(cipher, &secret);
	seal_wipe(&secret, sizeof(secret));
}

char *ctl_invitation_seal(const struct ctl_invitation *invitation, const json_t *request,
			  const char *text)
{
	const char *encoded = ctl_json_word(request, "public_key");
	size_t text_bytes = strlen(text);
	size_t key_bytes = 0;
	uint8_t *public_key = ctl_base64url_read(encoded, strlen(encoded), &key_bytes);
	uint8_t *bytes = ctl_heap_take(CURVE25519_SIZE + text_bytes + SEAL_TAG_BYTES, 1);
	struct seal_secret private_key;
	struct seal_cipher cipher;
	char *sealed;

	QR_ASSERT(key_bytes == CURVE25519_SIZE);
	ctl_secret_fill(private_key.bytes, sizeof(private_key.bytes));
	curve25519_mul_g(bytes, private_key.bytes);
	agree(&cipher, invitation, &private_key, public_key);
	seal_encrypt(&cipher,
		     &(struct seal_job){.nonce = nonce,
					.associated = {bytes, CURVE25519_SIZE},
					.text = {(const uint8_t *)text, text_bytes},
					.out = bytes + CURVE25519_SIZE},
		     bytes + CURVE25519_SIZE + text_bytes);
	sealed = ctl_base64url(bytes, CURVE25519_SIZE + text_bytes + SEAL_TAG_BYTES);
	seal_wipe(&private_key, sizeof(private_key));
	seal_wipe(&cipher, sizeof(cipher));
	free(public_key);
	free(bytes);
	return sealed;
}

char *ctl_invitation_open(const struct ctl_invitation *invitation,
			  const struct seal_secret *private_key, const char *sealed)
{
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(sealed, strlen(sealed), &size_bytes);
	struct seal_cipher cipher;
	char *text = NULL;

	if (bytes != NULL && size_bytes >= CURVE25519_SIZE + SEAL_TAG_BYTES) {
		size_t text_bytes = size_bytes - CURVE25519_SIZE - SEAL_TAG_BYTES;

		text = ctl_heap_take(text_bytes + 1, 1);
		agree(&cipher, invitation, private_key, bytes);
		if (!seal_decrypt(&cipher,
				  &(struct seal_job){.nonce = nonce,
						     .associated = {bytes, CURVE25519_SIZE},
						     .text = {bytes + CURVE25519_SIZE, text_bytes},
						     .out = (uint8_t *)text},
				  bytes + CURVE25519_SIZE + text_bytes)) {
			seal_wipe(text, text_bytes);
			free(text);
			text = NULL;
		}
		seal_wipe(&cipher, sizeof(cipher));
	}
	free(bytes);
	return text;
}
