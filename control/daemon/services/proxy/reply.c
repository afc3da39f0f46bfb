/*
 * The parser of answers. Owns nothing. A body is read byte by byte between its chunks, so it may be
 * cut into pieces anywhere and needs no buffer.
 */
#include "control/daemon/services/proxy/reply.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#define VERSION "HTTP/1."
#define BLANKS " \t"
#define LENGTH_DIGITS_MAX 18
#define SIZE_DIGITS_MAX 15

static const char not_http[] = "is not HTTP/1.1 or HTTP/1.0";
static const char bad_chunk[] = "has a malformed chunk";

bool ctl_fields_list(const struct ctl_http_field *fields, unsigned count, const char *name,
		     const char *word)
{
	size_t word_bytes = strlen(word);

	for (unsigned i = 0; i < count; i++) {
		const char *at = fields[i].value;

		if (strcasecmp(fields[i].name, name) != 0)
			continue;
		while (*(at += strspn(at, BLANKS ",")) != '\0') {
			size_t size_bytes = strcspn(at, BLANKS ",");

			if (size_bytes == word_bytes && strncasecmp(at, word, word_bytes) == 0)
				return true;
			at += size_bytes;
		}
	}
	return false;
}

/* ---- the head ---- */

/* The bytes up to and with the first empty line; 0: there is none. RFC 9112 2.2 allows bare LF. */
static size_t measure_head(const char *bytes, size_t size_bytes)
{
	const char *end = bytes + size_bytes;

	for (const char *at = bytes; (at = memchr(at, '\n', (size_t)(end - at))) != NULL;) {
		at++;
		if (at < end && at[0] == '\n')
			return (size_t)(at - bytes) + 1;
		if (end - at > 1 && at[0] == '\r' && at[1] == '\n')
			return (size_t)(at - bytes) + 2;
	}
	return 0;
}

/* End the line at `*at` with a zero, and step behind it. The head has no zero, and ends in LF. */
static char *take_line(char **at)
{
	char *line = *at;
	char *end = rawmemchr(line, '\n');

	*at = end + 1;
	*end = '\0';
	if (end > line && end[-1] == '\r')
		end[-1] = '\0';
	return line;
}

static const char *read_status(const char *line, struct ctl_reply *reply)
{
	const char *code = line + strlen(VERSION "1 ");

	if (strncmp(line, VERSION "1 ", 9) != 0 && strncmp(line, VERSION "0 ", 9) != 0)
		return not_http;
	if (strspn(code, "0123456789") != 3 || code[0] < '1' || code[0] > '5' ||
	    (code[3] != '\0' && code[3] != ' '))
		return "has no status from 100 to 599";
	reply->status = (unsigned)((code[0] - '0') * 100 + (code[1] - '0') * 10 + code[2] - '0');
	reply->is_http_1_0 = line[strlen(VERSION)] == '0';
	reply->is_reusable = !reply->is_http_1_0;
	return NULL;
}

static const char *read_field(char *line, struct ctl_reply *reply)
{
	char *value = strchr(line, ':');
	char *end;

	if (reply->field_count == CTL_HTTP_FIELDS_MAX)
		return "has more than 128 headers";
	if (value == NULL)
		return "has a header without a colon";
	*value++ = '\0';
	value += strspn(value, BLANKS);
	for (end = value + strlen(value); end > value && strchr(BLANKS, end[-1]) != NULL; end--)
		end[-1] = '\0';
	if (!ctl_http_is_field((struct ctl_http_field){line, value}))
		return "has a header with a malformed name, or a control character";
	reply->fields[reply->field_count++] = (struct ctl_http_field){line, value};
	return NULL;
}

static const char *read_length(const char *value, struct ctl_reply *reply)
{
	size_t digits = strspn(value, "0123456789");
	uint64_t length = 0;

	if (digits == 0 || digits > LENGTH_DIGITS_MAX || value[digits] != '\0')
		return "has a Content-Length that is not a number";
	for (; *value != '\0'; value++)
		length = length * 10 + (uint64_t)(*value - '0');
	if (reply->length != CTL_HTTP_LENGTH_UNKNOWN && reply->length != length)
		return "has two different lengths";
	reply->length = length;
	return NULL;
}

/* RFC 9112 6.3. */
static const char *read_framing(struct ctl_reply *reply, bool is_to_head)
{
	const char *problem = NULL;
	bool in_chunks = false;

	for (unsigned i = 0; i < reply->field_count && problem == NULL; i++) {
		const struct ctl_http_field *field = &reply->fields[i];

		if (strcasecmp(field->name, "Content-Length") == 0) {
			problem = read_length(field->value, reply);
		} else if (strcasecmp(field->name, "Transfer-Encoding") == 0) {
			if (in_chunks || strcasecmp(field->value, "chunked") != 0)
				problem = "has a Transfer-Encoding other than chunked";
			in_chunks = true;
		}
	}
	if (problem == NULL && in_chunks && reply->length != CTL_HTTP_LENGTH_UNKNOWN)
		problem = "has both a length and chunks";
	if (reply->status == 101) {
		reply->length = CTL_HTTP_LENGTH_UNKNOWN;
		reply->stage = CTL_REPLY_UNTIL_CLOSE;
	} else if (is_to_head || reply->status < 200 || reply->status == 204 ||
		   reply->status == 304 || reply->length == 0) {
		reply->stage = CTL_REPLY_COMPLETE;
		/* Some servers send the body anyway, and it would be the next caller's answer. */
		if (reply->length != 0 &&
		    (is_to_head || in_chunks || reply->length != CTL_HTTP_LENGTH_UNKNOWN))
			reply->is_reusable = false;
	} else if (in_chunks) {
		reply->stage = CTL_REPLY_SIZE;
	} else if (reply->length == CTL_HTTP_LENGTH_UNKNOWN) {
		reply->stage = CTL_REPLY_UNTIL_CLOSE;
	} else {
		reply->stage = CTL_REPLY_COUNTED;
		reply->left_bytes = reply->length;
	}
	if (reply->stage == CTL_REPLY_UNTIL_CLOSE ||
	    ctl_fields_list(reply->fields, reply->field_count, "Connection", "close"))
		reply->is_reusable = false;
	return problem;
}

