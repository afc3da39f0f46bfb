/*
 * The lists of headers that stop at the proxy. Owns nothing. In a list a name is in lower case, and
 * a '*' at its end stands for any rest.
 */
#include "control/daemon/services/proxy/headers.h"

#include "control/daemon/services/proxy/reply.h"
#include "control/shared/base/heap.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PSEUDONYM "quorate"
#define BLANKS " \t"

/* RFC 9110 7.6.1, the framing, and what only daemons may say. */
static const char *const of_one_hop[] = {
	"connection", "keep-alive",	   "proxy",	"proxy-*",	  "te", "trailer",
	"upgrade",    "transfer-encoding", "quorate-*", "content-length", NULL,
};

/* The caller's credentials are for the daemon. The daemon writes the others anew. */
static const char *const for_the_daemon[] = {
	"authorization",  "cookie*",	   "host",	"expect",
	"http2-settings", "x-forwarded-*", "x-real-ip", NULL,
};

/* A browser would apply these to the daemon's whole origin, or let other sites in. */
static const char *const of_the_origin[] = {
	"set-cookie*",
	"set-login",
	"clear-site-data",
	"strict-transport-security",
	"public-key-pins*",
	"expect-ct",
	"alt-svc",
	"accept-ch",
	"critical-ch",
	"nel",
	"report-to",
	"reporting-endpoints",
	"origin-agent-cluster",
	"service-worker-allowed",
	"use-as-dictionary",
	"speculation-rules",
	"refresh",
	"access-control-*",
	"cross-origin-*",
	"x-content-type-options",
	"www-authenticate", /* see ctl_headers_bearer_challenges */
	NULL,
};

static const char *const trail[] = {
	"traceparent", "tracestate", "baggage", "via", "forwarded", "x-forwarded-for", NULL,
};

/* ---- texts ---- */

void ctl_wording_add_bytes(struct ctl_wording *wording, const char *bytes, size_t size_bytes)
{
	if (wording->size_bytes + size_bytes >= wording->room_bytes) {
		wording->room_bytes += size_bytes + wording->size_bytes + 512;
		wording->bytes = ctl_heap_resize(wording->bytes, wording->room_bytes, 1);
	}
	memcpy(wording->bytes + wording->size_bytes, bytes, size_bytes);
	wording->size_bytes += size_bytes;
	wording->bytes[wording->size_bytes] = '\0';
}

void ctl_wording_add(struct ctl_wording *wording, const char *text)
{
	ctl_wording_add_bytes(wording, text, strlen(text));
}

void ctl_wording_add_encoded(struct ctl_wording *wording, const char *text, bool is_segment)
{
	for (; *text != '\0'; text++) {
		unsigned char byte = (unsigned char)*text;
		const char escape[] = {'%', "0123456789ABCDEF"[byte >> 4],
				       "0123456789ABCDEF"[byte & 15]};

		if (byte < 0x80 &&
		    (!is_segment || isalnum(byte) || strchr("-._~:", byte) != NULL)) {
			ctl_wording_add_bytes(wording, text, 1);
		} else {
			ctl_wording_add_bytes(wording, escape, sizeof(escape));
		}
	}
}

void ctl_wording_add_field(struct ctl_wording *wording, const char *name, const char *value)
{
	ctl_wording_add(wording, name);
	ctl_wording_add(wording, ": ");
	ctl_wording_add(wording, value);
	ctl_wording_add(wording, "\r\n");
}

void ctl_wording_add_number(struct ctl_wording *wording, const char *name, uint64_t value)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)value);
	ctl_wording_add_field(wording, name, text);
}

/* ---- names ---- */

/* CGI and its heirs read '_' in a name as '-'. */
static bool fits(const char *name, const char *pattern)
{
	for (; *pattern != '*'; name++, pattern++) {
		int lower = *name >= 'A' && *name <= 'Z' ? *name - 'A' + 'a' : *name;

		if ((lower == '_' ? '-' : lower) != *pattern)
			return false;
		if (*name == '\0')
			break;
	}
	return true;
}

static bool is_among(const char *name, const char *const *patterns)
{
	for (; *patterns != NULL; patterns++) {
		if (fits(name, *patterns))
			return true;
	}
	return false;
}

static bool is_of_one_hop(const struct ctl_http_field *fields, unsigned count, const char *name)
{
	return is_among(name, of_one_hop) || ctl_fields_list(fields, count, "Connection", name);
}

bool ctl_headers_is_trail(const char *name)
{
	return is_among(name, trail);
}

/* ---- requests ---- */

unsigned ctl_headers_count_hops(const struct ctl_http_relayed *request)
{
	unsigned hops = 0;

	for (unsigned i = 0; i < request->field_count; i++) {
		const char *at = request->fields[i].value;

		if (!fits(request->fields[i].name, "via"))
			continue;
		for (; (at = strstr(at, " " PSEUDONYM)) != NULL; at++)
			hops++;
	}
	return hops;
}

/* Begin a header with the caller's values of it: many servers read one line of a name only. */
static void begin_list(const struct ctl_http_relayed *request, const char *name,
		       struct ctl_wording *head)
{
	ctl_wording_add(head, name);
	ctl_wording_add(head, ": ");
	for (unsigned i = 0; i < request->field_count; i++) {
		const struct ctl_http_field *field = &request->fields[i];
		const char *quote = strchr(field->value, '"');
		bool is_open = false; /* an open quote would swallow what the daemon adds */

		if (strcasecmp(field->name, name) != 0 || field->value[0] == '\0')
			continue;
		for (; quote != NULL; quote = strchr(quote + 1, '"'))
			is_open = !is_open;
		if (!is_open && strchr(field->value, '\\') == NULL) {
			ctl_wording_add(head, field->value);
			ctl_wording_add(head, ", ");
		}
	}
}

