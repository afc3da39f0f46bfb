/*
 * Values: from text to a field and back, one small function a kind. Owns no state. A field is
 * written only when the whole value was good.
 */
#include "dataplane/config/keys.h"

#include "consensus/base/assert.h"
#include "consensus/base/cursor.h"
#include "dataplane/config/quantity.h"
#include "dataplane/config/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define VALUE_MAX 511 /* bytes of a value as it was given; no key takes as much */

enum qr_error dp_config_complain(struct dp_config_problem *problem, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
	return QR_CONFIG;
}

void dp_config_locate(struct dp_config_problem *problem, const char *where)
{
	struct dp_config_problem inner = *problem;

	(void)dp_config_complain(problem, "%.180s: %s", where, inner.text);
}

/* ---- fields ---- */

static void store_integer(void *object, struct dp_config_field field, uint64_t value)
{
	uint8_t *at = (uint8_t *)object + field.offset;

	QR_ASSERT(field.size_bytes <= sizeof(value));
	/* Little-endian, as everything that this runs on. */
	memcpy(at, &value, field.size_bytes);
}

static uint64_t load_integer(const void *object, struct dp_config_field field)
{
	uint64_t value = 0;

	QR_ASSERT(field.size_bytes <= sizeof(value));
	memcpy(&value, (const uint8_t *)object + field.offset, field.size_bytes);
	return value;
}

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "integers are copied by their low bytes");

/* ---- pieces of text ---- */

qr_node dp_config_node_number(const char *text)
{
	uint64_t value;

	if (*text == '0' || !dp_config_digits(&text, QR_NODE_MAX, &value) || *text != '\0')
		return 0;
	return (qr_node)value;
}

static bool is_name_character(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '.' || c == '_' || c == '-';
}

_Static_assert(WIRE_NAME_MAX == QR_NAME_MAX, "one rule for all names");

bool dp_config_name_is_valid(const char *name)
{
	return qr_name_is_valid((struct qr_span){(const uint8_t *)name, strlen(name)});
}

/* ---- one function a kind: parse ---- */

static enum qr_error parse_string(const struct dp_config_key *key, void *object, const char *text,
				  struct dp_config_problem *problem)
{
	size_t length = strlen(text);

	if (length >= key->field.size_bytes) {
		return dp_config_complain(problem, "%s is too long: at most %u bytes", key->name,
					  key->field.size_bytes - 1);
	}
	if (length == 0 && (key->fallback == NULL || key->fallback[0] != '\0')) {
		return dp_config_complain(problem, "%s must not be empty: %s", key->name,
					  key->help);
	}
	for (size_t i = 0; i < length; i++) {
		bool is_inside = i != 0 && i + 1 != length;
		bool is_blank = text[i] == ' ' && (key->kind != DP_KIND_PATH || !is_inside);

		/* A comment's sign could not be written back to a file, nor a blank at an end. */
		if ((unsigned char)text[i] < ' ' || is_blank || text[i] == ';' || text[i] == '#') {
			return dp_config_complain(problem,
						  "%s = '%.80s' holds a blank, a control "
						  "character, ';' or '#': use another name",
						  key->name, text);
		}
	}
	memset((uint8_t *)object + key->field.offset, 0, key->field.size_bytes);
	memcpy((uint8_t *)object + key->field.offset, text, length);
	return QR_OK;
}

/** A shell's words would become names of directories. */
static enum qr_error parse_path(const struct dp_config_key *key, void *object, const char *text,
				struct dp_config_problem *problem)
{
	const char *dollar = strchr(text, '$');

	if (text[0] == '~') {
		return dp_config_complain(problem,
					  "%s = '%.80s' begins with '~', which only a shell knows: "
					  "give the whole path, such as /home/NAME/quorate",
					  key->name, text);
	}
	if (dollar != NULL && (dollar[1] == '{' || is_name_character(dollar[1]))) {
		return dp_config_complain(problem,
					  "%s = '%.80s' names a variable with '$', which only a "
					  "shell knows: give the whole path",
					  key->name, text);
	}
	if (parse_string(key, object, text, problem) != QR_OK)
		return QR_CONFIG;
	store_integer(object, key->second, 0);
	return QR_OK;
}

