/*
 * Any bytes as the subject of a certificate. A name that results can be an ACL's principal, and
 * reads back from that ACL's label.
 */
#include "consensus/base/assert.h"
#include "control/gateway/admin/acl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/tls/client_ca.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	json_t *name = ctl_client_ca_name(&(gnutls_datum_t){(uint8_t *)data, (unsigned)size_bytes});
	struct kafka_acl again;
	struct kafka_acl acl;
	const char *refusal;
	char *principal;
	json_t *grant;

	if (name == NULL)
		return 0;
	principal = ctl_heap_print(KAFKA_PRINCIPAL "%s", json_string_value(name));
	QR_ASSERT(kafka_acl_read("User:a Topic Read literal orders", &acl));
	acl.principal = kafka_text(principal);
	grant = kafka_acl_grant(&acl, &refusal);
	QR_ASSERT(kafka_acl_read(ctl_json_word(grant, "label"), &again));
	QR_ASSERT(kafka_acl_matches(&acl, &again));
	json_decref(grant);
	json_decref(name);
	free(principal);
	return 0;
}
