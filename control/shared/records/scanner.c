/*
 * The skip functions take the first byte of their token, which exists, and return the byte after
 * it. On failure they return NULL, and the scanner says why. Owns nothing.
 */
#include "control/shared/records/scanner.h"

#include "consensus/base/assert.h"
#include "control/shared/base/terminal.h"
#include "control/shared/records/blocks.h"

#include <ctype.h>

#define UNIT_BYTES 6 /* of an escape such as \u00e9 */
#define CHARACTER_MAX_BYTES 4

static const uint8_t meanings[UINT8_MAX + 1] = {
	['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
	['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t',
};

static const uint8_t *end_of(const struct ctl_scanner *scanner)
{
	return scanner->text.data + scanner->text.size_bytes;
}

static const uint8_t *fail(struct ctl_scanner *scanner, const uint8_t *at, const char *expected)
{
	scanner->at = at;
	scanner->expected = expected;
	return NULL;
}

/* ---- tokens ---- */

static inline const uint8_t *skip_spaces(const uint8_t *at, const uint8_t *end)
{
	while (at < end && *at <= ' ' && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n'))
		at++;
	return at;
}

static bool is_unit(const uint8_t *at, const uint8_t *end)
{
	return end - at >= UNIT_BYTES && at[0] == '\\' && at[1] == 'u' && isxdigit(at[2]) &&
	       isxdigit(at[3]) && isxdigit(at[4]) && isxdigit(at[5]);
}

static const uint8_t *fail_utf8(struct ctl_scanner *scanner, const uint8_t *at)
{
	for (size_t length;; at += length) {
		QR_ASSERT(at < end_of(scanner));
		(void)ctl_terminal_point((const char *)at, (size_t)(end_of(scanner) - at), &length);
		if (length == 1 && *at >= 0x80)
			return fail(scanner, at, "UTF-8");
	}
}

/** Skip the rest of a string that has escapes, or characters beyond ASCII. */
static const uint8_t *skip_characters(struct ctl_scanner *scanner, const uint8_t *first)
{
	const uint8_t *end = end_of(scanner);
	const uint8_t *at = first;
	ctl_block all = {0};

	while (at < end) {
		const ctl_block block = ctl_block_load(at, (size_t)(end - at));
		const struct ctl_block_escapes escapes =
			ctl_block_find_escapes(at, (size_t)(end - at), block);
		unsigned stops = escapes.others | ctl_block_mask(block < ' ');

		all |= block;
		if (stops == 0) {
			at += escapes.size_bytes;
			continue;
		}
		at += ctl_block_before(stops);
		if (at == end || *at == '"')
			break;
		if (*at != '\\')
			return fail(scanner, at, "an escape for a control character");
		if (end - at >= 2 && meanings[at[1]] != 0) {
			at += 2;
		} else if (is_unit(at, end)) {
			at += UNIT_BYTES;
		} else {
			return fail(scanner, at, "a valid escape");
		}
	}
	if (ctl_block_mask((ctl_lanes)all) != 0 &&
	    !ctl_block_is_utf8((struct qr_span){first, (size_t)(at - first)}))
		return fail_utf8(scanner, first);
	return at < end ? at + 1 : fail(scanner, end, "'\"'");
}

static inline const uint8_t *skip_string(struct ctl_scanner *scanner, const uint8_t *at)
{
	const uint8_t *end = end_of(scanner);

	for (at++;; at += CTL_BLOCK_BYTES) {
		const ctl_lanes block = (ctl_lanes)ctl_block_load(at, (size_t)(end - at));
		unsigned found = ctl_block_mask((block == '"') | (block == '\\') | (block < ' '));

		if (found != 0) {
			at += ctl_block_before(found);
			return at < end && *at == '"' ? at + 1 : skip_characters(scanner, at);
		}
	}
}

/** Unlike the others, it accepts the end of the text as its first byte. */
static const uint8_t *skip_digits(struct ctl_scanner *scanner, const uint8_t *first)
{
	const uint8_t *at = first;

	while (at < end_of(scanner) && *at >= '0' && *at <= '9')
		at++;
	return at != first ? at : fail(scanner, at, "a digit");
}

static const uint8_t *skip_number(struct ctl_scanner *scanner, const uint8_t *at)
{
	const uint8_t *end = end_of(scanner);

	at += *at == '-';
	at = at < end && *at == '0' ? at + 1 : skip_digits(scanner, at);
	if (at != NULL && at < end && *at == '.')
		at = skip_digits(scanner, at + 1);
	if (at != NULL && at < end && (*at == 'e' || *at == 'E')) {
		at = skip_digits(scanner,
				 at + 1 + (end - at > 1 && (at[1] == '-' || at[1] == '+')));
	}
	return at;
}

static inline const uint8_t *skip_scalar(struct ctl_scanner *scanner, const uint8_t *at)
{
	const char *word;

	if (*at == '"')
		return skip_string(scanner, at);
	if (*at == '-' || (*at >= '0' && *at <= '9'))
		return skip_number(scanner, at);
	word = *at == 't' ? "true" : *at == 'f' ? "false" : "null";
	if ((size_t)(end_of(scanner) - at) < strlen(word) || memcmp(at, word, strlen(word)) != 0)
		return fail(scanner, at, "a value");
	return at + strlen(word);
}

/* ---- values ---- */

/** Skip to the first byte of a member's or an element's value, which then exists. */
static inline const uint8_t *skip_lead(struct ctl_scanner *scanner, const uint8_t *at,
				       uint8_t closing, struct qr_span *ret_name)
{
	const uint8_t *end = end_of(scanner);

	at = skip_spaces(at, end);
	if (closing == '}') {
		ret_name->data = at;
		at = at < end && *at == '"' ? skip_string(scanner, at)
					    : fail(scanner, at, "a name");
		if (at == NULL)
			return NULL;
		ret_name->size_bytes = (size_t)(at - ret_name->data);
		at = skip_spaces(at, end);
		if (at == end || *at != ':')
			return fail(scanner, at, "':'");
		at = skip_spaces(at + 1, end);
	}
	return at < end ? at : fail(scanner, at, "a value");
}

static uint8_t closing_of(uint8_t opening)
{
	return opening == '{' ? '}' : opening == '[' ? ']' : 0;
}

static const uint8_t *skip_comma(struct ctl_scanner *scanner, const uint8_t *at, uint8_t closing)
{
	if (at < end_of(scanner) && *at == ',')
		return at + 1;
	return fail(scanner, at, closing == '}' ? "',' or '}'" : "',' or ']'");
}

/** Skip a value of any type, with up to `depth_max` levels of objects and arrays. */
static const uint8_t *skip_value(struct ctl_scanner *scanner, const uint8_t *at, unsigned depth_max)
{
	const uint8_t *end = end_of(scanner);
	uint8_t closings[CTL_SCANNER_DEPTH_MAX];
	struct qr_span name;
	unsigned depth = 0;

	QR_ASSERT(depth_max <= sizeof(closings));
	while (at != NULL) {
		bool has_opened = closing_of(*at) != 0;

		if (has_opened && depth == depth_max)
			return fail(scanner, at, "less nesting");
		if (has_opened) {
			closings[depth++] = closing_of(*at++);
		} else if ((at = skip_scalar(scanner, at)) == NULL) {
			return NULL;
		}
		while (depth != 0 && (at = skip_spaces(at, end)) < end &&
		       *at == closings[depth - 1]) {
			has_opened = false;
			depth--;
			at++;
		}
		if (depth == 0)
			return at;
		if (has_opened || (at = skip_comma(scanner, at, closings[depth - 1])) != NULL)
			at = skip_lead(scanner, at, closings[depth - 1], &name);
	}
	return NULL;
}

static bool check_end(struct ctl_scanner *scanner, const uint8_t *at)
{
	scanner->at = skip_spaces(at, end_of(scanner));
	return scanner->at == end_of(scanner) || fail(scanner, scanner->at, "the end") != NULL;
}

struct ctl_scanner ctl_scanner_over(struct qr_span text)
{
	if (text.size_bytes == 0)
		text.data = (const uint8_t *)"";
	return (struct ctl_scanner){.text = text,
				    .at = skip_spaces(text.data, text.data + text.size_bytes)};
}

bool ctl_scanner_check(struct ctl_scanner *scanner)
{
	const uint8_t *at = skip_lead(scanner, scanner->at, 0, NULL);

	at = skip_value(scanner, at, CTL_SCANNER_DEPTH_MAX);
	return at != NULL && check_end(scanner, at);
}

bool ctl_scanner_enter(struct ctl_scanner *scanner, uint8_t bracket)
{
	if (scanner->at == end_of(scanner) || *scanner->at != bracket)
		return fail(scanner, scanner->at, bracket == '{' ? "'{'" : "'['") != NULL;
	scanner->closing = closing_of(*scanner->at++);
	scanner->is_first = true;
	return true;
}

bool ctl_scanner_next(struct ctl_scanner *scanner, struct qr_span *ret_name,
		      struct qr_span *ret_value)
{
	const uint8_t *at = skip_spaces(scanner->at, end_of(scanner));

	QR_ASSERT(scanner->closing != 0 && scanner->expected == NULL);
	if (at < end_of(scanner) && *at == scanner->closing) {
		(void)check_end(scanner, at + 1);
		return false;
	}
	if (!scanner->is_first && (at = skip_comma(scanner, at, scanner->closing)) == NULL)
		return false;
	scanner->is_first = false;
	ret_value->data = skip_lead(scanner, at, scanner->closing, ret_name);
	at = skip_value(scanner, ret_value->data, CTL_SCANNER_DEPTH_MAX - 1);
	if (at == NULL)
		return false;
	ret_value->size_bytes = (size_t)(at - ret_value->data);
	scanner->at = at;
	return true;
}

/* ---- checked strings ---- */

static uint32_t take_unit(const uint8_t **at)
{
	uint32_t unit = 0;

	for (const uint8_t *digit = *at + 2; digit < *at + UNIT_BYTES; digit++)
		unit = unit << 4 | (uint32_t)((*digit & 15) + (*digit > '9' ? 9 : 0));
	*at += UNIT_BYTES;
	return unit;
}

/** Decode the escape at `*at` into UTF-8, and advance. Returns 0 for a lone surrogate. */
static inline size_t take_escape(const uint8_t **at, const uint8_t *end, uint8_t *ret_bytes)
{
	uint32_t point;
	size_t length;

	if ((*at)[1] != 'u') {
		*ret_bytes = meanings[(*at)[1]];
		*at += 2;
		return 1;
	}
	point = take_unit(at);
	if (point >= 0xd800 && point <= 0xdfff) {
		uint32_t low = point < 0xdc00 && is_unit(*at, end) ? take_unit(at) : 0;

		if (low < 0xdc00 || low > 0xdfff)
			return 0;
		point = 0x10000 + ((point - 0xd800) << 10 | (low - 0xdc00));
	}
	length = 1u + (point >= 0x80) + (point >= 0x800) + (point >= 0x10000);
	for (size_t i = length; i-- > 1; point >>= 6)
		ret_bytes[i] = (uint8_t)(0x80 | (point & 0x3f));
	ret_bytes[0] = (uint8_t)(length == 1 ? point : 0xff00u >> length | point);
	return length;
}

bool ctl_scanner_equals(struct qr_span string, const char *text, size_t size_bytes)
{
	const uint8_t *end = string.data + string.size_bytes - 1;
	const uint8_t *at = string.data + 1;

	for (size_t length; at < end && size_bytes != 0; text += length, size_bytes -= length) {
		uint8_t bytes[CHARACTER_MAX_BYTES];

		length = 1;
		if (*at != '\\') {
			if (*at++ != (uint8_t)*text)
				return false;
			continue;
		}
		length = take_escape(&at, end, bytes);
		if (length == 0 || length > size_bytes || memcmp(bytes, text, length) != 0)
			return false;
	}
	return at == end && size_bytes == 0;
}

size_t ctl_scanner_unescape(struct qr_span string, uint8_t *ret_bytes)
{
	const uint8_t *end = string.data + string.size_bytes - 1;
	uint8_t *to = ret_bytes;

	QR_ASSERT(string.size_bytes >= 2 && string.data[0] == '"' && *end == '"');
	if (memchr(string.data, '\\', string.size_bytes) == NULL) {
		memcpy(to, string.data + 1, string.size_bytes - 2);
		return string.size_bytes - 2;
	}
	for (const uint8_t *at = string.data + 1; at < end;) {
		size_t left_bytes = (size_t)(end - at);
		const ctl_block block = ctl_block_load(at, left_bytes);
		const struct ctl_block_escapes escapes =
			ctl_block_find_escapes(at, left_bytes, block);
		size_t length = qr_earlier(escapes.size_bytes, ctl_block_before(escapes.others));
		unsigned dropped = escapes.of_quotes & ((1u << length) - 1);
		uint8_t last[CTL_BLOCK_BYTES];

		if (left_bytes < CTL_BLOCK_BYTES) {
			(void)ctl_block_drop(last, block, dropped);
			to = mempcpy(to, last, length - (size_t)__builtin_popcount(dropped));
		} else {
			to = ctl_block_drop(to, block, dropped) - (CTL_BLOCK_BYTES - length);
		}
		if (escapes.others == 0) {
			at += escapes.size_bytes;
			continue;
		}
		at += length;
		length = take_escape(&at, end, to);
		if (length == 0)
			return SIZE_MAX;
		to += length;
	}
	return (size_t)(to - ret_bytes);
}
