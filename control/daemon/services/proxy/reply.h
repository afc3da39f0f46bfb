/*
 * The answer of an instance, read by RFC 9112: pure. Whatever two programs could frame differently
 * is refused. Each problem is a constant that reads well after "its answer".
 */
#ifndef CTL_SERVICES_PROXY_REPLY_H
#define CTL_SERVICES_PROXY_REPLY_H

#include "control/daemon/http/relay.h"

#define CTL_REPLY_HEAD_MAX ((size_t)16 << 10)

/** What the next byte of the body is. */
enum ctl_reply_stage {
	CTL_REPLY_COMPLETE,
	CTL_REPLY_COUNTED,     /* one of Content-Length */
	CTL_REPLY_UNTIL_CLOSE, /* only the end of the connection ends them */
	CTL_REPLY_SIZE,	       /* of a chunk */
	CTL_REPLY_EXTENSION,
	CTL_REPLY_CHUNK,
	CTL_REPLY_CHUNK_END,
	CTL_REPLY_TRAILER,
};

struct ctl_reply {
	unsigned status;
	uint64_t length; /* Content-Length; or CTL_HTTP_LENGTH_UNKNOWN */
	bool is_http_1_0;
	bool is_reusable; /* the connection may carry another request after the body */
	enum ctl_reply_stage stage;
	uint64_t left_bytes;  /* of the body or the chunk */
	size_t line_bytes;    /* so far, without the line's end */
	size_t framing_bytes; /* since the last byte of data */
	bool has_return;      /* the last byte was a carriage return */
	unsigned field_count;
	struct ctl_http_field fields[CTL_HTTP_FIELDS_MAX];
};

/**
 * Read the status line and the headers, if all of them are there.
 * @param bytes       then changed; the fields point into them.
 * @param is_to_head  the request had the method HEAD.
 * @param ret_bytes   how many they took; 0: more have to come.
 * @return a problem; or NULL.
 */
const char *ctl_reply_read_head(char *bytes, size_t size_bytes, bool is_to_head,
				struct ctl_reply *ret_reply, size_t *ret_bytes);
/**
 * Strip the framing from the next bytes of the body, in place. Trailers are dropped.
 * @param size_bytes  in: of `bytes`; out: of the data that they begin with now.
 * @return a problem; or NULL.
 */
const char *ctl_reply_read_body(struct ctl_reply *reply, char *bytes, size_t *size_bytes);

/** Whether a header of this name lists the word, as Connection does. Ignores case. */
bool ctl_fields_list(const struct ctl_http_field *fields, unsigned count, const char *name,
		     const char *word);

#endif
