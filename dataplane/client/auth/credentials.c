/*
 * Settings by name and their file. Owns the texts; each is wiped before it is freed. It only reads:
 * whoever writes a file replaces it by a rename, so that it is never seen in part.
 */
#include "dataplane/client/internal/credentials.h"

#include "consensus/wire/known.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct field {
	const char *name;
	size_t at;
} fields[] = {
#define ROW(name) {#name, offsetof(struct dp_credentials, name)},
	DP_CREDENTIALS(ROW)
#undef ROW
};

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define NO_BREAK_SPACE "\xc2\xa0" /* in text that was copied from a web page */
#define FIELDS (sizeof(fields) / sizeof(fields[0]))

static char **text_of(struct dp_credentials *credentials, const struct field *field)
{
	return (char **)(void *)((char *)credentials + field->at);
}

static void replace(char **text, char *by)
{
	if (*text != NULL)
		explicit_bzero(*text, strlen(*text));
	free(*text);
	*text = by;
}

static struct qr_span span_of(const char *text)
{
	return (struct qr_span){(const uint8_t *)text, text != NULL ? strlen(text) : 0};
}

/** Values become parts of HTTP headers and of messages: none has a control character. */
static enum qr_error set(struct dp_credentials *credentials, struct qr_span name,
			 struct qr_span value)
{
	const struct field *field = fields;
	char *copy = NULL;

	while (field < fields + FIELDS &&
	       (strlen(field->name) != name.size_bytes ||
		strncasecmp(field->name, (const char *)name.data, name.size_bytes) != 0))
		field++;
	if (field == fields + FIELDS)
		return QR_NOT_FOUND;
	for (size_t i = 0; i < value.size_bytes; i++) {
		if (value.data[i] < ' ' || value.data[i] == 0x7f)
			return QR_CONFIG;
	}
	if (value.size_bytes != 0) {
		copy = calloc(1, value.size_bytes + 1);
		if (copy == NULL)
			return QR_NO_MEMORY;
		memcpy(copy, value.data, value.size_bytes);
	}
	replace(text_of(credentials, field), copy);
	return QR_OK;
}

enum qr_error dp_credentials_set(struct dp_credentials *credentials, const char *name,
				 const char *value)
{
	return set(credentials, span_of(name), span_of(value));
}

enum qr_error dp_credentials_merge(struct dp_credentials *credentials,
				   const struct dp_credentials *from)
{
	struct dp_credentials borrowed = *from;
	enum qr_error error = QR_OK;

	for (size_t i = 0; i < FIELDS && error == QR_OK; i++) {
		const char *value = *text_of(&borrowed, &fields[i]);

		if (value != NULL)
			error = dp_credentials_set(credentials, fields[i].name, value);
	}
	return error;
}

void dp_credentials_fini(struct dp_credentials *credentials)
{
	for (size_t i = 0; i < FIELDS; i++)
		replace(text_of(credentials, &fields[i]), NULL);
}

bool dp_credentials_have_secret(const struct dp_credentials *credentials)
{
	return credentials->token != NULL || credentials->token_file != NULL ||
	       credentials->client_secret != NULL;
}

/* ---- files ---- */

static bool is_blank(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

static struct qr_span trim(const uint8_t *from, const uint8_t *until)
{
	while (from < until && is_blank(*from))
		from++;
	while (from < until && is_blank(until[-1]))
		until--;
	return (struct qr_span){from, (size_t)(until - from)};
}

static struct qr_span without_prefix(struct qr_span text, const char *prefix)
{
	size_t length = strlen(prefix);

	return text.size_bytes >= length && memcmp(text.data, prefix, length) == 0
		       ? (struct qr_span){text.data + length, text.size_bytes - length}
		       : text;
}

/** Set a value without its quotes, and without a comment after a blank. Nothing is escaped. */
static enum qr_error set_written(struct dp_credentials *credentials, struct qr_span name,
				 const uint8_t *from, const uint8_t *until)
{
	const struct qr_span all = without_prefix(trim(from, until), NO_BREAK_SPACE);
	const bool is_quoted = all.size_bytes != 0 && (all.data[0] == '"' || all.data[0] == '\'');

	for (const uint8_t *at = all.data + is_quoted; at <= until; at++) {
		struct qr_span value;

		if (at < until && (*at != '#' || at == all.data || !is_blank(at[-1])))
			continue;
		value = trim(all.data, at);
		if (!is_quoted)
			return set(credentials, name, value);
		if (value.size_bytes >= 2 && value.data[value.size_bytes - 1] == value.data[0]) {
			return set(credentials, name,
				   (struct qr_span){value.data + 1, value.size_bytes - 2});
		}
	}
	return QR_CONFIG;
}

enum qr_error dp_credentials_parse(struct dp_credentials *credentials, struct qr_span text,
				   uint32_t *ret_line)
{
	/* Else a comment in the first line would hide a whole file whose lines end with CR. */
	int line_end = text.size_bytes != 0 && memchr(text.data, '\n', text.size_bytes) == NULL
			       ? '\r'
			       : '\n';
	size_t at = 0;

	text = without_prefix(text, BYTE_ORDER_MARK);
	for (*ret_line = 1; at < text.size_bytes; ++*ret_line) {
		const uint8_t *end = memchr(text.data + at, line_end, text.size_bytes - at);
		const uint8_t *equals;
		struct qr_span line;
		enum qr_error error;

		end = end != NULL ? end : text.data + text.size_bytes;
		line = trim(text.data + at, end);
		at = (size_t)(end - text.data) + 1;
		if (line.size_bytes == 0 || line.data[0] == '#' || line.data[0] == ';')
			continue;
		line = without_prefix(without_prefix(line, "export "), "export\t");
		equals = memchr(line.data, '=', line.size_bytes);
		if (equals == NULL)
			return QR_CONFIG;
		error = set_written(credentials, trim(line.data, equals), equals + 1, end);
		if (error != QR_OK)
			return error == QR_NOT_FOUND ? QR_CONFIG : error;
	}
	return QR_OK;
}

/** All of a small file. */
struct file {
	uint8_t *bytes;
	size_t size_bytes;
	mode_t mode;
};

static enum qr_error read_file(const char *path, struct file *file, struct dp_reason *ret_reason)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	struct stat about = {0};
	ssize_t got = fd >= 0 && fstat(fd, &about) == 0 ? 1 : -1;
	int cause;

	if (got > 0)
		file->bytes = malloc(DP_CREDENTIALS_FILE_MAX + 1);
	while (file->bytes != NULL && got > 0 && file->size_bytes <= DP_CREDENTIALS_FILE_MAX) {
		got = read(fd, file->bytes + file->size_bytes,
			   DP_CREDENTIALS_FILE_MAX + 1 - file->size_bytes);
		file->size_bytes += got > 0 ? (size_t)got : 0;
	}
	cause = errno;
	file->mode = about.st_mode;
	if (fd >= 0)
		(void)close(fd);
	if (got < 0 || file->bytes == NULL) {
		return dp_reason_give(
			ret_reason, cause == ENOENT || cause == ENOTDIR ? QR_NOT_FOUND : QR_IO,
			"the credentials in %s cannot be read: %s", path, strerrordesc_np(cause));
	}
	if (file->size_bytes > DP_CREDENTIALS_FILE_MAX) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "%s has more than %u bytes, so it holds no credentials", path,
				      DP_CREDENTIALS_FILE_MAX);
	}
	return QR_OK;
}

