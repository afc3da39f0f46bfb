/* The parsers of s3.h. They make no system calls. */
#include "control/recovery/bucket/s3.h"

#include "dataplane/host/ini.h"

#include <stdio.h>
#include <stdlib.h>

#include <expat.h>
#include <jansson.h>

#define TIMEOUT_S 15
#define TIMEOUT_MAX_S 3600
#define LIST "/ListBucketResult"

const char *const archive_s3_credentials[] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
					      "AWS_SESSION_TOKEN", "server_side_encryption",
					      "sse_kms_key_id",	   "credential_process"};

static bool consists_of(const char *text, const char *characters)
{
	return text != NULL && text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

/** Returns -1 for anything but a number. */
static long parse_number(const char *text)
{
	return consists_of(text, "0123456789") ? strtol(text, NULL, 10) : -1;
}

bool archive_s3_copy_word(char ret_word[ARCHIVE_WORD_BYTES], const char *text)
{
	return consists_of(text, ARCHIVE_PLAIN) && strlen(text) < ARCHIVE_WORD_BYTES &&
	       snprintf(ret_word, ARCHIVE_WORD_BYTES, "%s", text) > 0;
}

static bool parse_option(char *value, struct archive_s3_place *place)
{
	const char *name = strsep(&value, "=");

	if (strcmp(name, "region") == 0)
		return archive_s3_copy_word(place->region, value) && strchr(value, '.') == NULL;
	if (strcmp(name, "profile") == 0)
		return archive_s3_copy_word(place->profile, value);
	if (strcmp(name, "ca") == 0 && value != NULL && value[0] == '/')
		return snprintf(place->ca, sizeof(place->ca), "%s", value) > 0;
	place->timeout_s = strcmp(name, "timeout") == 0 ? parse_number(value) : 0;
	return place->timeout_s > 0 && place->timeout_s <= TIMEOUT_MAX_S;
}

const char *archive_s3_parse_url(const char *url, struct archive_s3_place *place)
{
	char copy[ARCHIVE_URL_BYTES];
	bool fits = snprintf(copy, sizeof(copy), "%s", url) < ARCHIVE_URL_BYTES;
	char *options = copy;
	char *rest = strsep(&options, "?");
	const char *scheme = strsep(&rest, ":");
	bool is_amazon = strcmp(scheme, "s3") == 0;
	const char *host, *bucket, *domain;

	*place = (struct archive_s3_place){
		.region = "us-east-1", .profile = "default", .timeout_s = TIMEOUT_S};
	if (!fits || rest == NULL || strncmp(rest, "//", 2) != 0 ||
	    (!is_amazon && strcmp(scheme, "http") != 0 && strcmp(scheme, "https") != 0))
		return "write s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX or an absolute path";
	rest += 2;
	if (strchr(rest, '@') != NULL)
		return "put credentials into a file, not into the URL";
	while (options != NULL) {
		if (!parse_option(strsep(&options, "&"), place)) {
			return "its options are region=NAME, profile=NAME, ca=/FILE and "
			       "timeout=SECONDS";
		}
	}
	host = is_amazon ? "s3" : strsep(&rest, "/");
	if (!consists_of(host, ARCHIVE_PLAIN "[]:") || rest == NULL || rest[0] == '\0' ||
	    !archive_name_is_valid(rest)) {
		return "name a bucket, and use only letters, digits, '.', '_', '-' and single "
		       "slashes";
	}
	if (place->ca[0] != '\0' && strcmp(scheme, "http") == 0)
		return "the option ca needs https://";
	bucket = strsep(&rest, "/");
	if (rest != NULL && rest[0] != '\0') {
		(void)snprintf(place->prefix, sizeof(place->prefix), "%s%s", rest,
			       rest[strlen(rest) - 1] == '/' ? "" : "/");
	}
	domain = strncmp(place->region, "cn-", 3) == 0 ? "amazonaws.com.cn" : "amazonaws.com";
	if (!is_amazon) {
		(void)snprintf(place->base, sizeof(place->base), "%s://%s/%s", scheme, host,
			       bucket);
	} else if (consists_of(bucket, "abcdefghijklmnopqrstuvwxyz0123456789-")) {
		(void)snprintf(place->base, sizeof(place->base), "https://%s.s3.%s.%s", bucket,
			       place->region, domain);
	} else { /* Amazon's wildcard certificate does not cover a name with dots */
		(void)snprintf(place->base, sizeof(place->base), "https://s3.%s.%s/%s",
			       place->region, domain, bucket);
	}
	return NULL;
}

unsigned archive_s3_parse_credentials(char *text, const char *profile,
				      const char *values[ARCHIVE_CREDENTIALS])
{
	const char *section = "default";

	for (unsigned number = 1; text != NULL; number++) {
		const struct dp_ini_line line = dp_ini_split(strsep(&text, "\n"), true);

		if (line.kind == DP_INI_SECTION)
			section = dp_ini_secret(line.name, "");
		if (line.kind == DP_INI_MALFORMED || section == NULL)
			return number;
		if (line.kind != DP_INI_PAIR || strcmp(section, profile) != 0)
			continue;
		for (unsigned i = 0; i < ARCHIVE_CREDENTIALS; i++) {
			if (strcasecmp(line.name, archive_s3_credentials[i]) != 0)
				continue;
			/* A shell reads the quotes and the comment of a command. */
			values[i] =
				i == ARCHIVE_PROCESS ? line.rest : dp_ini_secret(line.rest, "#;");
			if (values[i] == NULL)
				return number;
		}
	}
	return 0;
}

/** Returns -1 unless the text is a time of RFC 3339. */
static time_t parse_time(const char *text)
{
	struct tm time = {0};
	long offset_s;

	text = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &time) : NULL;
	if (text != NULL)
		text = strptime(text + strspn(text, ".0123456789"), "%z", &time);
	offset_s = time.tm_gmtoff; /* timegm resets the field */
	return text != NULL && *text == '\0' ? timegm(&time) - offset_s : -1;
}

