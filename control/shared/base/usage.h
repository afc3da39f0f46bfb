/*
 * How a program, or a command of one, is used: its options and words, each described once, with its
 * help and the field that it sets. argp takes the line apart.
 */
#ifndef CTL_BASE_USAGE_H
#define CTL_BASE_USAGE_H

#include "consensus/base/option.h"

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>

/** Reads a value into its field, or refuses it. `text` may be written to. */
typedef void ctl_usage_reader(void *field, char *text, struct argp_state *state);

/**
 * An option, or a word of the line; with `help` alone, the heading of the options that follow.
 */
struct ctl_usage_item {
	const char *name; /* of the option; NULL: it is a word, and words come in this order */
	int letter; /* of its short form, or 0; plus QR_OPTION_COLLECTS if it collects values */
	const char
		*value;	  /* as the help shows it, "NODE..." for several words; NULL: it has none */
	const char *help; /* of a word: what is said where it is missing; NULL: it may be */
	size_t offset;	  /* of the field */
	ctl_usage_reader *read; /* NULL: a text as it is, or, without a value, a bool */
};

/** The letter of the short form; 0 if there is none. */
static inline int ctl_usage_letter(const struct ctl_usage_item *item)
{
	return item->letter & ~QR_OPTION_COLLECTS;
}

#define CTL_USAGE_PARTS 9

struct ctl_usage {
	const char *doc;
	/** Each up to one of zeros: commands share some. */
	const struct ctl_usage_item *items[CTL_USAGE_PARTS];
	/** Whether all of it goes together, or it is refused. NULL: it does. */
	void (*check)(void *fields, const struct argp_state *state);
	const struct ctl_usage_item *others; /* options with fields of their own; NULL: none */
	bool in_order;			     /* options behind the first word belong to it */
};

/**
 * Read a line. A wrong one, --help and such end the process.
 * @param fields  have their defaults.
 * @param others  fields of the others' options.
 */
void ctl_usage_read(const struct ctl_usage *usage, int argc, char **argv, void *fields,
		    void *others);
/** Add a part behind the others. NULL adds nothing. */
void ctl_usage_add(struct ctl_usage *usage, const struct ctl_usage_item *items);
/** From within a reader: the item that it reads. */
const struct ctl_usage_item *ctl_usage_current_item(const struct argp_state *state);
/** Its items, those of others last. NULL: there are fewer. */
const struct ctl_usage_item *ctl_usage_item_at(const struct ctl_usage *usage, size_t number);
/** What the word of this number on a line is. NULL: there are fewer. */
const struct ctl_usage_item *ctl_usage_word(const struct ctl_usage *usage, unsigned number);
/** From within a reader or a check: tell what is wrong and how to get help, and exit with 2. */
void ctl_usage_refuse(const struct argp_state *state, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/** Reads a whole number into a uint64_t. */
ctl_usage_reader ctl_usage_number;
/** Reads the number of a node into a qr_node. */
ctl_usage_reader ctl_usage_node;

#endif
