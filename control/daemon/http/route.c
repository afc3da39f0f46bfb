/*
 * Paths and methods against the table of routes. The table is short and looked through from its
 * beginning: "{...}" takes any name that is not empty, so a route with a fixed word stands before
 * the one that would take that word for a name.
 */
#include "control/daemon/http/route.h"

#include "control/daemon/http/text.h"
#include "control/shared/base/percent.h"

#include <string.h>

#define REST "/{path}" /* ends the path of a relay */

static const char *const method_names[] = {
	[CTL_HTTP_GET] = "GET",	    [CTL_HTTP_POST] = "POST",	  [CTL_HTTP_PUT] = "PUT",
	[CTL_HTTP_PATCH] = "PATCH", [CTL_HTTP_DELETE] = "DELETE",
};

const char *ctl_http_method_name(enum ctl_http_method method)
{
	return method_names[method];
}

enum qr_error ctl_http_method_find(const char *name, enum ctl_http_method *ret_method)
{
	if (strcmp(name, "HEAD") == 0)
		name = "GET";
	for (unsigned i = 0; i < sizeof(method_names) / sizeof(method_names[0]); i++) {
		if (strcmp(name, method_names[i]) == 0) {
			*ret_method = (enum ctl_http_method)i;
			return QR_OK;
		}
	}
	return QR_UNSUPPORTED;
}

/* The segments of a path, decoded, one behind the other with their zeros. */
struct segments {
	const char *path;
	unsigned count;	     /* of those that could be decoded */
	enum qr_error error; /* why the next one could not; QR_OK: there is no other */
};

static struct segments split(const char *path, char text[CTL_HTTP_PATH_MAX])
{
	struct segments segments = {path, 0, path[0] == '/' ? QR_OK : QR_NOT_FOUND};

	for (const char *at = path; *at == '/'; segments.count++) {
		size_t size_bytes = strcspn(++at, "/");

		if ((size_t)(at - path) + size_bytes >= CTL_HTTP_PATH_MAX) {
			segments.error = QR_TOO_LARGE;
			break;
		}
		text = ctl_percent_decode(at, size_bytes, text);
		if (text == NULL) {
			segments.error = QR_MALFORMED;
			break;
		}
		text++;
		at += size_bytes;
	}
	return segments;
}

/* The bytes of the first `count` segments. */
static size_t measure(const char *path, unsigned count)
{
	size_t size_bytes = 0;

	for (; count > 0; count--)
		size_bytes += 1 + strcspn(path + size_bytes + 1, "/");
	return size_bytes;
}

/*
 * Compare a route's path with the decoded segments, and take its parts.
 * @return how many segments it has, without the rest of a relay; 0: it does not fit.
 */
static unsigned compare(const struct ctl_http_route *route, const struct segments *segments,
			const char *text, const char *parts[CTL_HTTP_PARTS_MAX])
{
	const char *pattern = route->action->path;
	unsigned count = 0;
	unsigned part = 0;

	for (; *pattern == '/'; count++, text++) {
		if (pattern[1] == '{' && strcmp(pattern, REST) == 0 &&
		    ctl_http_intake_of(route) == CTL_INTAKE_RELAY)
			return count;
		if (count == segments->count)
			return 0;
		if (*++pattern == '{') {
			if (*text == '\0' || part == CTL_HTTP_PARTS_MAX)
				return 0;
			parts[part++] = text;
			pattern = strchrnul(pattern, '/');
			text += strlen(text);
		}
		for (; *text != '\0'; text++, pattern++) {
			if (*text != *pattern || *pattern == '/')
				return 0;
		}
	}
	return *pattern == '\0' && count == segments->count && segments->error == QR_OK ? count : 0;
}

static void search(const struct ctl_http_table *table, enum ctl_http_method method,
		   const struct segments *segments, struct ctl_http_match *match)
{
	for (size_t i = 0; i < table->count; i++) {
		const struct ctl_http_route *route = &table->routes[i];
		const char *parts[CTL_HTTP_PARTS_MAX] = {0};
		unsigned count = compare(route, segments, match->text, parts);

		if (count == 0)
			continue;
		match->methods |= 1u << route->action->method;
		if (match->route == NULL && route->action->method == method) {
			match->route = route;
			match->prefix_bytes = measure(segments->path, count);
			if (strstr(route->action->path, "/{log}") != NULL)
				parts[0] = ctl_names_enter(parts[0], match->aliases[0]);
			if (strstr(route->action->path, "/{consumer_group}") != NULL)
				parts[1] = ctl_names_enter_group(parts[1], match->aliases[1]);
			memcpy(match->parts, parts, sizeof(parts));
		}
	}
}

enum qr_error ctl_http_route_find(const struct ctl_http_options *options, const char *path,
				  enum ctl_http_method method, struct ctl_http_match *ret_match)
{
	struct segments segments;

	*ret_match = (struct ctl_http_match){0};
	segments = split(path, ret_match->text);
	for (size_t i = 0; options->tables[i] != NULL; i++)
		search(options->tables[i], method, &segments, ret_match);
	if (ret_match->methods != 0)
		return QR_OK;
	return segments.error != QR_OK ? segments.error : QR_NOT_FOUND;
}
