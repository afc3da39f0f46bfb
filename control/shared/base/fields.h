/*
 * Objects of JSON, and the structs that hold what they say. A table describes each field once: its
 * name, its kind, where it is and what it may be; what is read, checked and written follows that.
 */
#ifndef CTL_BASE_FIELDS_H
#define CTL_BASE_FIELDS_H

#include "consensus/base/log_settings.h"

#include <jansson.h>
#include <stddef.h>

enum ctl_field_kind {
	CTL_FIELD_WHOLE,   /* any unsigned integer */
	CTL_FIELD_FLAG,	   /* bool */
	CTL_FIELD_WORD,	   /* an enumeration, by its words */
	CTL_FIELD_NODE,	   /* qr_node, from 1 */
	CTL_FIELD_NODES,   /* qr_nodes: a list that names each once, and one at least */
	CTL_FIELD_TEXT,	   /* const char *: borrowed from the JSON */
	CTL_FIELD_CHARS,   /* char[]: a text that fits as it is */
	CTL_FIELD_ADDRESS, /* struct ctl_address: "10.0.0.1:7000" */
	CTL_FIELD_IP,	   /* struct qr_ip */
	CTL_FIELD_OBJECT,  /* const json_t *: a copy; what was there is freed */
	/* Of answers only: */
	CTL_FIELD_SIGNED, /* an integer that may be below 0 */
	CTL_FIELD_REAL,
	CTL_FIELD_LIST, /* of texts, or of objects */
};

struct ctl_resource;

/** How a person writes a whole number on a command line. */
enum ctl_option_unit {
	CTL_UNIT_NONE,
	CTL_UNIT_BYTES,	  /* 10M */
	CTL_UNIT_MS,	  /* 15m */
	CTL_UNIT_SECONDS, /* likewise */
	CTL_UNIT_MOMENT,  /* yesterday, as nanoseconds since 1970 */
	CTL_UNIT_SETTING, /* as the configuration reads this setting of a log */
};

/** The option or word that sets a field of a request; none if it has no name and no value. */
struct ctl_option {
	const char *name; /* NULL: it is a word */
	/* In the help. "a|b" is a choice, "|none" allows null, ",..." splits a list. */
	const char *value;
	const char *help; /* NULL: the field's `about`. For a word: the message if it is missing */
	enum ctl_option_unit unit;
	uint64_t min;
	uint64_t max;	  /* 0: the field's. A higher one leaves the refusal to the daemon */
	const char *what; /* completes the refusal "'x' is not "; NULL: a number in the range */
};
#define CTL_OPTION(...)                                                                            \
	.option = &(const struct ctl_option)                                                       \
	{                                                                                          \
		.name = __VA_ARGS__                                                                \
	}

struct ctl_field {
	const char *name; /* NULL ends a table */
	enum ctl_field_kind kind;
	size_t offset;
	size_t size_bytes;
	bool none;    /* it may be none: "", [], or null for zeros */
	uint64_t max; /* WHOLE; 0: what fits, here and in JSON. UINT64_MAX is -1 there */
	const char *const *words; /* WORD: in the order of the enumeration; NULL at the end */
	/* Of the API: */
	const char *title;	       /* the label of its field on the page */
	const char *about;	       /* for readers of /openapi.json */
	const struct ctl_resource *of; /* OBJECT, LIST: what it is; NULL: anything, or texts */
	bool optional;		       /* may be absent; ctl_fields_json omits it */
	bool needed;		       /* a request may not */
	bool unread;		       /* in a request: whoever carries it out judges it */
	const char *typed; /* in a request, if it may be a text for people: what it has to be */
	const struct ctl_option *option; /* NULL: no command line sets it directly */
};

/** A description; what it may be follows, such as .max = 7. */
#define CTL_FIELD(k, n, type, member, ...)                                                         \
	{                                                                                          \
		.name = n, .kind = CTL_FIELD_##k, .offset = offsetof(type, member),                \
		.size_bytes = sizeof(__typeof__(((type *)NULL)->member)), ##__VA_ARGS__            \
	}

/* The kinds of QR_LOG_SETTINGS. */
#define CTL_FIELD_NUMBER CTL_FIELD_WHOLE
#define CTL_FIELD_SIZE CTL_FIELD_WHOLE
#define CTL_FIELD_DURATION CTL_FIELD_WHOLE

/** The largest number that it can be. */
uint64_t ctl_field_max(const struct ctl_field *field);
/** One value; `to` is the field itself. False: it cannot be that, and nothing has changed. */
bool ctl_field_read(const struct ctl_field *field, const json_t *value, void *to);
/**
 * An object that has all of these fields, and `others` members more. False: it is none; then some
 * fields were read.
 */
bool ctl_fields_read(const struct ctl_field *fields, const json_t *object, size_t others, void *to);
/** The object; a new reference. */
json_t *ctl_fields_json(const struct ctl_field *fields, const void *from);

#endif
