/*
 * A policy and a denial as lines of the administration socket, in the manner of lines.h.
 *
 *   policy  MODE FLOOR [HASH:OFFSET ...]              required 0 9ae16a3b2f90404f:118
 *   denial  NODE KIND COUNT TIME_MS IP GROUP [SUBJECT]  2 append 3 1798236000000 ::1 7 client:shop
 *           NODE KIND COUNT TIME_MS IP 0 OBJECT [SUBJECT], for the kinds that have an object
 *
 * `policy set` is followed by a policy, `policy get` answers with one, and `denials` answers with a
 * denial a line. In a subject, blanks, control characters and '%' stand as %XX.
 */
#ifndef DP_LINES_SECURITY_H
#define DP_LINES_SECURITY_H

#include "dataplane/lines/lines.h"
#include "dataplane/node/security.h"

/** Holds the longest policy. */
struct dp_policy_line {
	char text[32 + SEAL_REVOKED_MAX * 38];
};

struct dp_policy_line dp_lines_print_policy(const struct seal_policy *policy);
/** @return NULL, or the first word that is wrong; "": a word is missing. */
QR_MUST_USE const char *dp_lines_read_policy(char *line, struct seal_policy *ret_policy);
bool dp_lines_is_same_policy(const struct seal_policy *a, const struct seal_policy *b);

/** "open", "forged", and so on. */
const char *dp_lines_denial_word(enum dp_denial_kind kind);
struct dp_line dp_lines_print_denial(qr_node node, const struct dp_denial *denial);
/** A later version may add words. */
QR_MUST_USE bool dp_lines_read_denial(char *line, qr_node *ret_node, struct dp_denial *ret_denial);

#endif