bool archive_s3_parse_process(char *text, const char *values[ARCHIVE_CREDENTIALS],
			      time_t *ret_expiry)
{
	static const char *const names[] = {"AccessKeyId", "SecretAccessKey", "SessionToken"};
	json_t *output = json_loads(text, 0, NULL);
	const json_t *expiry = json_object_get(output, "Expiration");
	bool is_valid = json_integer_value(json_object_get(output, "Version")) == 1;

	*ret_expiry =
		expiry == NULL || json_is_null(expiry) ? 0 : parse_time(json_string_value(expiry));
	/* The values are shorter than their JSON, so they fit in its place. */
	for (unsigned i = 0; is_valid && i <= ARCHIVE_SESSION; i++) {
		const char *value = json_string_value(json_object_get(output, names[i]));

		is_valid = value != NULL || i == ARCHIVE_SESSION;
		values[i] = text;
		text = stpcpy(text, value != NULL ? value : "") + 1;
	}
	json_decref(output);
	return is_valid && *ret_expiry >= 0;
}

struct reader {
	XML_Parser parser;
	char path[256]; /* of the open element, such as "/Error/Code" */
	char text[ARCHIVE_TOKEN_BYTES];
	struct archive_s3_refusal *refusal;
	struct archive_page *page; /* NULL while reading a refusal */
	const char *prefix;
	char key[ARCHIVE_TOKEN_BYTES];
	char token[ARCHIVE_TOKEN_BYTES];
	const char *previous; /* the name of the page's last object so far */
	long size_bytes;
	long entries;
	long key_count;
	bool is_last;
};

static bool add_item(struct reader *reader, const char *key, long size_bytes, bool is_folder)
{
	struct archive_page *page = reader->page;
	struct archive_item *item = &page->items[page->count];
	const char *name = key + strlen(reader->prefix);

	if (++reader->entries > 2L * ARCHIVE_LIST_ITEMS || size_bytes < 0 || key[0] == '\0' ||
	    strncmp(key, reader->prefix, strlen(reader->prefix)) != 0)
		return false;
	if (name[0] == '\0' || !archive_name_is_valid(name))
		return true; /* Skip folder markers and other programs' objects. */
	/* Callers continue after the last name, so an unsorted listing would lose names. */
	if (strcmp(strchrnul(name, '/'), is_folder ? "/" : "") != 0 ||
	    (page->token[0] != '\0' && strcmp(name, page->after) < 0) ||
	    (!is_folder && strcmp(name, reader->previous) <= 0))
		return false;
	memcpy(item->name, name, strlen(name) + 1);
	item->size_bytes = (uint64_t)size_bytes;
	if (!is_folder)
		reader->previous = item->name;
	page->count++;
	return true;
}

