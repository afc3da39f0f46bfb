/*
 * The instances of a service. Owns nothing.
 *
 * The registry keeps the JSON of each instance as text, so an answer is mostly copied together;
 * resources.c describes it. A page ends at an id, not at a position: an instance that exists
 * throughout appears on exactly one page, whatever else changes.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/heap.h"

#include <inttypes.h>
#include <stdlib.h>

/* @return the answer's text, to free(); NULL: in the answer. */
static char *look_up(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup,
		     size_t *ret_size_bytes)
{
	const struct ctl_registry *registry;
	struct ctl_services_selection page;
	struct ctl_services_view view;
	uint64_t index;
	char *text;
	FILE *out;

	if (!ctl_services_view(call, lookup, &view))
		return NULL;
	registry = ctl_catalog_lock(call->daemon->catalog);
	page = ctl_services_select(registry, lookup,
				   lookup->limit != 0 ? lookup->limit : CTL_LOOKUP_LIMIT);
	index = ctl_registry_index(registry);
	ctl_catalog_unlock(call->daemon->catalog);

	out = ctl_api_text_open(&text, ret_size_bytes);
	(void)fputs("{\"service\":", out);
	ctl_services_print_text(out, lookup->service);
	(void)fputs(",\"instances\":[", out);
	for (size_t i = 0; i < page.count; i++) {
		if (i > 0)
			(void)fputc(',', out);
		ctl_services_print_instance(out, page.instances[i]);
	}
	(void)fputs("],\"next\":", out);
	ctl_services_print_text(out, page.is_cut ? page.instances[page.count - 1]->id : NULL);
	(void)fprintf(out, ",\"index\":%" PRIu64 ",\"consistency\":\"%s\",\"age_ms\":", index,
		      view.is_local ? "local" : "linearizable");
	if (view.has_age) {
		(void)fprintf(out, "%" PRIu64 "}\n", view.age_ms);
	} else {
		(void)fputs("null}\n", out);
	}
	ctl_api_text_close(out);
	ctl_services_selection_fini(&page);
	return text;
}

json_t *ctl_services_lookup(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup)
{
	size_t size_bytes;
	json_t *json;
	char *text;

	if (!ctl_services_check_names(lookup->service, NULL, call->answer) ||
	    !ctl_gate_require(call, CTL_RULE_SERVICE_READ, lookup->service))
		return NULL;
	text = look_up(call, lookup, &size_bytes);
	json = text != NULL ? json_loadb(text, size_bytes, 0, NULL) : NULL;
	free(text);
	return json;
}

void ctl_services_get_instances(const struct ctl_http_call *call)
{
	struct ctl_lookup_query lookup;

	if (!ctl_services_query(call, &lookup))
		return;
	call->answer->text = look_up(call, &lookup, &call->answer->text_bytes);
	if (call->answer->text != NULL)
		call->answer->type = "application/json";
}

void ctl_services_get_instance(const struct ctl_http_call *call)
{
	const char *id = call->request->parts[1];
	const struct ctl_instance *instance;
	struct ctl_services_view view;
	struct ctl_lookup_query lookup;

	if (!ctl_services_query(call, &lookup) ||
	    !ctl_services_check_names(lookup.service, id, call->answer) ||
	    !ctl_services_view(call, &lookup, &view))
		return;
	instance =
		ctl_registry_instance(ctl_catalog_lock(call->daemon->catalog), lookup.service, id);
	if (instance != NULL) {
		call->answer->text = ctl_heap_print("%s\n", instance->json);
		call->answer->type = "application/json";
	} else {
		ctl_services_no_instance(call->answer, lookup.service, id);
	}
	ctl_catalog_unlock(call->daemon->catalog);
}
