/*
 * Cuts a body into lines, and parses each as `quorate append` does. JSON becomes lines first. It
 * is never printed anew, so numbers, escapes and the order of members stay as they were sent.
 */
#include "control/daemon/api/records/body.h"

#include "consensus/wire/label.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/records/blocks.h"
#include "dataplane/client/internal/records.h"
#include "dataplane/host/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_MAX_BYTES ((size_t)16 << 20) /* with the query's key and headers in every record */
/* A byte is decoded and stored. An empty header's 12 bytes become 32, which are copied once. */
#define COPIES 5
#define RECORD_BYTES (2 * sizeof(struct quorate_record) + 128) /* with its log and its result */

static bool is_space(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

static bool is_punctuation(uint8_t byte)
{
	return byte != '\0' && strchr("{}[],:\"\n", byte) != NULL;
}

static bool ends_value(uint8_t byte)
{
	return byte == '}' || byte == ']' || byte == '"';
}

static struct qr_span trim(struct qr_span text)
{
	while (text.size_bytes > 0 && is_space(text.data[text.size_bytes - 1]))
		text.size_bytes--;
	while (text.size_bytes > 0 && is_space(text.data[0]))
		text = (struct qr_span){text.data + 1, text.size_bytes - 1};
	return text;
}

/** The lanes from each opening quote up to its closing one, which is not included. */
static unsigned find_strings(unsigned quotes, bool begins_inside)
{
	for (unsigned shift = 1; shift < CTL_BLOCK_BYTES; shift *= 2)
		quotes ^= quotes << shift;
	return begins_inside ? ~quotes : quotes;
}

/** Copy whole blocks of a string's inside, up to one with its end or an unusual escape. */
static size_t copy_inside(struct qr_span json, size_t at, uint8_t **to)
{
	const size_t first = at;

	while (json.size_bytes - at >= CTL_BLOCK_BYTES) {
		const struct ctl_block_escapes escapes =
			ctl_block_find_escapes(json.data + at, CTL_BLOCK_BYTES,
					       ctl_block_load(json.data + at, CTL_BLOCK_BYTES));

		if (escapes.others != 0)
			break;
		at += escapes.size_bytes;
	}
	*to = mempcpy(*to, json.data + first, at - first);
	return at;
}

/*
 * Copy the string that starts at `at`, with its quotes, and return the place after it. In a nested
 * value, continue up to a bracket or white space, but skip a space after a comma or a colon.
 */
static size_t copy_strings(struct qr_span json, size_t at, uint8_t **to, bool is_nested)
{
	bool is_inside = false;

	while (at < json.size_bytes) {
		const ctl_block block = ctl_block_load(json.data + at, json.size_bytes - at);
		unsigned backslashes = ctl_block_mask(block == '\\');
		unsigned pairs = backslashes & ctl_block_mask(block == '"') >> 1;
		unsigned quotes = ctl_block_mask(block == '"') ^ pairs << 1;
		unsigned strings = find_strings(quotes, is_inside);
		unsigned spaces = ctl_block_mask(block == ' ') & ~strings &
				  ctl_block_mask((block == ',') | (block == ':')) << 1;
		unsigned ends = ctl_block_mask(((block | 0x20) == '{') | ((block | 0x20) == '}') |
					       (block <= ' '));
		unsigned stops = is_nested ? ends & ~strings & ~spaces : (quotes & ~strings) << 1;
		size_t size_bytes = qr_earlier(ctl_block_before(stops | (backslashes ^ pairs)),
					       json.size_bytes - at);

		*to = ctl_block_drop(*to, block, spaces & ((1u << size_bytes) - 1)) -
		      (CTL_BLOCK_BYTES - size_bytes);
		at += size_bytes;
		if ((stops >> size_bytes & 1) != 0)
			break;
		if (size_bytes != 0)
			is_inside = (strings >> (size_bytes - 1) & 1) != 0;
		if (size_bytes < CTL_BLOCK_BYTES) { /* any other escape, or the end */
			size_bytes = qr_earlier(2, json.size_bytes - at);
			*to = mempcpy(*to, json.data + at, size_bytes);
			at += size_bytes;
		}
		if (is_inside && quotes == 0)
			at = copy_inside(json, at, to);
	}
	return at;
}

/*
 * Write each element of an array, or else each value of a series, as one line without white space.
 * A space stays between two words, so what is not JSON remains so, and fails as a line.
 * @param lines  has room for twice the input, and a block.
 * @return the bytes written; SIZE_MAX: the array is broken.
 */
static size_t flatten(struct qr_span json, uint8_t *lines)
{
	uint8_t *to = lines;
	uint8_t gap = 0; /* what stands for the white space that was skipped */
	size_t depth = 0;
	size_t at = 0;
	bool is_array;

	json = trim(json);
	is_array = at < json.size_bytes && json.data[at] == '[';
	if (is_array && json.data[--json.size_bytes] != ']')
		return SIZE_MAX;
	for (at += is_array; at < json.size_bytes;) {
		uint8_t byte = json.data[at];

		if (is_space(byte)) {
			gap = depth == 0 && !is_array ? '\n' : ' ';
			at++;
			continue;
		}
		if (gap == '\n' ||
		    (gap != 0 && to > lines && !is_punctuation(to[-1]) && !is_punctuation(byte)))
			*to++ = gap;
		gap = 0;
		if (byte == '"') {
			at = copy_strings(json, at, &to, depth != 0);
		} else {
			depth += byte == '{' || byte == '[';
			depth -= depth > 0 && ends_value(byte);
			*to++ = byte == ',' && depth == 0 && is_array ? '\n' : byte;
			at++;
		}
		if (depth == 0 && !is_array && ends_value(byte))
			gap = '\n';
	}
	return to > lines && to[-1] == '\n' ? SIZE_MAX : (size_t)(to - lines);
}

static enum qr_error refuse(struct ctl_body *body, enum qr_error error, uint64_t line,
			    const char *problem)
{
	(void)snprintf(body->problem, sizeof(body->problem), "%s %llu %s",
		       body->type == CTL_BODY_LINES || body->type == CTL_BODY_NDJSON ? "line"
										     : "record",
		       (unsigned long long)line, problem);
	return error;
}

/* The nodes check the right to write these, but the daemon has every right. */
static bool is_control_record(const struct quorate_record *record)
{
	const struct quorate_header *first = record->headers;

	return record->header_count != 0 && first->name_bytes == strlen(WIRE_LABEL_NAME) &&
	       memcmp(first->name, WIRE_LABEL_NAME, first->name_bytes) == 0 &&
	       first->value_bytes != 0 && *(const uint8_t *)first->value == WIRE_LABEL_CONTROL;
}

static enum qr_error add_line(struct ctl_body *body, struct ctl_input *input, struct qr_span line,
			      uint64_t number)
{
	static const char too_large[] =
		"is over the log's limit for a record: shorten it, or raise "
		"the log's record_max_bytes; no log takes over 32 MiB";
	uint32_t max_bytes = qr_record_limit(body->log_max_bytes, body->record_max_bytes);
	bool is_json = body->type == CTL_BODY_NDJSON || body->type == CTL_BODY_JSON;
	enum qr_error error;
	size_t size_bytes;

	if (body->type == CTL_BODY_NDJSON && trim(line).size_bytes == 0)
		return QR_OK;
	if (line.size_bytes > ctl_input_line_max(&body->choices, max_bytes))
		return refuse(body, QR_TOO_LARGE, number, too_large);
	error = ctl_input_parse(input, line);
	if (is_json && (error == QR_AGAIN || (error == QR_OK && input->is_plain)) &&
	    !ctl_input_check_json(input, line, "correct it, or send lines as text/plain"))
		error = QR_MALFORMED;
	if (error == QR_AGAIN)
		return QR_OK;
	if (error != QR_OK) {
		return refuse(body, input->is_too_large ? QR_TOO_LARGE : error, number,
			      input->problem);
	}
	if (is_control_record(&input->record)) {
		return refuse(body, QR_MALFORMED, number,
			      "has the header of a state machine's control record: remove "
			      "'" WIRE_LABEL_NAME "'");
	}
	size_bytes = dp_admin_record_bytes(&input->record);
	if (size_bytes > max_bytes)
		return refuse(body, QR_TOO_LARGE, number, too_large);
	if (body->batch.count == CTL_BODY_RECORDS_MAX ||
	    body->batch.size_bytes > BATCH_MAX_BYTES + body->largest_bytes) {
		return refuse(body, QR_TOO_LARGE, number,
			      "is beyond the 100000 records or 16 MiB of one request: send the "
			      "records in several requests");
	}
	body->largest_bytes = qr_later(body->largest_bytes, size_bytes);
	body->encoded_bytes += WIRE_RECORD_PREFIX_BYTES + 1 + size_bytes;
	ctl_batch_add(&body->batch, &input->record, number);
	if (body->choices.names_logs)
		ctl_json_append(body->logs, json_string(input->log));
	body->batch.size_bytes += input->record.header_count * sizeof(struct quorate_header);
	return QR_OK;
}

static enum qr_error add_lines(struct ctl_body *body, struct ctl_input *input, struct qr_span bytes)
{
	enum qr_error error = QR_OK;
	uint64_t number = 0;

	for (size_t at = 0; at < bytes.size_bytes && error == QR_OK;) {
		const uint8_t *start = bytes.data + at;
		const uint8_t *end = memchr(start, '\n', bytes.size_bytes - at);
		size_t size_bytes = end != NULL ? (size_t)(end - start) : bytes.size_bytes - at;

		error = add_line(body, input, (struct qr_span){start, size_bytes}, ++number);
		at += size_bytes + 1;
	}
	return error;
}

static size_t count_lines(const struct ctl_body *body, struct qr_span lines)
{
	size_t count = 1;

	for (size_t at = 0; body->type != CTL_BODY_BINARY && at < lines.size_bytes; count++) {
		const uint8_t *end = memchr(lines.data + at, '\n', lines.size_bytes - at);

		if (end == NULL)
			break;
		at = (size_t)(end - lines.data) + 1;
	}
	return qr_earlier(count, CTL_BODY_RECORDS_MAX);
}

/* The most memory that the lines take as records. */
static size_t cost_of(const struct ctl_body *body, struct qr_span lines)
{
	const struct ctl_append_choices *choices = &body->choices;
	size_t query_bytes = choices->key != NULL ? strlen(choices->key) : 0;
	size_t count = count_lines(body, lines);

	for (size_t i = 0; i < choices->header_count; i++) {
		query_bytes += sizeof(struct quorate_header) + choices->headers[i].name_bytes +
			       choices->headers[i].value_bytes;
	}
	return COPIES * lines.size_bytes + count * RECORD_BYTES +
	       qr_earlier(count * query_bytes, BATCH_MAX_BYTES);
}

enum qr_error ctl_body_parse(struct ctl_body *body, struct qr_span bytes)
{
	struct ctl_input input = {.choices = &body->choices,
				  .is_raw = body->type == CTL_BODY_BINARY,
				  .is_http = true};
	const char *problem = "the body has no record: send at least one";
	enum qr_error error = QR_OK;
	uint8_t *lines = NULL;

	/* A reader of JSON may ignore the mark of UTF-8: RFC 8259 §8.1. */
	if (body->type == CTL_BODY_JSON || body->type == CTL_BODY_NDJSON) {
		const char *encoding_problem = dp_text_skip_mark(&bytes);

		if (encoding_problem != NULL)
			return refuse(body, QR_MALFORMED, 1, encoding_problem);
	}
	if (body->type == CTL_BODY_JSON) {
		lines = ctl_heap_take(2 * bytes.size_bytes + CTL_BLOCK_BYTES, 1);
		bytes = (struct qr_span){lines, flatten(bytes, lines)};
	}
	if (bytes.size_bytes == SIZE_MAX) {
		problem = "the body is not one JSON array: end it with ']', after no comma";
	} else if (body->reserve != NULL && !body->reserve(body->context, cost_of(body, bytes))) {
		error = QR_BUSY;
	} else {
		ctl_batch_reserve(&body->batch, count_lines(body, bytes));
		error = input.is_raw ? add_line(body, &input, bytes, 1)
				     : add_lines(body, &input, bytes);
	}
	if (error == QR_OK && body->batch.count == 0) {
		(void)snprintf(body->problem, sizeof(body->problem), "%s", problem);
		error = QR_MALFORMED;
	}
	ctl_input_fini(&input);
	free(lines);
	return error;
}
