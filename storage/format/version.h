/*
 * The versions of the log format. Each entry carries its own, and every version stays readable.
 * Once a log has reached version 3, no later entry is below 3. The slots carry the highest version
 * that the replica has stored. dp_level_format (dataplane/node/cluster/level.c) decides what
 * leaders write.
 */
#ifndef QR_STORE_FORMAT_VERSION_H
#define QR_STORE_FORMAT_VERSION_H

#include "consensus/base/entry.h"

/* The version of the files that are not part of a log. */
#define STORE_FORMAT_VERSION 1

#define STORE_KIND(name) (1u << QR_ENTRY_##name)
#define STORE_FIRST_KINDS                                                                          \
	(STORE_KIND(DATA) | STORE_KIND(NOOP) | STORE_KIND(CONFIGURATION) | STORE_KIND(SESSION) |   \
	 STORE_KIND(TRIM))
#define STORE_CLOSABLE_KINDS (STORE_FIRST_KINDS | STORE_KIND(CLOSE) | STORE_KIND(CURSOR))

/* One row for each version, from 1: its name, and the kinds of entries that can carry it. */
#define STORE_FORMATS(X)                                                                           \
	X(FIRST, STORE_FIRST_KINDS)                                                                \
	X(ATTRIBUTED, STORE_KIND(DATA))			    /* release 0.2.0 */                    \
	X(CLOSABLE, STORE_CLOSABLE_KINDS)		    /* release 0.3.0 */                    \
	X(PACKED, STORE_CLOSABLE_KINDS | STORE_KIND(SPILL)) /* release 0.4.0 */                    \
	X(PAGED, STORE_KIND(DATA))

enum store_format {
	STORE_FORMAT_UNSET, /* is encoded as STORE_FORMAT_FIRST */
#define STORE_FORMAT_ENUM(name, kinds) STORE_FORMAT_##name,
	STORE_FORMATS(STORE_FORMAT_ENUM)
#undef STORE_FORMAT_ENUM
		STORE_FORMAT_END
};

/* From this format on, an entry's header also holds a hash of its payload. */
#define STORE_FORMAT_HASHED STORE_FORMAT_CLOSABLE
#define STORE_FORMAT_NEWEST (STORE_FORMAT_END - 1)

static inline uint16_t store_format_number(enum store_format format)
{
	return format == STORE_FORMAT_UNSET ? STORE_FORMAT_FIRST : (uint16_t)format;
}

static inline bool store_format_is_known(uint32_t number)
{
	return number >= STORE_FORMAT_FIRST && number <= STORE_FORMAT_NEWEST;
}

/** The newest version up to `newest` that an entry of this kind can carry. */
enum store_format store_format_for_kind(enum store_format newest, enum qr_entry_kind kind);

#endif
