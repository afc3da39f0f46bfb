/*
 * The options that only `append` and `read` take. All zeros are the defaults.
 */
#ifndef CTL_RECORDS_CHOICES_H
#define CTL_RECORDS_CHOICES_H

#include "consensus/base/types.h"
#include "dataplane/client/quorate_records.h"

/** What `read --show` can print before a value. */
enum ctl_column {
	CTL_COLUMN_PARTITION,
	CTL_COLUMN_OFFSET,
	CTL_COLUMN_TIME,
	CTL_COLUMN_TIMESTAMP,
	CTL_COLUMN_KEY,
	CTL_COLUMN_HEADERS,
	CTL_COLUMN_POSITION,
	CTL_COLUMN_COUNT
};

struct ctl_separator {
	uint8_t bytes[16];
	size_t size_bytes; /* 0: lines have no keys */
};

/** How `append` makes a record of a line, and on what terms the log stores the records. */
struct ctl_append_choices {
	bool is_json;
	bool names_logs; /* with is_json: the lines are a transaction, and each names its log */
	struct ctl_separator separator;
	const char *key;
	const char *key_field; /* the member of each line of JSON that is its key; NULL: none */
	bool is_key_optional;  /* a line may lack that member */
	qr_ns timestamp;       /* 0: none */
	struct quorate_header *headers; /* to free */
	size_t header_count;
	bool has_expected_offset; /* the whole input is one conditional batch */
	uint64_t expected_offset;
	bool takes_fence;
	bool lifts_fence;
	const char *epoch; /* of the fence to append behind; NULL: none */
};

struct ctl_read_choices {
	const char *start_option; /* the one that chose the start, such as "--last"; or NULL */
	const char *setting;	  /* the consumer's setting for that start; NULL: its default */
	const char *text;	  /* the value of the setting; NULL: `number` is */
	uint64_t number;
	uint64_t log_id; /* that --from names; 0: any */
	enum ctl_column columns[CTL_COLUMN_COUNT];
	size_t column_count;
	char *partitions; /* the values of --partition, as "0,2-3"; to free. NULL: none */
	uint32_t lowest_partition;
	uint32_t highest_partition;
	const char *key; /* print only records with this key; NULL: all */
	enum { CTL_UNTIL_NONE, CTL_UNTIL_OFFSET, CTL_UNTIL_TIME } until_kind;
	uint64_t until;	   /* the first offset or append time that is not printed */
	qr_ns idle;	   /* --follow ends after so long without a record; 0: never */
	const char *group; /* the consumer group to join; NULL: none */
	qr_ns lease;	   /* 0: the library's default */
	bool uncommitted;  /* also print aborted and undecided records */
};

/** The value of the consumer's setting `isolation`. */
static inline const char *ctl_choices_isolation(const struct ctl_read_choices *choices)
{
	return choices->uncommitted ? "uncommitted" : "committed";
}

static inline bool ctl_choices_name_several(const struct ctl_read_choices *choices)
{
	return choices->lowest_partition != choices->highest_partition;
}

#endif
