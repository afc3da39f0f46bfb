/*
 * A record comes in: its envelope is read, its type names the function for it, and what came of it
 * is remembered. Any holder of the cluster's key can have written the bytes. Nothing here looks at
 * anything but the registry and the record, so every daemon comes to the same state.
 */
#include "control/shared/registry/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/shared/base/json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct type {
	const char *name;
	ctl_registry_command *carry_out;
	const char *arguments[3]; /* the first says what the record is about */
};

static const struct type types[] = {
	{CTL_RECORD_REGISTER, ctl_registry_register, {"instances"}},
	{CTL_RECORD_DEREGISTER, ctl_registry_deregister, {"instances", "admin"}},
	{CTL_RECORD_DELETE, ctl_registry_delete, {"service", "admin"}},
};

/* ---- records of clients ---- */

static const struct type *find_type(const struct registry_request *request)
{
	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if (strcmp(types[i].name, request->type) == 0)
			return &types[i];
	}
	(void)ctl_registry_refuse(request->refusal, "unknown-type",
				  "no record of a client has the type '%s': correct it",
				  ctl_registry_quote(request->type).text);
	return NULL;
}

static bool has_arguments(const struct registry_request *request, const struct type *type)
{
	const json_t *admin = ctl_registry_member(request->args, "admin");

	if (!ctl_registry_has_only(request->args, type->arguments, type->name, request->refusal))
		return false;
	return admin == NULL || json_is_boolean(admin) ||
	       ctl_registry_refuse(request->refusal, "bad-argument",
				   "'admin' must be true or false: correct it");
}

/* What tells a repeated request from another one that took its id. "admin" may differ. */
static uint32_t checksum_of(const struct registry_request *request, const struct type *type)
{
	char *text = json_dumps(json_object_get(request->args, type->arguments[0]),
				JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);
	uint32_t crc = qr_crc32c(0, request->type, strlen(request->type) + 1);

	crc = qr_crc32c(crc, request->by, strlen(request->by) + 1);
	if (text != NULL)
		crc = qr_crc32c(crc, text, strlen(text));
	free(text);
	return crc;
}

static void carry_out(struct ctl_registry *registry, const struct registry_request *request,
		      const struct type *type)
{
	struct registry_outcome outcome = {.request = checksum_of(request, type),
					   .offset = request->offset,
					   .id = request->id};
	char *values = NULL;

	if (has_arguments(request, type) && type->carry_out(registry, registry, request)) {
		ctl_json_set(request->values, "index", ctl_json_whole(registry->head.index));
		values = json_dumps(request->values, JSON_COMPACT | JSON_SORT_KEYS);
		QR_ASSERT(values != NULL);
	}
	outcome.problem = values != NULL ? "" : request->refusal->problem;
	outcome.text = values != NULL ? values : request->refusal->detail;
	ctl_registry_outcome_add(registry, &outcome);
	free(values);
}

json_t *ctl_registry_rehearse(const struct ctl_registry *registry, const char *type, const char *by,
			      const json_t *args, struct ctl_registry_refusal *ret_refusal)
{
	const struct registry_request request = {.type = type,
						 .by = by,
						 .args = args,
						 .values = json_object(),
						 .refusal = ret_refusal};
	const struct type *known = find_type(&request);

	if (known != NULL && has_arguments(&request, known) &&
	    known->carry_out(registry, NULL, &request))
		return request.values;
	json_decref(request.values);
	return NULL;
}

/* ---- applying ---- */

/* @return the outcome of an earlier record that this one repeats, or NULL. */
static const struct registry_outcome *apply(struct ctl_registry *registry,
					    const struct registry_request *request)
{
	const struct registry_outcome *earlier;
	const struct type *type;

	if (strcmp(request->type, CTL_RECORD_REPORT) == 0) {
		(void)ctl_registry_report(registry, request);
		return NULL;
	}
	type = find_type(request);
	earlier = ctl_registry_outcome_find(registry, request->id);
	if (type == NULL) {
		registry->head.skipped++;
	} else if (earlier == NULL) {
		carry_out(registry, request, type);
	} else if (earlier->request == checksum_of(request, type)) {
		return earlier;
	} else {
		(void)ctl_registry_refuse(request->refusal, "id-taken",
					  "another request had the id '%s' already (record %" PRIu64
					  "): repeat this one with an id of its own",
					  request->id, earlier->offset);
	}
	return NULL;
}

static struct ctl_outcome repeat(struct ctl_registry *registry,
				 const struct registry_outcome *earlier)
{
	bool is_accepted = earlier->problem[0] == '\0';

	if (is_accepted) {
		json_decref(registry->values);
		registry->values = json_loads(earlier->text, 0, NULL);
		QR_ASSERT(registry->values != NULL);
	}
	return (struct ctl_outcome){
		.accepted = is_accepted,
		.repeated = true,
		.offset = earlier->offset,
		.problem = is_accepted ? NULL : earlier->problem,
		.detail = is_accepted ? NULL : earlier->text,
		.values = registry->values,
	};
}

void ctl_registry_pass(struct ctl_registry *registry, uint64_t offset, const void *record,
		       size_t size_bytes)
{
	QR_ASSERT(offset >= registry->head.next && offset < INT64_MAX);
	registry->head.next = offset + 1;
	registry->head.last = qr_crc32c(0, record, size_bytes);
}

void ctl_registry_apply(struct ctl_registry *registry, uint64_t offset, const void *record,
			size_t size_bytes, struct ctl_outcome *ret_outcome)
{
	struct ctl_registry_refusal *refusal = &registry->refusal;
	struct ctl_envelope envelope;
	bool is_command = ctl_envelope_read(record, size_bytes, CTL_REGISTRY_VERSION,
					    &registry->head.later, &envelope);
	const struct registry_request request = {.type = envelope.type,
						 .id = envelope.id,
						 .by = envelope.by,
						 .at_ms = envelope.at_ms,
						 .offset = offset,
						 .args = envelope.args,
						 .values = json_object(),
						 .refusal = refusal};
	const struct registry_outcome *earlier = NULL;

	ctl_registry_pass(registry, offset, record, size_bytes);
	json_decref(registry->values);
	registry->values = request.values;
	refusal->problem = NULL;
	if (is_command) {
		earlier = apply(registry, &request);
	} else {
		(void)ctl_registry_refuse(refusal, envelope.problem, "%s", envelope.detail);
		registry->head.skipped++;
	}
	json_decref(envelope.root);
	if (earlier != NULL) {
		*ret_outcome = repeat(registry, earlier);
		return;
	}
	*ret_outcome = (struct ctl_outcome){
		.accepted = refusal->problem == NULL,
		.offset = offset,
		.problem = refusal->problem,
		.detail = refusal->problem != NULL ? refusal->detail : NULL,
		.values = registry->values,
	};
}

uint64_t ctl_registry_next(const struct ctl_registry *registry)
{
	return registry->head.next;
}

bool ctl_registry_was_last(const struct ctl_registry *registry, const void *record,
			   size_t size_bytes)
{
	return qr_crc32c(0, record, size_bytes) == registry->head.last;
}

uint64_t ctl_registry_skipped(const struct ctl_registry *registry)
{
	return registry->head.skipped;
}

uint32_t ctl_registry_later(const struct ctl_registry *registry)
{
	return registry->head.later;
}