static void forget_file(struct file *file)
{
	if (file->bytes != NULL)
		explicit_bzero(file->bytes, file->size_bytes);
	free(file->bytes);
}

enum qr_error dp_credentials_load(struct dp_credentials *credentials, const char *path,
				  struct dp_reason *ret_reason)
{
	struct file file = {0};
	enum qr_error error = read_file(path, &file, ret_reason);
	uint32_t line;

	if (error == QR_OK && (file.mode & (S_IROTH | S_IWOTH)) != 0) {
		error = dp_reason_give(ret_reason, QR_CONFIG,
				       "the credentials in %s are open to all users: chmod 600 it",
				       path);
	} else if (error == QR_OK) {
		error = dp_credentials_parse(credentials,
					     (struct qr_span){file.bytes, file.size_bytes}, &line);
		if (error != QR_OK) {
			(void)dp_reason_give(
				ret_reason, error,
				"%s:%u: expected NAME = VALUE, with a name such as api, "
				"ca, token, token_file, client_id or client_secret",
				path, line);
		}
	}
	forget_file(&file);
	return error;
}

enum qr_error dp_credentials_load_token(struct dp_credentials *credentials,
					struct dp_reason *ret_reason)
{
	struct file file = {0};
	enum qr_error error = read_file(credentials->token_file, &file, ret_reason);

	if (error == QR_OK) {
		const struct qr_span text = without_prefix(
			(struct qr_span){file.bytes, file.size_bytes}, BYTE_ORDER_MARK);

		error = set_written(credentials, span_of("token"), text.data,
				    text.data + text.size_bytes);
		if (error != QR_OK || credentials->token == NULL) {
			error = dp_reason_give(ret_reason, QR_CONFIG,
					       "%s holds no token: it should have one line",
					       credentials->token_file);
		}
	}
	forget_file(&file);
	return error;
}

bool dp_credentials_path(const char *cluster, char ret_path[PATH_MAX], bool *ret_is_named)
{
	const char *named = secure_getenv("QUORATE_CREDENTIALS");
	const char *base = secure_getenv("XDG_CONFIG_HOME");
	bool is_named = named != NULL && named[0] != '\0';
	bool has_base = base != NULL && base[0] == '/';

	if (ret_is_named != NULL)
		*ret_is_named = is_named;
	if (is_named)
		return snprintf(ret_path, PATH_MAX, "%s", named) < PATH_MAX;
	if (!has_base)
		base = secure_getenv("HOME");
	if (base == NULL || base[0] != '/' || cluster[0] == '\0' || strchr(cluster, '/') != NULL ||
	    strcmp(cluster, ".") == 0 || strcmp(cluster, "..") == 0)
		return false;
	return snprintf(ret_path, PATH_MAX, "%s%s/quorate/credentials/%s", base,
			has_base ? "" : "/.config", cluster) < PATH_MAX;
}

char *dp_credentials_default_api(const char *endpoints)
{
	size_t room = 2 * strlen(endpoints) + 1; /* "a:1," becomes "a:81," */
	char *api = calloc(1, room);
	size_t used = 0;

	for (const char *at = endpoints + strspn(endpoints, ", "); api != NULL && *at != '\0';) {
		size_t length = strcspn(at, ", ");
		const char *colon = memrchr(at, ':', length);
		unsigned long port = colon != NULL ? strtoul(colon + 1, NULL, 10) : 0;

		if (port != 0 && wire_daemon_port(port) != 0) {
			used += (size_t)snprintf(api + used, room - used, "%s%.*s:%u",
						 used != 0 ? "," : "", (int)(colon - at), at,
						 wire_daemon_port(port));
		}
		at += length + strspn(at + length, ", ");
	}
	return api;
}
