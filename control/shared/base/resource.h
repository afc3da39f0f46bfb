/*
 * What the HTTP API and `-o json` answer with. An object is one list of rows: the kind of a member,
 * its name, what /openapi.json says of it, and the value that it gets where the object is made. So
 * the JSON and its description cannot differ:
 *
 *	#define FOLLOWER(X)                                                                        \
 *		X(NODE, node, "", node)                                                            \
 *		X(WHOLE, lag_bytes, "Null: not known", ctl_json_known(heard, lag), .none = true)
 *	const struct ctl_resource ctl_follower = CTL_RESOURCE("Follower", FOLLOWER);
 *
 *	return CTL_OBJECT(FOLLOWER); // `node`, `heard` and `lag` are at hand there
 *
 * What follows the value are members of struct ctl_field: .none means that it may be null. A value
 * that may be null is JSON, which is taken over.
 */
#ifndef CTL_BASE_RESOURCE_H
#define CTL_BASE_RESOURCE_H

#include "control/shared/base/fields.h"
#include "control/shared/base/json.h"

struct ctl_resource {
	const char *name;  /* of its schema; without fields that stands in openapi.json */
	const char *about; /* or NULL */
	const struct ctl_field *fields;
	const struct ctl_resource *base; /* it has all that this one has, too; or NULL */
	const struct ctl_resource *list; /* it is a list of these, and has no fields; or NULL */
	bool is_body;			 /* of a request: members are needed if they say so */
	bool is_form; /* such a body is application/x-www-form-urlencoded: texts, and any names */
};

#define CTL_RESOURCE(title, ROWS, ...)                                                             \
	{                                                                                          \
		.name = (title), .fields = (const struct ctl_field[]){ROWS(CTL_ROW){0}},           \
		##__VA_ARGS__                                                                      \
	}
#define CTL_ROW(k, n, text, value, ...)                                                            \
	{.name = #n, .kind = CTL_FIELD_##k, .about = (text), ##__VA_ARGS__},
#define CTL_WORDS QR_WORDS

/** The object; a new reference. */
#define CTL_OBJECT(ROWS)                                                                           \
	({                                                                                         \
		json_t *object = json_object();                                                    \
		ROWS(CTL_SET);                                                                     \
		object;                                                                            \
	})
/** ROWS(CTL_SET) adds the members to the `object` that there is. */
#define CTL_SET(k, n, text, value, ...) ctl_json_set(object, #n, CTL_JSON_##k(value));

#define CTL_JSON_AS(make, value)                                                                   \
	_Generic((value), json_t * : ctl_json_same, default : (make))(value)
#define CTL_JSON_WHOLE(value) CTL_JSON_AS(ctl_json_whole, value)
#define CTL_JSON_SIGNED(value) CTL_JSON_AS(json_integer, value)
#define CTL_JSON_REAL(value) CTL_JSON_AS(json_real, value)
#define CTL_JSON_FLAG(value) CTL_JSON_AS(ctl_json_flag, value)
#define CTL_JSON_TEXT(value) CTL_JSON_AS(ctl_json_string, value)
#define CTL_JSON_WORD(value) CTL_JSON_TEXT(value)
#define CTL_JSON_NODE(value) ctl_json_node((qr_node)(value))
#define CTL_JSON_NODES(value) ctl_json_nodes(value)
#define CTL_JSON_LIST(value) (value)
#define CTL_JSON_OBJECT(value) (value)

#endif
