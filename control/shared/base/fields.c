/*
 * Fields by their descriptions. Numbers are copied by their size: all of them are little-endian.
 */
#include "control/shared/base/fields.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"

#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the lowest byte of a number is first");

uint64_t ctl_field_max(const struct ctl_field *field)
{
	if (field->max != 0)
		return field->max;
	return field->size_bytes < 8 ? (1ull << 8 * field->size_bytes) - 1 : INT64_MAX;
}

/* ---- reading ---- */

static bool read_word(const struct ctl_field *field, const char *word, uint64_t *number)
{
	for (*number = 0; word != NULL && field->words[*number] != NULL; ++*number) {
		if (strcmp(field->words[*number], word) == 0)
			return true;
	}
	return false;
}

static bool read_number(const struct ctl_field *field, const json_t *value, uint64_t *number)
{
	*number = (uint64_t)json_integer_value(value);
	if (field->kind == CTL_FIELD_WORD)
		return read_word(field, json_string_value(value), number);
	if (field->kind == CTL_FIELD_NODES) {
		return ctl_json_read_nodes(value, number) ||
		       (field->none && json_is_array(value) && json_array_size(value) == 0);
	}
	if (field->kind == CTL_FIELD_FLAG) {
		*number = json_is_true(value);
		return json_is_boolean(value);
	}
	if (field->kind == CTL_FIELD_NODE)
		return *number >= 1 && *number <= QR_NODE_MAX;
	return json_is_integer(value) && *number <= ctl_field_max(field) &&
	       (*number <= INT64_MAX || *number == UINT64_MAX);
}

static bool read_text(const struct ctl_field *field, const char *text, void *to)
{
	if (text == NULL)
		return false;
	if (field->kind == CTL_FIELD_TEXT) {
		*(const char **)to = text;
		return true;
	}
	if (field->kind == CTL_FIELD_CHARS) {
		if (strlen(text) >= field->size_bytes)
			return false;
		memcpy(to, text, strlen(text) + 1);
		return true;
	}
	if (field->none && text[0] == '\0')
		return true;
	return field->kind == CTL_FIELD_IP ? qr_ip_read(text, to)
					   : ctl_units_parse_address(text, to);
}

bool ctl_field_read(const struct ctl_field *field, const json_t *value, void *to)
{
	uint64_t number;

	if (field->none && json_is_null(value)) {
		memset(to, 0, field->size_bytes);
		return true;
	}
	if (field->kind == CTL_FIELD_OBJECT) {
		if (!json_is_object(value))
			return false;
		json_decref(*(json_t **)to);
		*(json_t **)to = json_deep_copy(value);
		QR_ASSERT(*(json_t **)to != NULL);
		return true;
	}
	if (field->kind >= CTL_FIELD_TEXT)
		return read_text(field, json_string_value(value), to);
	if (!read_number(field, value, &number))
		return false;
	memcpy(to, &number, field->size_bytes);
	return true;
}

bool ctl_fields_read(const struct ctl_field *fields, const json_t *object, size_t others, void *to)
{
	for (; fields->name != NULL; fields++) {
		const json_t *value = json_object_get(object, fields->name);

		if ((value != NULL || !fields->optional) &&
		    !ctl_field_read(fields, value, (char *)to + fields->offset))
			return false;
		others += value != NULL;
	}
	return json_object_size(object) == others;
}

/* ---- writing ---- */

static json_t *text_json(const struct ctl_field *field, const void *from)
{
	const struct ctl_address *address = from;
	char ip[INET6_ADDRSTRLEN] = "";

	if (field->kind == CTL_FIELD_TEXT)
		return json_string(*(const char *const *)from);
	if (field->kind == CTL_FIELD_CHARS)
		return json_string(from);
	if (field->kind == CTL_FIELD_ADDRESS && address->port != 0)
		return json_string(ctl_units_address(address->ip, address->port).text);
	if (field->kind == CTL_FIELD_IP && !qr_ip_is_none(*(const struct qr_ip *)from))
		(void)qr_ip_print(*(const struct qr_ip *)from, ip);
	return json_string(ip);
}

static json_t *field_json(const struct ctl_field *field, const void *from)
{
	uint64_t number = 0;

	if (field->kind >= CTL_FIELD_OBJECT)
		return json_incref(*(json_t *const *)from);
	if (field->kind >= CTL_FIELD_TEXT)
		return text_json(field, from);
	memcpy(&number, from, field->size_bytes);
	if (field->kind == CTL_FIELD_WORD)
		return json_string(field->words[number]);
	if (field->kind == CTL_FIELD_NODES)
		return ctl_json_nodes(number);
	if (field->kind == CTL_FIELD_FLAG)
		return json_boolean(number != 0);
	return json_integer((json_int_t)number);
}

json_t *ctl_fields_json(const struct ctl_field *fields, const void *from)
{
	json_t *object = json_object();

	for (; fields->name != NULL; fields++) {
		if (!fields->optional) {
			ctl_json_set(object, fields->name,
				     field_json(fields, (const char *)from + fields->offset));
		}
	}
	return object;
}
