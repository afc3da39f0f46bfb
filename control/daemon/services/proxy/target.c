/*
 * Dot segments and redirects. Owns nothing.
 */
#include "control/daemon/services/proxy/target.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* Step over the dots at `*at`, plain or encoded, and count them. */
static unsigned take_dots(const char **at)
{
	unsigned count = 0;

	for (; **at == '.' || strncasecmp(*at, "%2e", 3) == 0; count++)
		*at += **at == '.' ? 1 : 3;
	return count;
}

/* The bytes of what some server takes for the border of a segment; 0: there is none here. */
static size_t measure_border(const char *at)
{
	if (*at == '/' || *at == '\\')
		return 1;
	return *at == '%' && (strncasecmp(at, "%2f", 3) == 0 || strncasecmp(at, "%5c", 3) == 0) ? 3
												: 0;
}

const char *ctl_target_problem(const char *target)
{
	if (target[0] != '/')
		return "does not begin with '/'";
	if (strlen(target) > CTL_TARGET_MAX)
		return "has more than 8192 bytes";
	for (const char *at = target; *at != '\0'; at++) {
		if ((unsigned char)*at <= ' ' || *at == 0x7f || *at == '#')
			return "has a blank, a control character or a '#'";
	}
	for (const char *at = target; *at != '\0' && *at != '?'; at++) {
		const char *segment = at + measure_border(at);

		/* strchr also finds the zero at the end */
		if (segment > at && take_dots(&segment) == 2 &&
		    (strchr("?;", *segment) != NULL || measure_border(segment) > 0))
			return "has the segment '..'";
	}
	return NULL;
}

/* Whether a path climbs above its root. Empty segments do not count: some clients merge them. */
static bool climbs_out(const char *path)
{
	unsigned depth = 0;

	while (*path == '/') {
		const char *segment = path + 1;
		unsigned dots = take_dots(&segment);
		size_t other_bytes = strcspn(segment, "/?#");

		if (other_bytes > 0 || dots > 2) {
			depth++;
		} else if (dots == 2 && depth-- == 0) {
			return true;
		}
		path = segment + other_bytes;
	}
	return false;
}

static char *put_below(const char *prefix, const char *path)
{
	size_t prefix_bytes = strlen(prefix);
	char *location;

	/* An instance that knows X-Forwarded-Prefix has put it there itself. */
	if (strncmp(path, prefix, prefix_bytes) == 0 && path[prefix_bytes] == '/')
		path += prefix_bytes;
	location = ctl_heap_print("%s%s%s", prefix, path[0] == '/' ? "" : "/", path);
	if (!climbs_out(location + prefix_bytes))
		return location;
	free(location);
	return NULL;
}

/* The bytes of an authority without a default port. */
static size_t measure_host(const char *authority, size_t size_bytes)
{
	if (size_bytes > 3 && memcmp(authority + size_bytes - 3, ":80", 3) == 0)
		return size_bytes - 3;
	if (size_bytes > 4 && memcmp(authority + size_bytes - 4, ":443", 4) == 0)
		return size_bytes - 4;
	return size_bytes;
}

static bool is_host(const char *authority, size_t size_bytes, const char *host)
{
	size_bytes = measure_host(authority, size_bytes);
	return host != NULL && measure_host(host, strlen(host)) == size_bytes &&
	       strncasecmp(authority, host, size_bytes) == 0;
}

static char *relocate_url(const struct ctl_target_place *place, const char *location,
			  const char *authority)
{
	size_t size_bytes = strcspn(authority, "/?#");

	if (size_bytes == 0 || strcspn(authority, "@%") < size_bytes)
		return NULL;
	if (is_host(authority, size_bytes, place->authority) ||
	    is_host(authority, size_bytes, place->daemon))
		return put_below(place->prefix, authority + size_bytes);
	return ctl_heap_print("%s", location);
}

char *ctl_target_relocate(const struct ctl_target_place *place, const char *location)
{
	const char *rest = location + strspn(location, LETTERS "0123456789+-.");
	size_t base_bytes = strcspn(place->target, "?");
	char *merged;
	char *result;

	if (strpbrk(location, "\\\t") != NULL) /* browsers read a slash and nothing */
		return NULL;
	if (rest > location && rest[0] == ':') {
		if (strncasecmp(location, "http:", 5) != 0 &&
		    strncasecmp(location, "https:", 6) != 0)
			return ctl_heap_print("%s", location);
		return strncmp(rest, "://", 3) == 0 ? relocate_url(place, location, rest + 3)
						    : NULL;
	}
	if (strncmp(location, "//", 2) == 0)
		return relocate_url(place, location, location + 2);
	if (location[0] == '/')
		return put_below(place->prefix, location);
	if (strchr("?#", location[0]) != NULL) /* or empty: the path stays */
		return ctl_heap_print("%s", location);
	while (place->target[base_bytes - 1] != '/')
		base_bytes--;
	merged = ctl_heap_print("%.*s%s", (int)base_bytes, place->target, location);
	result = strchr(merged, '\\') == NULL ? put_below(place->prefix, merged) : NULL;
	free(merged);
	return result;
}
