/*
 * A daemon's response, and the growing texts that it and a request are made of. No I/O; any thread,
 * once dp_loaded_json has succeeded. Not for users.
 */
#ifndef DP_CLIENT_HTTP_RESPONSE_H
#define DP_CLIENT_HTTP_RESPONSE_H

#include "dataplane/client/internal/http.h"

void dp_bytes_add_text(struct dp_bytes *bytes, const char *text);
/** Add `plain` as it is, and `text` with percent-encoding; nothing at all if `text` is NULL. */
void dp_bytes_add_quoted(struct dp_bytes *bytes, const char *plain, const char *text);
/** Wipe and free; it is empty afterwards. */
void dp_bytes_fini(struct dp_bytes *bytes);

/**
 * Cause and next step of a refusal, without control characters. @return the error it stands for.
 */
enum qr_error dp_response_explain(const struct quorate_response *response,
				  struct dp_reason *ret_reason);

/**
 * Whether a call may go to the next daemon after this one has refused it.
 * @param type  of the problem document.
 */
bool dp_call_may_move(const char *type, bool is_idempotent);

/** Free a value that nothing else refers to. NULL is fine. */
void dp_json_free(json_t *value);
/** A member that is a text; else `otherwise`. */
const char *dp_json_text(const json_t *object, const char *key, const char *otherwise);

#endif
