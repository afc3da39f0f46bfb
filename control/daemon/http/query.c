/*
 * What a route does not know is refused: a dry run that was misspelled would be carried out.
 */
#include "control/daemon/http/query.h"

#include <string.h>

#define NAME_SHOWN_MAX 64 /* bytes of what a client sent, in an answer */

static const char *const flag_values[] = {"false", "0", "true", "1", ""}; /* the last three: yes */

#define FLAG_FIRST_YES 2

/** Where the value stands among flag_values; behind them: nowhere. */
static size_t flag_place(const char *value)
{
	size_t place = 0;

	while (place < sizeof(flag_values) / sizeof(flag_values[0]) &&
	       strcmp(flag_values[place], value) != 0)
		place++;
	return place;
}

bool ctl_http_query_is_yes(const char *value)
{
	return value != NULL && flag_place(value) >= FLAG_FIRST_YES;
}

/** Find a name in a route's list. @param ret_mark  the '?' or '*' behind it, or 0. */
static bool takes(const char *list, const char *name, char *ret_mark)
{
	size_t size_bytes = strlen(name);

	*ret_mark = '\0';
	while (*list != '\0') {
		size_t word_bytes = strcspn(list, " ");
		size_t name_bytes = strcspn(list, " ?*");

		if (size_bytes == name_bytes && memcmp(list, name, size_bytes) == 0) {
			if (name_bytes < word_bytes)
				*ret_mark = list[name_bytes];
			return true;
		}
		list += word_bytes;
		list += strspn(list, " ");
	}
	return false;
}

struct check {
	const struct ctl_http_route *route;
	struct ctl_http_answer *answer;
	struct MHD_Connection *connection;
};

static enum MHD_Result check_one(void *context, enum MHD_ValueKind kind, const char *name,
				 const char *value)
{
	const struct check *check = context;
	char mark;

	if (!takes(check->route->action->query, name, &mark)) {
		ctl_http_problem(
			check->answer, 400, "query-unknown",
			"correct it, or leave it out; GET /openapi.json lists the parameters",
			"this request takes no '%.*s' in its query", NAME_SHOWN_MAX, name);
	} else if (mark == '?' && value != NULL &&
		   flag_place(value) == sizeof(flag_values) / sizeof(flag_values[0])) {
		ctl_http_problem(check->answer, 400, "query-no-flag",
				 "say true or false, or leave it out",
				 "'%s' in the query is '%.*s' and has to be true or false", name,
				 NAME_SHOWN_MAX, value);
	} else if (mark != '*' &&
		   MHD_lookup_connection_value(check->connection, kind, name) != value) {
		ctl_http_problem(check->answer, 400, "query-repeated", "leave one of them out",
				 "'%s' appears in the query more than once", name);
	}
	return check->answer->status == 0 ? MHD_YES : MHD_NO;
}

bool ctl_http_query_check(struct MHD_Connection *connection, const struct ctl_http_route *route,
			  struct ctl_http_answer *answer)
{
	struct check check = {.route = route, .answer = answer, .connection = connection};

	if (route->action->query != NULL) {
		(void)MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, check_one,
						&check);
	}
	return answer->status == 0;
}
