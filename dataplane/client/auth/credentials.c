/*
 * Settings by name and their file. Owns the texts; each is wiped before it is freed. It only reads:
 * whoever writes a file replaces it by a rename, so that it is never seen in part.
 */
#include "dataplane/client/internal/credentials.h"

#include "consensus/wire/known.h"
#include "dataplane/client/auth/access.h"
#include "dataplane/host/ini.h"
#include "dataplane/host/text.h"

#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

static const struct field {
	const char *name;
	size_t at;
} fields[] = {
#define ROW(name) {#name, offsetof(struct dp_credentials, name)},
	DP_CREDENTIALS(ROW)
#undef ROW
};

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

/** Values become parts of HTTP headers and of messages: none has a control character. */
enum qr_error dp_credentials_set(struct dp_credentials *credentials, const char *name,
				 const char *value)
{
	const struct field *field = fields;
	char *copy = NULL;

	while (field < fields + FIELDS && strcasecmp(field->name, name) != 0)
		field++;
	if (field == fields + FIELDS)
		return QR_NOT_FOUND;
	for (const char *at = value; at != NULL && *at != '\0'; at++) {
		if ((uint8_t)*at < ' ' || *at == 0x7f)
			return QR_CONFIG;
	}
	if (value != NULL && value[0] != '\0' && (copy = strdup(value)) == NULL)
		return QR_NO_MEMORY;
	replace(text_of(credentials, field), copy);
	return QR_OK;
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

/** Set a value as a file has it, perhaps with quotes and a comment. */
static enum qr_error set_written(struct dp_credentials *credentials, const char *name, char *rest)
{
	const char *value = dp_ini_secret(rest, "#");

	return value != NULL ? dp_credentials_set(credentials, name, value) : QR_CONFIG;
}

enum qr_error dp_credentials_parse(struct dp_credentials *credentials, char *text,
				   uint32_t *ret_line)
{
	for (*ret_line = 1; text != NULL; ++*ret_line) {
		const struct dp_ini_line line = dp_ini_split(strsep(&text, "\n"), true);
		enum qr_error error = line.kind == DP_INI_EMPTY ? QR_OK : QR_CONFIG;

		if (line.kind == DP_INI_PAIR)
			error = set_written(credentials, line.name, line.rest);
		if (error != QR_OK)
			return error == QR_NOT_FOUND ? QR_CONFIG : error;
	}
	return QR_OK;
}

static enum qr_error read_file(const char *path, struct dp_text_file *ret_file,
			       struct dp_reason *ret_reason)
{
	enum qr_error error = dp_text_read(open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
					   DP_CREDENTIALS_FILE_MAX, ret_file);

	if (error == QR_OK)
		return QR_OK;
	/* To callers, QR_DENIED means that a daemon has refused the credentials. */
	return dp_reason_give(ret_reason, error == QR_DENIED ? QR_IO : error,
			      "the credentials file %s %s", path, ret_file->problem);
}

enum qr_error dp_credentials_load(struct dp_credentials *credentials, const char *path,
				  struct dp_reason *ret_reason)
{
	struct dp_text_file file;
	enum qr_error error = read_file(path, &file, ret_reason);
	struct dp_credentials refused = {0};
	uint32_t line;
	bool is_open;

	if (error != QR_OK)
		return error;
	/* A file of another kind, such as a certificate, must not get the advice to chmod it. */
	is_open = (file.status.st_mode & (S_IROTH | S_IWOTH)) != 0;
	error = dp_credentials_parse(is_open ? &refused : credentials, file.text, &line);
	if (error != QR_OK) {
		(void)dp_reason_give(ret_reason, error,
				     "%s:%u: expected NAME = VALUE, with a name such as api, "
				     "ca, token, token_file, client_id or client_secret",
				     path, line);
	} else if (is_open) {
		error = dp_reason_give(ret_reason, QR_CONFIG,
				       "the credentials in %s are open to all users: chmod 600 it",
				       path);
	}
	dp_credentials_fini(&refused);
	dp_text_fini(&file);
	return error;
}

enum qr_error dp_credentials_load_token(struct dp_credentials *credentials,
					struct dp_reason *ret_reason)
{
	struct dp_text_file file;
	enum qr_error error = read_file(credentials->token_file, &file, ret_reason);

	if (error != QR_OK)
		return error;
	if (set_written(credentials, "token", file.text) != QR_OK || credentials->token == NULL) {
		error = dp_reason_give(ret_reason, QR_CONFIG,
				       "%s holds no token: it should have one line",
				       credentials->token_file);
	}
	dp_text_fini(&file);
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
	if (is_named) { /* A name that is too long counts as a file that cannot be opened. */
		(void)snprintf(ret_path, PATH_MAX, "%s", strlen(named) < PATH_MAX ? named : "");
		return true;
	}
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
