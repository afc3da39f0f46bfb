/*
 * Long texts are printed in slices, each of which fits the buffer whatever its escapes. Owns
 * nothing.
 */
#include "control/shared/records/printer.h"

#include "consensus/base/assert.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"
#include "control/shared/records/base64.h"
#include "control/shared/records/blocks.h"

#include <stdio.h>

#define ESCAPE_MAX_BYTES 6
#define SLICE_BYTES ((size_t)1536) /* a multiple of three, so that base64 pads only the last */
#define TIME_BYTES (sizeof("2026-01-31T11:00:00.123456789Z") - 1)
#define DAY_NS (86400 * QR_SECOND)
#define SLACK_BYTES ((size_t)2 * CTL_BLOCK_BYTES) /* that ctl_block_mark may overwrite */
#define DIGITS_MAX 20

_Static_assert(ESCAPE_MAX_BYTES *SLICE_BYTES + SLACK_BYTES <= CTL_PRINTER_BYTES,
	       "a slice always fits");

/* In compact text, the bytes from CODE_FIRST on stand for these. UTF-8 has no such bytes. */
static const uint8_t coded[4] = {'\0', '\n', '"', '\\'};
#define CODE_FIRST 0xf8u

void ctl_printer_init(struct ctl_printer *printer, ctl_printer_write_fn *write, void *context)
{
	memset(printer, 0, offsetof(struct ctl_printer, buffer));
	printer->write = write;
	printer->context = context;
	printer->spare_bytes = SIZE_MAX;
	printer->days[0].number = printer->days[1].number = UINT64_MAX;
}

void ctl_printer_write_file(void *context, const void *data, size_t size_bytes)
{
	(void)fwrite_unlocked(data, 1, size_bytes, context);
}

void ctl_printer_flush(struct ctl_printer *printer)
{
	printer->write(printer->context, printer->buffer, printer->used_bytes);
	printer->written_bytes += printer->used_bytes;
	printer->used_bytes = 0;
}

static char *make_room(struct ctl_printer *printer, size_t size_bytes)
{
	if (size_bytes > CTL_PRINTER_BYTES - printer->used_bytes)
		ctl_printer_flush(printer);
	return printer->buffer + printer->used_bytes;
}

static void advance_to(struct ctl_printer *printer, const char *end)
{
	printer->used_bytes = (size_t)(end - printer->buffer);
	QR_ASSERT(printer->used_bytes <= CTL_PRINTER_BYTES);
}

/** Cut the next slice off a text, between two characters. */
static struct qr_span take_slice(struct qr_span *text)
{
	struct qr_span slice = {text->data, qr_earlier(text->size_bytes, SLICE_BYTES)};

	while (slice.size_bytes < text->size_bytes && slice.size_bytes > SLICE_BYTES - 3 &&
	       (text->data[slice.size_bytes] & 0xc0) == 0x80)
		slice.size_bytes--;
	*text = (struct qr_span){text->data + slice.size_bytes,
				 text->size_bytes - slice.size_bytes};
	return slice;
}

/* ---- numbers and base64 ---- */

static inline void write_digits(char *to, uint64_t number, size_t count)
{
	for (; count-- > 0; number /= 10)
		to[count] = (char)('0' + number % 10);
}

void ctl_printer_number(struct ctl_printer *printer, uint64_t number)
{
	size_t count = 1;

	for (uint64_t power = 10; count < DIGITS_MAX && number >= power; power *= 10)
		count++;
	write_digits(make_room(printer, count), number, count);
	printer->used_bytes += count;
}

void ctl_printer_time(struct ctl_printer *printer, qr_ns time, unsigned column)
{
	struct ctl_printer_day *day = &printer->days[column];
	uint32_t seconds = (uint32_t)(time % DAY_NS / QR_SECOND);
	char *to = make_room(printer, TIME_BYTES);

	if (day->number != time / DAY_NS)
		*day = (struct ctl_printer_day){time / DAY_NS, ctl_moment_text(time, 9, false)};
	memcpy(to, day->shown.text, TIME_BYTES);
	write_digits(to + strlen("2026-01-31T"), seconds / 3600, 2);
	write_digits(to + strlen("2026-01-31T11:"), seconds / 60 % 60, 2);
	write_digits(to + strlen("2026-01-31T11:00:"), seconds % 60, 2);
	write_digits(to + strlen("2026-01-31T11:00:00."), time % QR_SECOND / 100000, 4);
	write_digits(to + strlen("2026-01-31T11:00:00.1234"), time % 100000, 5);
	advance_to(printer, to + TIME_BYTES);
}

