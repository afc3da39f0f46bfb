/*
 * JSON in a test, with ' for ".
 */
#ifndef QR_TESTS_TOKEN_QUOTED_H
#define QR_TESTS_TOKEN_QUOTED_H

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static inline json_t *quoted(const char *text)
{
	char *copy = ctl_heap_print("%s", text);
	json_t *value;

	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	value = json_loads(copy, 0, NULL);
	free(copy);
	QR_ASSERT(value != NULL);
	return value;
}

/** An object with changes, of which null takes a member away. */
static inline json_t *quoted_with(const char *text, const char *changes)
{
	json_t *object = quoted(text);
	json_t *members = quoted(changes);
	const char *name;
	json_t *value;

	json_object_foreach(members, name, value)
	{
		(void)(json_is_null(value) ? json_object_del(object, name)
					   : json_object_set(object, name, value));
	}
	json_decref(members);
	return object;
}

#endif
