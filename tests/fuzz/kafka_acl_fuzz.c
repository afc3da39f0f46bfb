/*
 * Any text as the label of an ACL. An ACL that is accepted reads back from its grant, and the
 * grant's pattern covers a topic exactly if the ACL does.
 */
#include "consensus/base/assert.h"
#include "consensus/seal/ticket.h"
#include "control/gateway/admin/acl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

#define MATCH 2
#define CLUSTER 4

static void expect_same_topics(const struct kafka_acl *acl, const char *pattern)
{
	static const char *const topics[] = {
		"orders",
		"orders2",
		"_orders",
		"_control",
		"kafka.orders",
		"orders-with-a-name-that-is-too-long-for-a-log-and-so-gets-an-alias"};

	for (size_t t = 0; t < sizeof(topics) / sizeof(topics[0]); t++) {
		struct kafka_acl filter = *acl;
		char room[QR_NAME_MAX + 1];
		struct qr_span alias = kafka_alias_of(kafka_text(topics[t]), room);

		filter.name = kafka_text(topics[t]);
		filter.pattern = MATCH;
		QR_ASSERT(seal_acl_covers(pattern, (const char *)alias.data, filter.name, false) ==
			  kafka_acl_matches(&filter, acl));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *label =
		ctl_heap_print("%.*s", (int)size_bytes, size_bytes != 0 ? (const char *)data : "");
	const char *refusal;
	struct kafka_acl acl;
	struct kafka_acl again;
	json_t *grant = kafka_acl_read(label, &acl) ? kafka_acl_grant(&acl, &refusal) : NULL;

	if (grant != NULL) {
		QR_ASSERT(kafka_acl_read(ctl_json_word(grant, "label"), &again));
		QR_ASSERT(kafka_acl_matches(&acl, &again));
		if (json_object_get(grant, "pattern") != NULL && acl.type < CLUSTER)
			expect_same_topics(&acl, ctl_json_word(grant, "pattern"));
	}
	json_decref(grant);
	free(label);
	return 0;
}
