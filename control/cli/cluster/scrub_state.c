/*
 * Reading answers, line by line. What is not known is passed over, so that a node may say more.
 */
#include "control/cli/cluster/scrub_state.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include <stdlib.h>
#include <string.h>

/* A value of a line; an array of them ends with zeros. */
struct field {
	const char *word; /* in front of it; NULL: there is none */
	const char *key;
	bool is_text; /* else it is a number */
};

/* What a line begins with, as an object; NULL: it is another line. @param line  goes behind it. */
static json_t *take(char **line, const struct field *field)
{
	json_t *object = json_object();

	for (; field->key != NULL; field++) {
		const char *word = field->word != NULL ? strsep(line, " ") : NULL;
		const char *value = strsep(line, " ");
		uint64_t number = 0;

		if (value == NULL || (field->word != NULL && strcmp(word, field->word) != 0) ||
		    (!field->is_text && ctl_units_parse_u64(value, INT64_MAX, &number) != QR_OK)) {
			json_decref(object);
			return NULL;
		}
		(void)json_object_set_new(object, field->key,
					  field->is_text ? ctl_json_string(value)
							 : json_integer((json_int_t)number));
	}
	return object;
}

static void take_log(struct ctl_scrub_node *node, char *line)
{
	static const struct field fields[] = {
		{"group", "group", false},
		{NULL, "log", true},
		{"state", "state", true},
		{"reason", "reason", true},
		{"verified", "verified_bytes", false},
		{"passed", "passed_bytes", false},
		{"total", "total_bytes", false},
		{"damaged", "damaged", false},
		{"repaired", "repaired", false},
		{"lost", "lost", false},
		{"unheard", "unheard", false},
		{0},
	};
	/* an entry that nobody has, and where the pass could go on behind it */
	static const struct field entry[] = {{"at", "index", false}, {NULL, "next", false}, {0}};
	json_t *log = take(&line, fields);
	json_t *lost = json_array();
	json_t *one;

	while (log != NULL && (one = take(&line, entry)) != NULL)
		(void)json_array_append_new(lost, one);
	if (log == NULL) {
		json_decref(lost);
		return;
	}
	(void)json_object_set_new(log, "unheard",
				  json_boolean(ctl_json_number(log, "unheard") != 0));
	(void)json_object_set_new(log, "first_lost", lost);
	(void)json_array_append_new(node->logs, log);
}

bool ctl_scrub_node_parse(struct ctl_scrub_node *node, const char *text)
{
	static const struct field fields[] = {{"node", "node", false},
					      {"pass", "pass", false},
					      {NULL, "state", true},
					      {"rate", "rate", false},
					      {0}};
	char *copy = ctl_heap_print("%s", text);
	char *rest = copy;
	char *line = strsep(&rest, "\n");
	json_t *head = take(&line, fields);
	bool taken = json_integer_value(json_object_get(head, "node")) == node->node;

	if (taken) {
		node->pass = json_integer_value(json_object_get(head, "pass"));
		node->rate = json_integer_value(json_object_get(head, "rate"));
		node->runs = strcmp(ctl_json_word(head, "state"), "running") == 0;
		node->next = 0;
		node->logs = node->logs != NULL ? node->logs : json_array();
	}
	while (taken && (line = strsep(&rest, "\n")) != NULL) {
		if (strcmp(line, "joined") == 0) {
			node->joined = true;
		} else if (strncmp(line, "next ", 5) == 0) {
			node->next = strtoll(line + 5, NULL, 10);
		} else {
			take_log(node, line);
		}
	}
	json_decref(head);
	free(copy);
	return taken;
}

json_int_t ctl_scrub_sum(const struct ctl_scrub_node *nodes, size_t count, const char *key)
{
	json_int_t sum = 0;
	const json_t *log;
	size_t i;

	for (size_t n = 0; n < count; n++) {
		json_array_foreach(nodes[n].logs, i, log) sum +=
			json_integer_value(json_object_get(log, key));
	}
	return sum;
}