void ctl_printer_base64(struct ctl_printer *printer, struct qr_span bytes)
{
	for (size_t at = 0; at < bytes.size_bytes; at += SLICE_BYTES) {
		size_t size_bytes = qr_earlier(SLICE_BYTES, bytes.size_bytes - at);
		char *to = make_room(printer, CTL_BASE64_BYTES(size_bytes));

		advance_to(printer,
			   ctl_base64_write(to, (struct qr_span){bytes.data + at, size_bytes}));
	}
}

/* ---- JSON ---- */

static bool is_printable_block(const void *at, size_t left_bytes)
{
	const ctl_lanes block = (ctl_lanes)ctl_block_load(at, left_bytes);

	return ctl_block_mask((block < ' ') | (block == 0x7f)) == 0;
}

static bool is_printable(uint8_t byte)
{
	return byte >= ' ' && byte < 0x7f;
}

/** Copy the character at `*at`, or write its escape, and advance. */
static inline char *escape_character(char *to, const uint8_t **at, size_t left_bytes)
{
	static const char letters[] = {
		['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};
	const uint8_t *from = *at;
	size_t length = 1;
	uint32_t point =
		*from < 0x80 ? *from : ctl_terminal_point((const char *)from, left_bytes, &length);

	*at += length;
	if (*from == '"' || *from == '\\')
		*to++ = '\\';
	if (!ctl_plain_is_hidden(point)) {
		memcpy(to, from, left_bytes >= 4 ? 4 : length);
		return to + length;
	}
	*to++ = '\\';
	if (point < sizeof(letters) && letters[point] != '\0') {
		*to++ = letters[point];
		return to;
	}
	QR_ASSERT(point <= 0xffff);
	*to++ = 'u';
	for (int shift = 12; shift >= 0; shift -= 4)
		*to++ = "0123456789ABCDEF"[point >> shift & 15];
	return to;
}

/** Finds control characters, and what may begin another character of ctl_plain_is_hidden. */
static inline unsigned find_hidden(ctl_block block)
{
	/* Half of the Arabic letters begin with 0xd8, and only U+061C continues with 0x9c. */
	return ctl_block_mask((block < ' ') | (block == 0x7f) | (block == 0xc2) | (block == 0xe2)) |
	       (ctl_block_mask(block == 0xd8) & (ctl_block_mask(block == 0x9c) >> 1 | 0x8000));
}

static char *escape_slice(char *to, struct qr_span slice)
{
	const uint8_t *end = slice.data + slice.size_bytes;

	for (const uint8_t *at = slice.data; at < end;) {
		const ctl_block block = ctl_block_load(at, (size_t)(end - at));
		unsigned found = find_hidden(block);

		if (found == 0) {
			to = ctl_block_mark(to, block, CTL_BLOCK_BYTES, '\\');
			at += CTL_BLOCK_BYTES;
			continue;
		}
		to = ctl_block_mark(to, block, ctl_block_before(found), '\\');
		at += ctl_block_before(found);
		if (at < end)
			to = escape_character(to, &at, (size_t)(end - at));
	}
	return to;
}

static char *compact_slice(char *to, struct qr_span slice)
{
	for (size_t i = 0; i < slice.size_bytes; i++) {
		unsigned byte = slice.data[i];

		for (unsigned c = 0; c < sizeof(coded); c++)
			byte = byte == coded[c] ? CODE_FIRST + c : byte;
		to[i] = (char)byte;
	}
	return to + slice.size_bytes;
}

void ctl_printer_escaped(struct ctl_printer *printer, struct qr_span text)
{
	while (text.size_bytes != 0) {
		struct qr_span slice = take_slice(&text);
		char *to = make_room(printer, ESCAPE_MAX_BYTES * slice.size_bytes + SLACK_BYTES);
		char *end = escape_slice(to, slice);
		size_t added_bytes = (size_t)(end - to) - slice.size_bytes;

		if (added_bytes <= slice.size_bytes / 3 || added_bytes <= printer->spare_bytes) {
			printer->spare_bytes -= qr_earlier(added_bytes, printer->spare_bytes);
		} else {
			printer->deferred_bytes += added_bytes;
			end = compact_slice(to, slice);
		}
		advance_to(printer, end);
	}
}

size_t ctl_printer_expand(const char **compact, char *buffer, size_t room_bytes)
{
	const uint8_t *at = (const uint8_t *)*compact;
	/* The last character that begins within the room may end three bytes later. */
	const uint8_t *end = at + strnlen(*compact, room_bytes + 3);
	size_t used_bytes = 0;

	while (at < end) {
		char text[ESCAPE_MAX_BYTES];
		const uint8_t *next = at + 1;
		size_t size_bytes = 1;

		if (is_printable_block(at,
				       qr_earlier((size_t)(end - at), room_bytes - used_bytes))) {
			memcpy(buffer + used_bytes, at, CTL_BLOCK_BYTES);
			used_bytes += CTL_BLOCK_BYTES;
			at += CTL_BLOCK_BYTES;
			continue;
		}
		text[0] = (char)*at;
		if (*at >= CODE_FIRST) {
			const uint8_t *byte = &coded[*at - CODE_FIRST];

			QR_ASSERT(*at < CODE_FIRST + sizeof(coded));
			size_bytes = (size_t)(escape_character(text, &byte, 1) - text);
		} else if (!is_printable(*at) && *at != '\n') {
			next = at;
			size_bytes =
				(size_t)(escape_character(text, &next, (size_t)(end - at)) - text);
		}
		if (size_bytes > room_bytes - used_bytes)
			break;
		memcpy(buffer + used_bytes, text, size_bytes);
		used_bytes += size_bytes;
		at = next;
	}
	*compact = (const char *)at;
	return used_bytes;
}

/* ---- CSV ---- */

/** Skip bytes of `set`, at most `most`, and return their count. */
static size_t take(struct qr_span *text, const char *set, size_t most)
{
	size_t count = 0;

	while (count < qr_earlier(most, text->size_bytes) && text->data[count] != '\0' &&
	       strchr(set, text->data[count]) != NULL)
		count++;
	*text = (struct qr_span){text->data + count, text->size_bytes - count};
	return count;
}

/** True for a decimal number such as -70, +.5 or -1.5e-3. */
static bool is_number(struct qr_span text)
{
	static const char digits[] = "0123456789";
	size_t count;

	(void)take(&text, "+-", 1);
	count = take(&text, digits, SIZE_MAX);
	if (take(&text, ".", 1) != 0)
		count += take(&text, digits, SIZE_MAX);
	if (count != 0 && take(&text, "eE", 1) != 0) {
		(void)take(&text, "+-", 1);
		count = take(&text, digits, SIZE_MAX);
	}
	return count != 0 && text.size_bytes == 0;
}

/*
 * Whether a spreadsheet would take text for a formula, which can reach other files and machines.
 * The wide forms count where they are what a keyboard types.
 */
static bool is_formula(struct qr_span text)
{
	static const char signs[][4] = {"=",  "+",  "-",  "@",	"\t", "\r",
					"\n", "＝", "＋", "－", "＠"};

	for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
		if ((char)text.data[0] == signs[i][0] && text.size_bytes >= strlen(signs[i]) &&
		    memcmp(text.data, signs[i], strlen(signs[i])) == 0)
			return !is_number(text);
	}
	return false;
}

/* Some spreadsheets separate fields by ';'. */
static bool needs_quotes(struct qr_span text)
{
	for (size_t at = 0; at < text.size_bytes; at += CTL_BLOCK_BYTES) {
		const ctl_block block = ctl_block_load(text.data + at, text.size_bytes - at);

		if (ctl_block_mask((block == ',') | (block == ';') | (block == '"') |
				   (block == '\t') | (block == '\r') | (block == '\n')) != 0)
			return true;
	}
	return false;
}

void ctl_printer_write_quoted(void *context, const void *data, size_t size_bytes)
{
	for (struct qr_span text = {data, size_bytes}; text.size_bytes != 0;) {
		struct qr_span slice = take_slice(&text);
		char *to = make_room(context, 2 * slice.size_bytes + SLACK_BYTES);

		for (size_t at = 0; at < slice.size_bytes; at += CTL_BLOCK_BYTES) {
			size_t part_bytes = qr_earlier(slice.size_bytes - at, CTL_BLOCK_BYTES);

			to = ctl_block_mark(to, ctl_block_load(slice.data + at, part_bytes),
					    part_bytes, '"');
		}
		advance_to(context, to);
	}
}

void ctl_printer_field(struct ctl_printer *printer, struct qr_span text)
{
	const char *quote = needs_quotes(text) ? "\"" : "";

	ctl_printer_put(printer, quote);
	if (text.size_bytes != 0 && (text.data[0] == '\'' || is_formula(text)))
		ctl_printer_put(printer, "'");
	ctl_printer_write_quoted(printer, text.data, text.size_bytes);
	ctl_printer_put(printer, quote);
}