static enum qr_error parse_name(const struct dp_config_key *key, void *object, const char *text,
				struct dp_config_problem *problem)
{
	if (!dp_config_name_is_valid(text)) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a name: 1 to %u letters, digits, "
					  "'.', '_', '-', not beginning with '.'",
					  key->name, text, WIRE_NAME_MAX);
	}
	return parse_string(key, object, text, problem);
}

static enum qr_error parse_word(const struct dp_config_key *key, void *object, const char *text,
				struct dp_config_problem *problem)
{
	char allowed[128] = "";
	size_t used = 0;

	for (uint32_t i = 0; key->words[i] != NULL; i++) {
		if (strcasecmp(key->words[i], text) == 0) {
			store_integer(object, key->field, i);
			store_integer(object, key->second, 1);
			return QR_OK;
		}
		used += (size_t)snprintf(allowed + used, sizeof(allowed) - used, "%s%s",
					 used == 0 ? "" : ", ", key->words[i]);
		QR_ASSERT(used < sizeof(allowed));
	}
	return dp_config_complain(problem, "%s = '%.80s' is unknown: use one of %s", key->name,
				  text, allowed);
}

static enum qr_error parse_switch(const struct dp_config_key *key, void *object, const char *text,
				  struct dp_config_problem *problem)
{
	static const char *const words[][2] = {
		{"off", "on"}, {"no", "yes"}, {"false", "true"}, {"0", "1"}};
	bool on = false;
	bool is_known = false;

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		on |= strcasecmp(text, words[i][1]) == 0;
		is_known |= on || strcasecmp(text, words[i][0]) == 0;
	}
	if (!is_known) {
		return dp_config_complain(problem, "%s = '%.80s' is neither on nor off", key->name,
					  text);
	}
	store_integer(object, key->field, on);
	return QR_OK;
}

static enum qr_error parse_number(const struct dp_config_key *key, void *object, const char *text,
				  struct dp_config_problem *problem)
{
	const char *at = text;
	uint64_t value;

	if (!dp_config_digits(&at, UINT32_MAX, &value) || *at != '\0' || value < key->min ||
	    value > key->max) {
		return dp_config_complain(
			problem, "%s = '%.80s' is not a whole number from %llu to %llu", key->name,
			text, (unsigned long long)key->min, (unsigned long long)key->max);
	}
	store_integer(object, key->field, value);
	store_integer(object, key->second, 1);
	return QR_OK;
}

struct unit {
	const char *suffix;
	uint64_t factor;
};

#define UNITS 5 /* of sizes and of times, the largest first */

static const struct unit sizes[UNITS] = {
	{"T", 1ull << 40}, {"G", 1 << 30}, {"M", 1 << 20}, {"K", 1 << 10}, {"", 1}};
static const struct unit times[UNITS] = {
	{"d", QR_DAY}, {"h", QR_HOUR}, {"m", QR_MINUTE}, {"s", QR_SECOND}, {"ms", QR_MS}};

/** An amount as a person writes it: in the largest unit that leaves no remainder. */
static void format_amount(const struct unit *units, uint64_t amount, char *text, size_t text_bytes)
{
	size_t i = 0;

	while (i + 1 < UNITS && amount % units[i].factor != 0)
		i++;
	(void)snprintf(text, text_bytes, amount == 0 ? "%llu" : "%llu%s",
		       (unsigned long long)(amount / units[i].factor), units[i].suffix);
}

static enum qr_error parse_size(const struct dp_config_key *key, void *object, const char *text,
				struct dp_config_problem *problem)
{
	char min[24];
	char max[24];
	char multiple[24];
	uint64_t value;

	format_amount(sizes, key->min, min, sizeof(min));
	format_amount(sizes, key->max, max, sizeof(max));
	format_amount(sizes, key->multiple, multiple, sizeof(multiple));
	if (!dp_config_size(text, &value) || value < key->min || value > key->max) {
		return dp_config_complain(
			problem, "%s = '%.80s' is not a size from %s to %s (suffix K, M, G or T)%s",
			key->name, text, min, max,
			strchr(text, ',') != NULL ? ": write a point, and no comma" : "");
	}
	if (value % key->multiple != 0) {
		return dp_config_complain(problem, "%s = '%.80s' is not a multiple of %s",
					  key->name, text, multiple);
	}
	store_integer(object, key->field, value);
	return QR_OK;
}

