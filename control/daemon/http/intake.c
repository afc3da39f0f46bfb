/*
 * The body of a request, checked and read as its route takes it. Owns nothing.
 */
#include "control/daemon/http/intake.h"

#include "control/daemon/http/text.h"
#include "control/shared/base/json_size.h"
#include "control/shared/base/percent.h"
#include "control/shared/base/resource.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <string.h>

static bool is_json(const char *type)
{
	return ctl_http_is_type(type, "application/json") ||
	       ctl_http_is_type(type, "application/merge-patch+json");
}

static bool takes_form(const struct ctl_http_route *route)
{
	return route->action->body != NULL && route->action->body->is_form;
}

static bool is_form(const char *type)
{
	return ctl_http_is_type(type, "application/x-www-form-urlencoded");
}

/* NULL: the route takes a body of this type; else the next step for the client. */
static const char *type_problem(const struct ctl_http_route *route, const char *type)
{
	if (ctl_http_intake_of(route) == CTL_INTAKE_RECORDS)
		return NULL;
	if (ctl_http_intake_of(route) == CTL_INTAKE_XML) {
		return ctl_http_is_type(type, "text/xml") ||
				       ctl_http_is_type(type, "application/xml")
			       ? NULL
			       : "send XML, with the header 'Content-Type: text/xml'";
	}
	if (ctl_http_intake_of(route) == CTL_INTAKE_FORM_OR_JSON) {
		return is_json(type) || is_form(type)
			       ? NULL
			       : "send a form (application/x-www-form-urlencoded) or JSON "
				 "(application/json), and name it in Content-Type";
	}
	return is_json(type) || takes_form(route)
		       ? NULL
		       : "send JSON, with the header 'Content-Type: application/json'";
}

size_t ctl_http_intake_max(const struct ctl_http_route *route)
{
	return ctl_http_intake_of(route) == CTL_INTAKE_RECORDS ? CTL_HTTP_RECORDS_MAX
							       : CTL_HTTP_BODY_MAX;
}

void ctl_http_intake_refuse_size(const struct ctl_http_route *route, struct ctl_http_answer *answer)
{
	ctl_http_problem(answer, 413, "body-too-large",
			 ctl_http_intake_of(route) == CTL_INTAKE_RECORDS
				 ? "send the records in several requests"
				 : "send less; no request needs that much",
			 "the request's body has more than %zu bytes", ctl_http_intake_max(route));
}

unsigned ctl_http_intake_compression(const struct ctl_http_request *request)
{
	const char *coding = ctl_http_header(request, "Content-Encoding");

	if (ctl_http_intake_of(request->route) != CTL_INTAKE_RECORDS)
		return 0;
	if (ctl_http_is_type(coding, "gzip") || ctl_http_is_type(coding, "x-gzip"))
		return DP_GZIP_MEMBERS;
	return ctl_http_is_type(coding, "zstd") ? DP_KAFKA_ZSTD : 0;
}

void ctl_http_intake_refuse_compressed(const struct ctl_http_request *request, enum qr_error error,
				       struct ctl_http_answer *answer)
{
	const char *coding = ctl_http_header(request, "Content-Encoding");
	bool has_records = ctl_http_intake_of(request->route) == CTL_INTAKE_RECORDS;

	if (error == QR_TOO_LARGE) {
		ctl_http_problem(answer, 413, "body-too-large",
				 "send the records in several requests",
				 "the request's body decompresses to more than %zu bytes",
				 ctl_http_intake_max(request->route));
	} else if (error == QR_MALFORMED) {
		ctl_http_problem(answer, 400, "bad-record",
				 "send the whole body, compressed as Content-Encoding says",
				 "the request's body is not valid %.64s", coding);
	} else {
		ctl_http_problem(answer, 415, "not-json",
				 has_records ? "use gzip, zstd or no compression"
					     : "send it as it is, without Content-Encoding",
				 "the request's body is encoded as '%.64s'", coding);
		ctl_http_answer_header(answer, "Accept-Encoding",
				       has_records ? "gzip, zstd" : "identity");
	}
}