const char *ctl_reply_read_head(char *bytes, size_t size_bytes, bool is_to_head,
				struct ctl_reply *ret_reply, size_t *ret_bytes)
{
	size_t head_bytes = measure_head(bytes, MIN(size_bytes, CTL_REPLY_HEAD_MAX));
	const char *problem;
	char *line;

	*ret_bytes = head_bytes;
	if (memcmp(bytes, VERSION, MIN(size_bytes, strlen(VERSION))) != 0)
		return not_http;
	if (head_bytes == 0)
		return size_bytes >= CTL_REPLY_HEAD_MAX ? "has more than 16 KiB of headers" : NULL;
	if (memchr(bytes, '\0', head_bytes) != NULL)
		return "has a zero byte in its headers";
	*ret_reply = (struct ctl_reply){.length = CTL_HTTP_LENGTH_UNKNOWN};
	problem = read_status(take_line(&bytes), ret_reply);
	while (problem == NULL && (line = take_line(&bytes))[0] != '\0')
		problem = read_field(line, ret_reply);
	return problem != NULL ? problem : read_framing(ret_reply, is_to_head);
}

/* ---- the body ---- */

static bool end_line(struct ctl_reply *reply)
{
	bool is_empty = reply->line_bytes == 0;

	reply->line_bytes = 0;
	if (reply->stage == CTL_REPLY_CHUNK_END) {
		reply->stage = CTL_REPLY_SIZE;
		return true;
	}
	if (reply->stage == CTL_REPLY_TRAILER) {
		reply->stage = is_empty ? CTL_REPLY_COMPLETE : CTL_REPLY_TRAILER;
		return true;
	}
	reply->stage = reply->left_bytes > 0 ? CTL_REPLY_CHUNK : CTL_REPLY_TRAILER;
	return !is_empty;
}

/* One byte between the data of two chunks. Here a line ends with CRLF and nothing else. */
static bool read_framing_byte(struct ctl_reply *reply, unsigned char byte)
{
	bool had_return = reply->has_return;

	reply->has_return = byte == '\r';
	if (++reply->framing_bytes > CTL_REPLY_HEAD_MAX || had_return != (byte == '\n'))
		return false;
	if (byte == '\r' || byte == '\n')
		return byte == '\r' || end_line(reply);
	reply->line_bytes++;
	if (reply->stage != CTL_REPLY_SIZE)
		return reply->stage != CTL_REPLY_CHUNK_END;
	if (!isxdigit(byte)) {
		reply->stage = CTL_REPLY_EXTENSION;
		return reply->line_bytes > 1 && (byte == ';' || byte == ' ' || byte == '\t');
	}
	if (reply->left_bytes >> (4 * (SIZE_DIGITS_MAX - 1)) != 0)
		return false;
	reply->left_bytes = reply->left_bytes << 4 |
			    (unsigned)(isdigit(byte) ? byte - '0' : (byte | 0x20) - 'a' + 10);
	return true;
}

const char *ctl_reply_read_body(struct ctl_reply *reply, char *bytes, size_t *size_bytes)
{
	size_t end = *size_bytes;
	size_t at = 0;

	if (reply->stage == CTL_REPLY_UNTIL_CLOSE)
		return NULL;
	*size_bytes = 0;
	while (at < end && reply->stage != CTL_REPLY_COMPLETE) {
		size_t data_bytes = (size_t)MIN(reply->left_bytes, (uint64_t)(end - at));

		if (reply->stage != CTL_REPLY_COUNTED && reply->stage != CTL_REPLY_CHUNK) {
			if (!read_framing_byte(reply, (unsigned char)bytes[at++]))
				return bad_chunk;
			continue;
		}
		if (*size_bytes != at)
			memmove(bytes + *size_bytes, bytes + at, data_bytes);
		*size_bytes += data_bytes;
		at += data_bytes;
		reply->left_bytes -= data_bytes;
		reply->framing_bytes = 0;
		if (reply->left_bytes == 0) {
			reply->stage = reply->stage == CTL_REPLY_CHUNK ? CTL_REPLY_CHUNK_END
								       : CTL_REPLY_COMPLETE;
		}
	}
	if (at < end) /* the next caller would take these bytes for the start of its answer */
		reply->is_reusable = false;
	return NULL;
}
