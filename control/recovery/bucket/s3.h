/* The texts that the S3 backend reads: its URL, credentials, and a server's XML. */
#ifndef CTL_RECOVERY_BUCKET_S3_H
#define CTL_RECOVERY_BUCKET_S3_H

#include "control/recovery/bucket/backend.h"

#include <time.h>

#define ARCHIVE_URL_BYTES 1024
#define ARCHIVE_WORD_BYTES 64

struct archive_s3_place {
	char base[ARCHIVE_URL_BYTES];	     /* the bucket's URL, without a final '/' */
	char prefix[ARCHIVE_NAME_BYTES + 1]; /* "" or "a/b/" */
	char region[ARCHIVE_WORD_BYTES];
	char profile[ARCHIVE_WORD_BYTES];
	char ca[ARCHIVE_URL_BYTES];
	long timeout_s;
};

enum {
	ARCHIVE_KEY_ID,
	ARCHIVE_SECRET,
	ARCHIVE_SESSION, /* this value and the later ones are optional */
	ARCHIVE_ENCRYPTION,
	ARCHIVE_KMS_KEY,
	ARCHIVE_PROCESS,
	ARCHIVE_CREDENTIALS
};
/** A file's keys, in any case. The first three also name the environment's variables. */
extern const char *const archive_s3_credentials[ARCHIVE_CREDENTIALS];

/** The only words of a server that a message may show. Each may be empty. */
struct archive_s3_refusal {
	char code[ARCHIVE_WORD_BYTES];
	char region[ARCHIVE_WORD_BYTES];
};

/** Copy `text` if it fits, and consists of letters, digits, '.', '_' and '-'. */
bool archive_s3_copy_word(char ret_word[ARCHIVE_WORD_BYTES], const char *text);
/** Returns NULL, or advice. The advice never quotes the URL, which may hold a password. */
const char *archive_s3_parse_url(const char *url, struct archive_s3_place *place);
/** Split `text`, and point `values` at the profile's. Returns 0, or an invalid line's number. */
unsigned archive_s3_parse_credentials(char *text, const char *profile,
				      const char *values[ARCHIVE_CREDENTIALS]);
/**
 * Replace the JSON of a credential process in `text` by its values, and point `values` at them.
 * Returns false if the JSON is invalid. @param ret_expiry  0 if the credentials do not expire.
 */
bool archive_s3_parse_process(char *text, const char *values[ARCHIVE_CREDENTIALS],
			      time_t *ret_expiry);
void archive_s3_parse_refusal(struct qr_span xml, struct archive_s3_refusal *refusal);
/** Read an answer of ListObjectsV2. Returns false, and keeps the page's token, if it is damaged. */
bool archive_s3_parse_page(struct qr_span xml, const char *prefix, struct archive_page *page);

#endif
