/*
 * Sizes, times and lists of numbers. Pure.
 */
#include "dataplane/config/quantity.h"

#include "dataplane/config/text.h"

#include <string.h>
#include <strings.h>

#define FRACTION_MAX 1000000u /* digits behind the point that count: six */
#define WORD_MAX 12

struct unit {
	const char *word;
	uint64_t factor;
};

static const struct unit sizes[] = {
	{"", 1},
	{"b", 1},
	{"byte", 1},
	{"bytes", 1},
	{"k", (uint64_t)1 << 10},
	{"kb", (uint64_t)1 << 10},
	{"kib", (uint64_t)1 << 10},
	{"m", (uint64_t)1 << 20},
	{"mb", (uint64_t)1 << 20},
	{"mib", (uint64_t)1 << 20},
	{"g", (uint64_t)1 << 30},
	{"gb", (uint64_t)1 << 30},
	{"gib", (uint64_t)1 << 30},
	{"t", (uint64_t)1 << 40},
	{"tb", (uint64_t)1 << 40},
	{"tib", (uint64_t)1 << 40},
	{"p", (uint64_t)1 << 50},
	{"pb", (uint64_t)1 << 50},
	{"pib", (uint64_t)1 << 50},
	{NULL, 0},
};

static const struct unit times[] = {
	{"ms", QR_MS},
	{"s", QR_SECOND},
	{"sec", QR_SECOND},
	{"secs", QR_SECOND},
	{"second", QR_SECOND},
	{"m", QR_MINUTE},
	{"min", QR_MINUTE},
	{"mins", QR_MINUTE},
	{"minute", QR_MINUTE},
	{"h", QR_HOUR},
	{"hr", QR_HOUR},
	{"hrs", QR_HOUR},
	{"hour", QR_HOUR},
	{"d", QR_DAY},
	{"day", QR_DAY},
	{"w", 7 * QR_DAY},
	{"week", 7 * QR_DAY},
	{"wk", 7 * QR_DAY},
	{"wks", 7 * QR_DAY},
	{"seconds", QR_SECOND},
	{"minutes", QR_MINUTE},
	{"hours", QR_HOUR},
	{"days", QR_DAY},
	{"weeks", 7 * QR_DAY},
	{"", 0},
	{NULL, 0},
};

static void skip_blanks(const char **text)
{
	size_t blank;

	while ((blank = dp_text_blank(*text)) != 0)
		*text += blank;
}

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

bool dp_config_digits(const char **text, uint64_t max, uint64_t *ret_value)
{
	uint64_t value = 0;

	if (!is_digit(**text))
		return false;
	for (; is_digit(**text); (*text)++) {
		uint64_t digit = (uint64_t)(**text - '0');

		if (digit > max || value > (max - digit) / 10)
			return false;
		value = value * 10 + digit;
	}
	*ret_value = value;
	return true;
}

/* The letters at `*text` as one of the units; NULL: they are none. */
static const struct unit *read_unit(const char **text, const struct unit *units)
{
	char word[WORD_MAX + 1] = "";
	size_t length = 0;

	for (; (**text >= 'a' && **text <= 'z') || (**text >= 'A' && **text <= 'Z'); (*text)++) {
		if (length == WORD_MAX)
			return NULL;
		word[length++] = **text;
	}
	if (units == times && strcmp(word, "M") == 0) {
		return NULL; /* months, to some: what is kept for six of them is not to go in
				minutes */
	}
	for (; units->word != NULL; units++) {
		if (strcasecmp(units->word, word) == 0)
			return units;
	}
	return NULL;
}

/* A number and its unit. The fraction of a unit is exact to a millionth, rounded down. */
static bool read_amount(const char **text, const struct unit *units, uint64_t *ret_amount,
			uint64_t *ret_factor)
{
	const struct unit *unit;
	uint64_t whole;
	uint64_t part = 0;
	uint64_t scale = 1;
	uint64_t rest;

	if (!dp_config_digits(text, UINT64_MAX, &whole))
		return false;
	if (**text == '.') {
		if (!is_digit(*++*text))
			return false;
		for (; is_digit(**text); (*text)++) {
			if (scale == FRACTION_MAX)
				continue;
			part = part * 10 + (uint64_t)(**text - '0');
			scale *= 10;
		}
	}
	skip_blanks(text);
	unit = read_unit(text, units);
	if (unit == NULL || (unit->factor == 0 && (whole != 0 || part != 0)) ||
	    (unit->factor != 0 && whole > UINT64_MAX / unit->factor))
		return false;
	/* less than one unit: no product is above the factor, or the scale's square */
	rest = unit->factor / scale * part + unit->factor % scale * part / scale;
	*ret_factor = unit->factor;
	return !__builtin_add_overflow(whole * unit->factor, rest, ret_amount);
}

bool dp_config_size(const char *text, uint64_t *ret_bytes)
{
	uint64_t factor;
	uint64_t bytes;

	skip_blanks(&text);
	if (!read_amount(&text, sizes, &bytes, &factor))
		return false;
	skip_blanks(&text);
	if (*text != '\0')
		return false;
	*ret_bytes = bytes;
	return true;
}

bool dp_config_duration(const char *text, uint64_t *ret_ns)
{
	uint64_t smallest = UINT64_MAX; /* unit so far: "1d12h", and not "12h1d" or "1d1d" */
	uint64_t all = 0;

	skip_blanks(&text);
	do {
		uint64_t factor;
		uint64_t ns;

		if (!read_amount(&text, times, &ns, &factor) || factor >= smallest ||
		    __builtin_add_overflow(all, ns, &all))
			return false;
		smallest = factor;
		skip_blanks(&text);
	} while (*text != '\0');
	*ret_ns = all;
	return true;
}

/* A minus, or a dash that a word processor made of it. */
static bool skip_dash(const char **text)
{
	static const char *const dashes[] = {"-", "\u2010", "\u2011", "\u2012", "\u2013", "\u2212"};

	for (size_t i = 0; i < sizeof(dashes) / sizeof(dashes[0]); i++) {
		size_t length = strlen(dashes[i]);

		if (strncmp(*text, dashes[i], length) == 0) {
			*text += length;
			return true;
		}
	}
	return false;
}

static enum qr_error read_number(const char **text, uint32_t max, uint32_t *ret_number)
{
	uint64_t value;

	if (!is_digit(**text))
		return QR_MALFORMED;
	if (!dp_config_digits(text, max, &value))
		return QR_OUT_OF_RANGE;
	*ret_number = (uint32_t)value;
	return QR_OK;
}

enum qr_error dp_config_range_next(const char **text, uint32_t max,
				   struct dp_config_range *ret_range)
{
	struct dp_config_range range;
	enum qr_error error;
	const char *end;

	skip_blanks(text);
	if (**text == '\0')
		return QR_NOT_FOUND;
	error = read_number(text, max, &range.first);
	if (error != QR_OK)
		return error;
	range.last = range.first;
	end = *text;
	skip_blanks(&end);
	if (skip_dash(&end)) {
		*text = end;
		skip_blanks(text);
		error = read_number(text, max, &range.last);
		if (error != QR_OK || range.last < range.first)
			return error != QR_OK ? error : QR_MALFORMED;
		end = *text;
		skip_blanks(&end);
	}
	if (*end == ',') { /* then another one follows */
		end++;
		skip_blanks(&end);
		if (!is_digit(*end))
			return QR_MALFORMED;
	} else if (end == *text && *end != '\0') {
		return QR_MALFORMED;
	}
	*text = end;
	*ret_range = range;
	return QR_OK;
}