static enum qr_error parse_duration(const struct dp_config_key *key, void *object, const char *text,
				    struct dp_config_problem *problem)
{
	char min[24];
	char max[24];
	uint64_t ns = 0;
	bool is_good = dp_config_duration(text, &ns) && ns >= key->min && ns <= key->max;

	format_amount(times, key->min, min, sizeof(min));
	format_amount(times, key->max, max, sizeof(max));
	if (!is_good && key->min != 0) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a duration from %s to %s: give a "
					  "number and d, h, m or s, such as 15m",
					  key->name, text, min, max);
	}
	if (!is_good) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a duration up to %s: give a number "
					  "and w, d, h, m or s, such as 7d or 12h, or 0",
					  key->name, text, max);
	}
	store_integer(object, key->field, (ns - ns % QR_MS) / key->multiple);
	return QR_OK;
}

/** Kept as text, in the form that the kernel writes. */
static enum qr_error parse_cpus(const struct dp_config_key *key, void *object, const char *text,
				struct dp_config_problem *problem)
{
	char list[VALUE_MAX + 1] = "";
	const char *at = text;
	struct dp_config_range range;
	enum qr_error error;
	size_t used = 0;

	while ((error = dp_config_range_next(&at, 4095, &range)) == QR_OK) {
		used += (size_t)snprintf(list + used, sizeof(list) - used,
					 range.last > range.first ? "%s%u-%u" : "%s%u",
					 used == 0 ? "" : ",", range.first, range.last);
		if (used >= sizeof(list))
			break;
	}
	if (error != QR_NOT_FOUND) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a list of CPU numbers, such as 2,3 "
					  "or 2-5",
					  key->name, text);
	}
	return parse_string(key, object, list, problem);
}

/** Kept as text, without blanks. */
static enum qr_error parse_devices(const struct dp_config_key *key, void *object, const char *text,
				   struct dp_config_problem *problem)
{
	struct dp_devices devices = dp_config_devices(text);
	char list[sizeof(devices.names)];

	(void)snprintf(list, sizeof(list), "%s%s%s", devices.names[0], devices.count > 1 ? "," : "",
		       devices.names[1]);
	if (text[0] != '\0' && (devices.count == 0 || strpbrk(list, " ;") != NULL)) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a device: use another name, or two "
					  "different ones with a comma for a bond",
					  key->name, text);
	}
	return parse_string(key, object, list, problem);
}

static enum qr_error parse_nodes(const struct dp_config_key *key, void *object, const char *text,
				 struct dp_config_problem *problem)
{
	struct dp_config_range range;
	const char *at = text;
	qr_nodes nodes = 0;
	enum qr_error error;

	while ((error = dp_config_range_next(&at, QR_NODE_MAX, &range)) == QR_OK) {
		for (uint32_t node = range.first; node <= range.last && error == QR_OK; node++) {
			if (node == 0 || qr_nodes_has(nodes, (qr_node)node)) {
				error = QR_OUT_OF_RANGE;
			} else {
				nodes |= qr_nodes_of((qr_node)node);
			}
		}
		if (error != QR_OK)
			break;
	}
	if (error == QR_MALFORMED && at != text && *at != '\0' && strchr(",-", *at) == NULL) {
		return dp_config_complain(problem, "%s = '%.80s' has '%.20s' instead of a comma",
					  key->name, text, at);
	}
	if (error != QR_NOT_FOUND || nodes == 0) {
		return dp_config_complain(problem,
					  "%s = '%.80s' is not a list of different node numbers "
					  "from 1 to %u, such as 1,2,3 or 1-3",
					  key->name, text, QR_NODE_MAX);
	}
	store_integer(object, key->field, nodes);
	return QR_OK;
}

typedef enum qr_error (*value_parser)(const struct dp_config_key *key, void *object,
				      const char *text, struct dp_config_problem *problem);