static void add_trail(const struct ctl_http_relayed *request,
		      const struct ctl_headers_origin *origin, struct ctl_wording *head)
{
	const char *client = origin->peer->unix_socket ? "unknown" : origin->peer->name;
	const char *scheme = origin->peer->tls ? "https" : "http";
	bool is_v6 = strchr(client, ':') != NULL;
	bool has_host = origin->host != NULL && strpbrk(origin->host, "\"\\, \t") == NULL;

	begin_list(request, "Via", head);
	ctl_wording_add(head, request->is_old ? "1.0 " PSEUDONYM "\r\n" : "1.1 " PSEUDONYM "\r\n");
	begin_list(request, "Forwarded", head);
	ctl_wording_add(head, is_v6 ? "for=\"[" : "for=");
	ctl_wording_add(head, client);
	ctl_wording_add(head, is_v6 ? "]\";proto=" : ";proto=");
	ctl_wording_add(head, scheme);
	if (has_host) {
		ctl_wording_add(head, ";host=\"");
		ctl_wording_add(head, origin->host);
	}
	ctl_wording_add(head, has_host ? "\"\r\n" : "\r\n");
	begin_list(request, "X-Forwarded-For", head);
	ctl_wording_add(head, client);
	ctl_wording_add(head, "\r\n");
	ctl_wording_add_field(head, "X-Forwarded-Proto", scheme);
	if (has_host)
		ctl_wording_add_field(head, "X-Forwarded-Host", origin->host);
	if (origin->prefix != NULL)
		ctl_wording_add_field(head, "X-Forwarded-Prefix", origin->prefix);
}

void ctl_headers_forward(const struct ctl_http_relayed *request,
			 const struct ctl_headers_origin *origin, struct ctl_wording *head)
{
	for (unsigned i = 0; i < request->field_count; i++) {
		const char *name = request->fields[i].name;
		bool is_trace = fits(name, "traceparent") || fits(name, "tracestate");

		if (is_trace ? origin->trace == NULL
			     : !fits(name, "via") && !fits(name, "forwarded") &&
				       !is_among(name, for_the_daemon) &&
				       !is_of_one_hop(request->fields, request->field_count, name))
			ctl_wording_add_field(head, name, request->fields[i].value);
	}
	add_trail(request, origin, head);
	if (origin->trace != NULL)
		ctl_wording_add_field(head, "traceparent", origin->trace);
	if (origin->token != NULL) {
		ctl_wording_add(head, "Authorization: Bearer ");
		ctl_wording_add(head, origin->token);
		ctl_wording_add(head, "\r\n");
	}
}

/* ---- answers ---- */

/* The size of the list element at `text`, up to its comma. 0: it has an unclosed quote. */
static size_t measure_element(const char *text)
{
	bool is_quoted = false;
	size_t at = 0;

	for (; text[at] != '\0' && (is_quoted || text[at] != ','); at++) {
		if (text[at] == '"') {
			is_quoted = !is_quoted;
		} else if (is_quoted && text[at] == '\\' && text[at + 1] != '\0') {
			at++;
		}
	}
	return is_quoted ? 0 : at;
}

/* RFC 9110 11.6.1: an element is either NAME=VALUE, or begins a new challenge with its scheme. */
static void add_bearer_challenges(const char *list, struct ctl_wording *challenges)
{
	bool is_bearer = false;
	size_t size_bytes;

	while ((size_bytes = measure_element(list += strspn(list, BLANKS ","))) > 0) {
		size_t word_bytes = strcspn(list, BLANKS ",=");

		if (list[word_bytes] != '=') {
			is_bearer = word_bytes == strlen("Bearer") &&
				    strncasecmp(list, "Bearer", word_bytes) == 0;
		}
		if (is_bearer) {
			ctl_wording_add(challenges, challenges->size_bytes > 0 ? ", " : "");
			ctl_wording_add_bytes(challenges, list, size_bytes);
		}
		list += size_bytes;
	}
}

char *ctl_headers_bearer_challenges(const struct ctl_http_field *fields, unsigned count)
{
	struct ctl_wording challenges = {0};

	for (unsigned i = 0; i < count; i++) {
		if (fits(fields[i].name, "www-authenticate"))
			add_bearer_challenges(fields[i].value, &challenges);
	}
	return challenges.bytes;
}

unsigned ctl_headers_return(const struct ctl_http_field *fields, unsigned count,
			    struct ctl_http_field *ret_fields)
{
	static const struct ctl_http_field added[CTL_HEADERS_ADDED] = {
		{"Via", "1.1 " PSEUDONYM},
		{"Content-Security-Policy", CTL_HEADER_POLICY},
		{"X-Content-Type-Options", "nosniff"},
		{"Cross-Origin-Resource-Policy", "same-origin"},
	};
	unsigned kept = 0;

	for (unsigned i = 0; i < count; i++) {
		if (!is_of_one_hop(fields, count, fields[i].name) &&
		    !is_among(fields[i].name, of_the_origin))
			ret_fields[kept++] = fields[i];
	}
	memcpy(ret_fields + kept, added, sizeof(added));
	return kept + CTL_HEADERS_ADDED;
}
