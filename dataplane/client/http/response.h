/*
 * A daemon's response, and the growing texts that it and a request are made of. No I/O; any thread,
 * once dp_loaded_json has succeeded. Not for users.
 */
#ifndef DP_CLIENT_HTTP_RESPONSE_H
#define DP_CLIENT_HTTP_RESPONSE_H

#include "dataplane/client/auth/credentials.h"
#include "dataplane/client/quorate_service.h"
#include "dataplane/host/loaded.h"

/** Zeroed memory is an empty one. */
struct dp_bytes {
	char *data; /* NULL, or a 0 follows its end */
	size_t size_bytes;
	size_t room_bytes;
	bool is_short; /* there was no memory for a part */
};

struct quorate_response {
	int status;
	struct dp_bytes head; /* its lines, each ended by a 0 */
	struct dp_bytes body;
};

/** @return false: `is_short`, by this part or an earlier one. */
bool dp_bytes_add(struct dp_bytes *bytes, const void *data, size_t size_bytes);
void dp_bytes_add_text(struct dp_bytes *bytes, const char *text);
/** Add `plain` as it is, and `text` with percent-encoding; nothing at all if `text` is NULL. */
void dp_bytes_add_quoted(struct dp_bytes *bytes, const char *plain, const char *text);
/** Wipe and free; it is empty afterwards. */
void dp_bytes_fini(struct dp_bytes *bytes);

/** Take one line of a head, with its line end. A status line drops the lines before it. */
bool dp_response_add_line(struct quorate_response *response, const char *line, size_t size_bytes);
void dp_response_fini(struct quorate_response *response);
/** Its body, for dp_json_free; NULL: it is no JSON. */
json_t *dp_response_json(const struct quorate_response *response);
/** Whether an instance answered a call, and not the daemon. */
bool dp_response_is_of_instance(const struct quorate_response *response);
/**
 * Cause and next step of a refusal, without control characters. @return the error it stands for.
 */
enum qr_error dp_response_explain(const struct quorate_response *response,
				  struct dp_reason *ret_reason);

/** Free a value that nothing else refers to. NULL is fine. */
void dp_json_free(json_t *value);
/** A member that is a text; else `otherwise`. */
const char *dp_json_text(const json_t *object, const char *key, const char *otherwise);

#endif