/*
 * What is wrong with a body before it is read. That it has to be JSON by name also keeps forms of
 * other sites out (authorize.c).
 */
bool ctl_http_intake_check(const struct ctl_http_request *request, uint64_t length,
			   struct ctl_http_answer *answer)
{
	const char *type = ctl_http_header(request, "Content-Type");
	const char *coding = ctl_http_header(request, "Content-Encoding");
	const char *next = type_problem(request->route, type);

	if (length > ctl_http_intake_max(request->route) && length != UINT64_MAX) {
		ctl_http_intake_refuse_size(request->route, answer);
	} else if (length > 0 && next != NULL) {
		ctl_http_problem(answer, 415, "not-json", next,
				 "the request's body is of the type '%.64s'",
				 type == NULL ? "" : type);
	} else if (length > 0 && coding != NULL && strcasecmp(coding, "identity") != 0 &&
		   ctl_http_intake_compression(request) == 0) {
		ctl_http_intake_refuse_compressed(request, QR_UNSUPPORTED, answer);
	}
	return answer->status == 0;
}

static json_t *parse(const struct ctl_http_request *request, struct ctl_http_answer *answer)
{
	json_error_t error;
	json_t *body = json_loadb(request->raw, request->raw_bytes,
				  JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &error);

	if (body == NULL) {
		ctl_http_problem(answer, 400, "json-malformed",
				 "correct the body; one JSON object is expected",
				 "the body is not JSON: line %d, column %d: %s", error.line,
				 error.column, error.text);
	} else if (!json_is_object(body)) {
		ctl_http_problem(answer, 400, "json-no-object", "send one JSON object: {...}",
				 "the body is JSON, but not an object");
		json_decref(body);
		body = NULL;
	}
	return body;
}

static void read_form(struct ctl_http_request *request)
{
	request->is_form = true;
	if (is_form(ctl_http_header(request, "Content-Type"))) {
		request->body = ctl_percent_read_form(request->raw, request->raw_bytes,
						      CTL_PERCENT_CLEAN, &request->form_problem);
	} else {
		request->form_problem = "the body is not application/x-www-form-urlencoded";
	}
}

size_t ctl_http_intake_cost(const struct ctl_http_request *request)
{
	const struct qr_span text = {(const uint8_t *)request->raw, request->raw_bytes};
	enum ctl_http_intake intake = ctl_http_intake_of(request->route);

	if (intake == CTL_INTAKE_RECORDS || intake == CTL_INTAKE_RELAY)
		return 0;
	return is_json(ctl_http_header(request, "Content-Type"))
		       ? ctl_json_tree_bytes(text) + text.size_bytes
		       : CTL_HTTP_EXPANSION * text.size_bytes;
}

bool ctl_http_intake_read(struct ctl_http_request *request, struct ctl_http_answer *answer)
{
	enum ctl_http_intake intake = ctl_http_intake_of(request->route);

	if (intake == CTL_INTAKE_XML || intake == CTL_INTAKE_RECORDS || intake == CTL_INTAKE_RELAY)
		return true;
	/* `curl -d` names a form whatever it sends. */
	if (intake == CTL_INTAKE_FORM_OR_JSON && request->raw[0] != '{' &&
	    is_form(ctl_http_header(request, "Content-Type"))) {
		read_form(request);
		if (request->body == NULL) {
			ctl_http_problem(answer, 400, "bad-argument",
					 "send each name once, as UTF-8 with percent signs",
					 "the form cannot be read: %s", request->form_problem);
		}
		return request->body != NULL;
	}
	if (intake == CTL_INTAKE_PLAIN && takes_form(request->route)) {
		read_form(request); /* its handler reports a bad form: OAuth has its own words */
		return true;
	}
	if (request->raw_bytes > 0)
		request->body = parse(request, answer);
	if (request->route->action->body == NULL && json_object_size(request->body) > 0) {
		ctl_http_problem(answer, 400, "body-unexpected",
				 "leave the body out; options belong in the query",
				 "this request takes no body");
	}
	return answer->status == 0;
}
