/*
 * The value of an Authorization header, taken apart: pure but for memory. Every value may be NULL.
 */
#ifndef CTL_GATE_HEADER_H
#define CTL_GATE_HEADER_H

#include "consensus/seal/ticket.h"

#define CTL_GATE_SECRET_MAX 255
#define CTL_GATE_KEY_PREFIX "qk." /* of the bearer token of a key holder; no JWT begins so */

struct ctl_gate_basic {
	char name[CTL_GATE_SECRET_MAX + 1];
	char secret[CTL_GATE_SECRET_MAX + 1];
};

/** What follows the scheme, such as "Bearer"; NULL: it has another one. */
const char *ctl_gate_read_scheme(const char *header, const char *scheme);
/** A client's name and secret (RFC 6749 2.3.1). False: it is no good Basic. */
QR_MUST_USE bool ctl_gate_read_basic(const char *header, struct ctl_gate_basic *ret_basic);
/** "Bearer qk.HEX". False: it is none. */
QR_MUST_USE bool ctl_gate_read_pass(const char *header, struct seal_pass *ret_pass);

#endif