static bool read_element(struct reader *reader, const char *path, const char *text)
{
	if (reader->page == NULL) {
		if (strcmp(path, "/Error/Code") == 0)
			return archive_s3_copy_word(reader->refusal->code, text);
		if (strcmp(path, "/Error/Region") == 0)
			(void)archive_s3_copy_word(reader->refusal->region, text);
	} else if (strcmp(path, LIST "/Contents/Key") == 0 ||
		   strcmp(path, LIST "/CommonPrefixes/Prefix") == 0) {
		return reader->key[0] == '\0' &&
		       snprintf(reader->key, sizeof(reader->key), "%s", text) > 0;
	} else if (strcmp(path, LIST "/Contents/Size") == 0) {
		reader->size_bytes = parse_number(text);
	} else if (strcmp(path, LIST "/Contents") == 0) {
		return add_item(reader, reader->key, reader->size_bytes, false);
	} else if (strcmp(path, LIST "/CommonPrefixes") == 0) {
		return add_item(reader, reader->key, 0, true);
	} else if (strcmp(path, LIST "/NextContinuationToken") == 0) {
		memcpy(reader->token, text, sizeof(reader->token));
	} else if (strcmp(path, LIST "/KeyCount") == 0) {
		reader->key_count = parse_number(text);
	} else if (strcmp(path, LIST "/IsTruncated") == 0) {
		reader->page->has_more = strcmp(text, "true") == 0;
		reader->is_last = strcmp(text, "false") == 0;
	}
	return true;
}

static void on_start(void *context, const char *name, const char **attributes)
{
	struct reader *reader = context;
	size_t length = strlen(reader->path);
	size_t room = sizeof(reader->path) - length;

	(void)attributes;
	reader->text[0] = '\0';
	if (strcmp(reader->path, LIST) == 0) {
		reader->key[0] = '\0';
		reader->size_bytes = -1;
	}
	if ((size_t)snprintf(reader->path + length, room, "/%s", name) >= room)
		(void)XML_StopParser(reader->parser, XML_FALSE);
}

static void on_text(void *context, const char *text, int size_bytes)
{
	struct reader *reader = context;
	size_t length = strlen(reader->text);

	if (length + (size_t)size_bytes < sizeof(reader->text)) {
		*(char *)mempcpy(reader->text + length, text, (size_t)size_bytes) = '\0';
	} else {
		(void)XML_StopParser(reader->parser, XML_FALSE);
	}
}

static void on_end(void *context, const char *name)
{
	struct reader *reader = context;

	(void)name;
	if (!read_element(reader, reader->path, reader->text))
		(void)XML_StopParser(reader->parser, XML_FALSE);
	*strrchr(reader->path, '/') = '\0';
}

/* Expat loads no external entities, and limits the expansion of internal ones. */
static bool parse(struct reader *reader, struct qr_span xml)
{
	enum XML_Status status;

	reader->parser = XML_ParserCreate(NULL);
	if (reader->parser == NULL)
		return false;
	XML_SetUserData(reader->parser, reader);
	XML_SetElementHandler(reader->parser, on_start, on_end);
	XML_SetCharacterDataHandler(reader->parser, on_text);
	status = XML_Parse(reader->parser, (const char *)xml.data, (int)xml.size_bytes, XML_TRUE);
	XML_ParserFree(reader->parser);
	return status == XML_STATUS_OK;
}

void archive_s3_parse_refusal(struct qr_span xml, struct archive_s3_refusal *refusal)
{
	(void)parse(&(struct reader){.refusal = refusal}, xml);
}

bool archive_s3_parse_page(struct qr_span xml, const char *prefix, struct archive_page *page)
{
	struct reader reader = {.page = page, .prefix = prefix, .previous = ""};

	page->count = 0;
	page->has_more = false;
	if (!parse(&reader, xml) || reader.is_last == page->has_more ||
	    reader.key_count > reader.entries ||
	    (page->has_more && (reader.token[0] == '\0' || strcmp(reader.token, page->token) == 0)))
		return false;
	memcpy(page->token, reader.token, sizeof(page->token));
	archive_page_sort(page); /* S3 lists folders apart from objects */
	return true;
}
