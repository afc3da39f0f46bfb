/*
 * Any bytes as a SOAP request. Members that are accepted read the same after they were written
 * anew, and so does a `service_url`. A refusal has a cause.
 */
#include "consensus/base/assert.h"
#include "control/daemon/services/simple/soap.h"
#include "control/shared/services/url.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

#define REGISTER(X) X(TEXT, service_name, "", 0) X(TEXT, service_url, "", 0) X(LIST, tags, "", 0)
static const struct ctl_resource resource = CTL_RESOURCE("Register", REGISTER);
static const struct ctl_soap_operation operations[] = {
	{"Register", &resource, &resource}, {"RegisterResponse", &resource, &resource}, {0}};

/* Takes `xml` over. */
static struct ctl_soap_request read_again(char *xml)
{
	struct ctl_soap_request request =
		ctl_soap_read(operations, (struct qr_span){(uint8_t *)xml, strlen(xml)}, NULL);

	free(xml);
	return request;
}

static void check_url(const char *text)
{
	const char *problem;
	json_t *instance = ctl_service_url_read(text, &problem);
	json_t *url = instance != NULL ? ctl_service_url_write(instance) : NULL;
	json_t *again = url != NULL ? ctl_service_url_read(json_string_value(url), &problem) : NULL;

	/* Brackets may hold what is no host; the registry refuses that. */
	QR_ASSERT(instance == NULL || strchr(text, '[') != NULL || json_equal(instance, again));
	json_decref(again);
	json_decref(url);
	json_decref(instance);
}

static void check_members(const json_t *members)
{
	struct ctl_soap_request again = read_again(ctl_soap_response(&operations[0], members));

	for (const struct ctl_field *field = resource.fields; field->name != NULL; field++) {
		const json_t *member = json_object_get(members, field->name);

		QR_ASSERT(member == NULL ||
			  json_equal(member, json_object_get(again.members, field->name)) ||
			  strstr(again.cause, "too large") != NULL);
	}
	json_decref(again.members);
	check_url(ctl_json_word(members, "service_url"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct ctl_soap_request request =
		ctl_soap_read(operations, (struct qr_span){data, size_bytes}, NULL);

	if (request.operation != NULL) {
		check_members(request.members);
		json_decref(request.members);
		return 0;
	}
	QR_ASSERT(request.members == NULL && request.fault != NULL && request.cause[0] != '\0');
	return 0;
}
