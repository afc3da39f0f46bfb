/*
 * What the files of consensus/seal share.
 */
#ifndef QR_SEAL_INTERNAL_H
#define QR_SEAL_INTERNAL_H

#include "consensus/seal/envelope.h"

/** Encrypt or decrypt, and compute the tag. */
void seal_gcm(const struct seal_cipher *cipher, const struct seal_job *job, bool decrypts,
	      uint8_t ret_tag[SEAL_TAG_BYTES]);

/**
 * Write the header, and authenticate the body without hiding it.
 * @param datagram  the body is in place behind the header.
 */
void seal_vouch(const struct seal_secret *secret, const struct seal_header *header,
		uint8_t *datagram, size_t size_bytes);
QR_MUST_USE bool seal_is_vouched(const struct seal_secret *secret, struct qr_span datagram);

#endif
