/*
 * What the service API sends and takes, to and from the structures of quorate_service.h. No I/O;
 * any thread, once dp_loaded_json has succeeded. Not for users.
 */
#ifndef DP_CLIENT_SERVICES_JSON_H
#define DP_CLIENT_SERVICES_JSON_H

#include "dataplane/client/http/response.h"

/** Zeroed memory is an empty list. Its texts are borrowed from the pages. */
struct quorate_instances {
	size_t count;
	struct quorate_instance *all;
	json_t *pages;
};

/** The kind of check that an instance asks for; NULL: none. */
const char *dp_instance_check(const struct quorate_instance *instance);
/** The body of a registration. Errors: QR_CONFIG, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_instance_write(const struct quorate_instance *instance,
					    struct dp_bytes *ret_body,
					    struct dp_reason *ret_reason);
/**
 * Add the instances of one page of a lookup.
 * @param ret_next  where the next page begins, borrowed from the list; NULL: this was the last.
 * Errors: QR_MALFORMED, QR_NO_MEMORY; the list can then only be freed.
 */
QR_MUST_USE enum qr_error dp_instances_add_page(struct quorate_instances *instances,
						const struct quorate_response *response,
						const char **ret_next);

#endif
