/*
 * Reading command lines. Owns the tables that argp is given, while it reads.
 */
#include "control/shared/base/usage.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/units.h"

#include "consensus/base/assert.h"
#include "consensus/base/option.h"

#include <stdlib.h>
#include <string.h>

#define KEY_FIRST 0x2000 /* of options without a letter */

struct reading {
	const struct ctl_usage *usage;
	void *fields;
	void *others;
	const struct argp_option *options;
	struct qr_option_values values;
	const struct ctl_usage_item *current;
};

static bool is_end(const struct ctl_usage_item *item)
{
	return item == NULL || (item->name == NULL && item->value == NULL && item->help == NULL);
}

const struct ctl_usage_item *ctl_usage_item_at(const struct ctl_usage *usage, size_t number)
{
	for (unsigned part = 0; part <= CTL_USAGE_PARTS; part++) {
		const struct ctl_usage_item *item =
			part < CTL_USAGE_PARTS ? usage->items[part] : usage->others;

		for (; !is_end(item); item++) {
			if (number-- == 0)
				return item;
		}
	}
	return NULL;
}

void ctl_usage_add(struct ctl_usage *usage, const struct ctl_usage_item *items)
{
	unsigned part = 0;

	while (part < CTL_USAGE_PARTS && usage->items[part] != NULL)
		part++;
	QR_ASSERT(part < CTL_USAGE_PARTS || items == NULL);
	if (items != NULL)
		usage->items[part] = items;
}

const struct ctl_usage_item *ctl_usage_current_item(const struct argp_state *state)
{
	return ((const struct reading *)state->input)->current;
}

static bool is_of_others(const struct ctl_usage *usage, const struct ctl_usage_item *wanted)
{
	const struct ctl_usage_item *item = usage->others;

	while (!is_end(item) && item != wanted)
		item++;
	return item == wanted;
}

const struct ctl_usage_item *ctl_usage_word(const struct ctl_usage *usage, unsigned number)
{
	const struct ctl_usage_item *last = NULL;
	const struct ctl_usage_item *item;

	for (size_t i = 0; (item = ctl_usage_item_at(usage, i)) != NULL; i++) {
		if (item->name != NULL || item->value == NULL)
			continue;
		if (number-- == 0)
			return item;
		last = item;
	}
	return last != NULL && strstr(last->value, "...") != NULL ? last : NULL;
}

static int key_of(const struct ctl_usage_item *option, size_t number)
{
	return ctl_usage_letter(option) != 0 ? ctl_usage_letter(option) : KEY_FIRST + (int)number;
}

static const struct ctl_usage_item *find_option(const struct ctl_usage *usage, int key)
{
	const struct ctl_usage_item *item;

	for (size_t i = 0; (item = ctl_usage_item_at(usage, i)) != NULL; i++) {
		if (item->name != NULL && key == key_of(item, i))
			return item;
	}
	return NULL;
}

static error_t set(const struct ctl_usage_item *item, struct reading *reading, char *text,
		   struct argp_state *state)
{
	char *field = reading->fields;

	if (item == NULL)
		return ARGP_ERR_UNKNOWN;
	if (is_of_others(reading->usage, item))
		field = reading->others;
	field += item->offset;
	reading->current = item;
	if (item->read != NULL) {
		item->read(field, text, state);
	} else if (item->value != NULL) {
		memcpy(field, &text, sizeof(text));
	} else {
		*(bool *)field = true;
	}
	return 0;
}

static void finish(const struct reading *reading, const struct argp_state *state)
{
	const struct ctl_usage *usage = reading->usage;
	const struct ctl_usage_item *missing = ctl_usage_word(usage, state->arg_num);

	if (missing != NULL && missing->help != NULL)
		ctl_usage_refuse(state, "%s", missing->help);
	if (usage->check != NULL)
		usage->check(reading->fields, state);
}

static error_t parse(int key, char *text, struct argp_state *state)
{
	struct reading *reading = state->input;
	const struct ctl_usage *usage = reading->usage;

	qr_option_warn_of_repeat(&reading->values, reading->options, key, text, state);
	switch (key) {
	case 'h':
		/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
		argp_state_help(state, stdout, ARGP_HELP_STD_HELP);
		return 0;
	case ARGP_KEY_ARG:
		return set(ctl_usage_word(usage, state->arg_num), reading, text, state);
	case ARGP_KEY_END:
		finish(reading, state);
		return 0;
	default:
		return set(find_option(usage, key), reading, text, state);
	}
}

void ctl_usage_read(const struct ctl_usage *usage, int argc, char **argv, void *fields,
		    void *others)
{
	struct reading reading = {.usage = usage, .fields = fields, .others = others};
	struct argp argp = {.parser = parse, .doc = usage->doc};
	const struct ctl_usage_item *item;
	struct argp_option *options = ctl_heap_take(2, sizeof(*options));
	size_t count = 0;
	char *words = NULL;

	for (size_t i = 0; (item = ctl_usage_item_at(usage, i)) != NULL; i++) {
		if (item->name == NULL && item->value != NULL) {
			ctl_heap_add(&words, "%s%s", words != NULL ? " " : "", item->value);
			continue;
		}
		options = ctl_heap_resize(options, count + 3, sizeof(*options));
		options[count++] =
			(struct argp_option){.name = item->name,
					     .key = item->name != NULL ? key_of(item, i) : 0,
					     .arg = item->value,
					     .flags = item->letter & QR_OPTION_COLLECTS,
					     .doc = item->help};
	}
	options[count++] = (struct argp_option){.key = 'h', .flags = OPTION_HIDDEN, .group = -1};
	options[count] = (struct argp_option){0};
	argp.options = reading.options = options;
	argp.args_doc = words;
	argp_err_exit_status = CTL_EXIT_USAGE;
	/* argp may exit: there is one thread yet. NOLINTNEXTLINE(concurrency-mt-unsafe) */
	if (argp_parse(&argp, argc, argv, usage->in_order ? ARGP_IN_ORDER : 0, NULL, &reading) != 0)
		exit(CTL_EXIT_USAGE); /* NOLINT(concurrency-mt-unsafe) */
	free(options);
	free(words);
}

void ctl_usage_refuse(const struct argp_state *state, const char *format, ...)
{
	va_list arguments;
	char *plain;
	char *text;

	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	plain = ctl_plain_for(stderr, text);
	argp_error(state, "%s", plain); /* NOLINT(concurrency-mt-unsafe): there is one thread yet */
	free(plain);
	free(text);
}

void ctl_usage_number(void *field, char *text, struct argp_state *state)
{
	if (ctl_units_parse_u64(text, UINT64_MAX - 1, field) != QR_OK)
		ctl_usage_refuse(state, "'%s' is not a number: use only digits", text);
}

void ctl_usage_node(void *field, char *text, struct argp_state *state)
{
	uint64_t node = 0;

	if (ctl_units_parse_u64(text, QR_NODE_MAX, &node) != QR_OK || node == 0) {
		ctl_usage_refuse(state, "'%s' is not a node: give a number from 1 to %d", text,
				 QR_NODE_MAX);
	}
	*(qr_node *)field = (qr_node)node;
}