static const value_parser parsers[] = {
	[DP_KIND_NAME] = parse_name,
	[DP_KIND_PATH] = parse_path,
	[DP_KIND_TEXT] = parse_string,
	[DP_KIND_WORD] = parse_word,
	[DP_KIND_SWITCH] = parse_switch,
	[DP_KIND_NUMBER] = parse_number,
	[DP_KIND_SIZE] = parse_size,
	[DP_KIND_DURATION] = parse_duration,
	[DP_KIND_CPUS] = parse_cpus,
	[DP_KIND_DEVICES] = parse_devices,
	[DP_KIND_NODES] = parse_nodes,
	[DP_KIND_IP] = dp_config_address_parse,
	[DP_KIND_ENDPOINT] = dp_config_address_parse,
	[DP_KIND_NETWORK] = dp_config_address_parse,
	[DP_KIND_NETWORKS] = dp_config_networks_parse,
};

/**
 * Quotes and odd blanks around a path were once taken for a part of its name. Whoever has data
 * there must not begin again beside it.
 */
static enum qr_error check_old_path(const struct dp_config_key *key, const char *given,
				    const char *path, struct dp_config_problem *problem)
{
	if (key->kind != DP_KIND_PATH || strcmp(given, path) == 0 || access(given, F_OK) != 0)
		return QR_OK;
	return dp_config_complain(problem,
				  "%s = %.80s means %.80s, but there is a directory whose name "
				  "holds the quotes or blanks as well: if a node has its data "
				  "there, stop it and move the directory",
				  key->name, given, path);
}

enum qr_error dp_config_value_parse(const struct dp_config_key *key, void *object, const char *text,
				    struct dp_config_problem *ret_problem)
{
	char copy[VALUE_MAX + 1];
	const char *value;

	QR_ASSERT(key->kind < sizeof(parsers) / sizeof(parsers[0]));
	if (strlen(text) > VALUE_MAX) {
		return dp_config_complain(ret_problem, "%s is too long: at most %d bytes",
					  key->name, VALUE_MAX);
	}
	memcpy(copy, text, strlen(text) + 1);
	value = dp_config_unquote(copy);
	if (value == NULL) {
		return dp_config_complain(ret_problem,
					  "%s = %.80s has a quote at one end only: remove it",
					  key->name, text);
	}
	if (check_old_path(key, text, value, ret_problem) != QR_OK)
		return QR_CONFIG;
	return parsers[key->kind](key, object, value, ret_problem);
}

/* ---- format ---- */

void dp_config_value_format(const struct dp_config_key *key, const void *object, char *text,
			    size_t text_bytes)
{
	uint64_t value = 0;

	if (key->field.size_bytes <= sizeof(value))
		value = load_integer(object, key->field);
	switch (key->kind) {
	case DP_KIND_NAME:
	case DP_KIND_PATH:
	case DP_KIND_TEXT:
	case DP_KIND_CPUS:
	case DP_KIND_DEVICES:
		(void)snprintf(text, text_bytes, "%s", (const char *)object + key->field.offset);
		break;
	case DP_KIND_WORD:
		(void)snprintf(text, text_bytes, "%s", key->words[value]);
		break;
	case DP_KIND_SWITCH:
		(void)snprintf(text, text_bytes, "%s", value != 0 ? "on" : "off");
		break;
	case DP_KIND_NUMBER: /* Where 0 is not allowed, it means that the key is absent. */
		(void)snprintf(text, text_bytes, "%.*llu", key->min == 0,
			       (unsigned long long)value);
		break;
	case DP_KIND_SIZE:
		format_amount(sizes, value, text, text_bytes);
		break;
	case DP_KIND_DURATION:
		format_amount(times, value * key->multiple, text, text_bytes);
		break;
	case DP_KIND_IP:
	case DP_KIND_ENDPOINT:
	case DP_KIND_NETWORK:
		dp_config_address_format(key, object, text, text_bytes);
		break;
	case DP_KIND_NETWORKS:
		dp_config_networks_format(key, object, text, text_bytes);
		break;
	case DP_KIND_NODES:
		text[0] = '\0';
		dp_put_nodes(&(struct dp_page){.text = text, .size_bytes = text_bytes}, value, ",");
		break;
	}
}
