/*
 * Compiles an expression to Thompson's automaton, and follows all of its paths at once. Jumps are
 * relative, so the code of a subexpression can be moved and copied. Owns no state.
 */
#include "control/gateway/groups/regex.h"

#include "consensus/base/assert.h"

#include <ctype.h>

#define DEPTH_MAX 64
#define REPEAT_MAX 1000 /* as in RE2 */
#define UNBOUNDED (-1)
#define ASCII_COUNT 128
#define WORD "09AZaz__"

typedef unsigned __int128 kafka_byte_set;

enum op { OP_SET, OP_JUMP, OP_SPLIT, OP_BEGIN, OP_END, OP_BOUNDARY, OP_NO_BOUNDARY };

struct parser {
	struct qr_reader text; /* `failed` stands for every error */
	struct kafka_regex *regex;
	bool ignores_case;
	bool is_quoting; /* between \Q and \E */
};

/** Returns the next byte, or 0 at the end and after an error. */
static int peek(const struct parser *parser)
{
	return !parser->text.failed && qr_reader_left(&parser->text) != 0 ? *parser->text.at : 0;
}

/** Skip `word` if the text continues with it. */
static bool take(struct parser *parser, const char *word)
{
	return qr_reader_left(&parser->text) >= strlen(word) &&
	       memcmp(parser->text.at, word, strlen(word)) == 0 &&
	       qr_read_bytes(&parser->text, strlen(word)) != NULL;
}

static void insert(struct parser *parser, int at, enum op op, int distance, kafka_byte_set set)
{
	struct kafka_regex_instruction *program = parser->regex->program;

	parser->text.failed |= parser->regex->count == KAFKA_REGEX_MAX;
	if (parser->text.failed)
		return;
	memmove(&program[at + 1], &program[at],
		(size_t)(parser->regex->count++ - at) * sizeof(*program));
	program[at] = (struct kafka_regex_instruction){set, (int)op, distance};
}

/* ---- sets of bytes ---- */

static kafka_byte_set range(const struct parser *parser, int first, int last)
{
	kafka_byte_set set = 0;

	for (int byte = first; byte <= last && byte < ASCII_COUNT; byte++) {
		set |= (kafka_byte_set)1 << byte;
		if (parser->ignores_case && isalpha(byte))
			set |= (kafka_byte_set)1 << (byte ^ ('a' - 'A'));
	}
	return set;
}

/** Read a class such as \d or [:alpha:]. Returns the empty set if the text has none. */
static kafka_byte_set parse_named_class(struct parser *parser, bool is_in_brackets)
{
	/* A row has the name, the name of the complement, and the ends of each range. */
	static const char *const classes[][3] = {
		{"\\d", "\\D", "09"},
		{"\\s", "\\S", "\t\n\f\r  "},
		{"\\w", "\\W", WORD},
		{"[:alnum:]", "[:^alnum:]", "09AZaz"},
		{"[:alpha:]", "[:^alpha:]", "AZaz"},
		{"[:digit:]", "[:^digit:]", "09"},
		{"[:lower:]", "[:^lower:]", "az"},
		{"[:punct:]", "[:^punct:]", "!/:@[`{~"},
		{"[:space:]", "[:^space:]", "\t\r  "},
		{"[:upper:]", "[:^upper:]", "AZ"},
		{"[:word:]", "[:^word:]", WORD},
		{"[:xdigit:]", "[:^xdigit:]", "09AFaf"},
	};
	kafka_byte_set set = 0;

	if (!is_in_brackets && peek(parser) != '\\')
		return 0;
	for (size_t c = 0; c < sizeof(classes) / sizeof(classes[0]); c++) {
		bool is_negated = take(parser, classes[c][1]);

		if (!is_negated && !take(parser, classes[c][0]))
			continue;
		for (const char *ends = classes[c][2]; *ends != '\0'; ends += 2)
			set |= range(parser, ends[0], ends[1]);
		return is_negated ? ~set : set;
	}
	parser->text.failed |= take(parser, "[:");
	return 0;
}

static int parse_literal(struct parser *parser)
{
	bool is_escaped = !parser->is_quoting && take(parser, "\\");
	int byte = qr_read_u8(&parser->text);

	parser->text.failed |= byte >= ASCII_COUNT || (is_escaped && isalnum(byte));
	return byte;
}

static kafka_byte_set parse_brackets(struct parser *parser)
{
	bool is_negated = take(parser, "^");
	kafka_byte_set set = 0;

	do {
		kafka_byte_set named = parse_named_class(parser, true);
		int first = named == 0 ? parse_literal(parser) : 0;
		struct parser ahead = *parser;
		bool is_range = named == 0 && !take(&ahead, "-]") && take(parser, "-");
		int last = is_range ? parse_literal(parser) : first;

		parser->text.failed |= last < first;
		set |= named != 0 ? named : range(parser, first, last);
	} while (!parser->text.failed && !take(parser, "]"));
	return is_negated ? ~set : set;
}

/* ---- repetition ---- */

static int parse_count(struct parser *parser)
{
	int count = isdigit(peek(parser)) ? 0 : UNBOUNDED;

	while (isdigit(peek(parser))) {
		count = 10 * count + qr_read_u8(&parser->text) - '0';
		parser->text.failed |= count > REPEAT_MAX;
	}
	return count;
}

/** Returns false if no quantifier follows. A brace that begins none is a literal. */
static bool parse_quantifier(struct parser *parser, int *ret_min, int *ret_max)
{
	struct parser ahead = *parser;

	*ret_min = peek(parser) == '+';
	*ret_max = peek(parser) == '?' ? 1 : UNBOUNDED;
	if (!take(&ahead, "{"))
		return take(parser, "*") || take(parser, "+") || take(parser, "?");
	*ret_min = parse_count(&ahead);
	*ret_max = take(&ahead, ",") ? parse_count(&ahead) : *ret_min;
	if (!ahead.text.failed && (*ret_min == UNBOUNDED || !take(&ahead, "}")))
		return false;
	*parser = ahead;
	parser->text.failed |= *ret_max != UNBOUNDED && *ret_max < *ret_min;
	return true;
}

/** Repeat the code from `start` on. */
static void repeat(struct parser *parser, int start, int min, int max)
{
	struct kafka_regex *regex = parser->regex;
	int length = regex->count - start;

	for (int copy = 1; copy < (max != UNBOUNDED ? max : min) && !parser->text.failed; copy++) {
		if (copy >= min)
			insert(parser, regex->count, OP_SPLIT, length + 1, 0);
		for (int i = start; i < start + length; i++) {
			insert(parser, regex->count, (enum op)regex->program[i].op,
			       regex->program[i].distance, regex->program[i].set);
		}
	}
	if (max == UNBOUNDED)
		insert(parser, regex->count, OP_SPLIT, -length, 0);
	if (min == 0)
		insert(parser, start, max == 0 ? OP_JUMP : OP_SPLIT, regex->count - start + 1, 0);
}

/* ---- expressions ---- */

static void parse_alternatives(struct parser *parser, int depth);

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds the depth */
static void parse_group(struct parser *parser, int depth)
{
	bool ignored_case = parser->ignores_case;

	if (take(parser, "?P<") || take(parser, "?<")) {
		while (isalnum(peek(parser)) || peek(parser) == '_')
			(void)qr_read_u8(&parser->text);
		parser->text.failed |= !take(parser, ">");
	} else if (take(parser, "?")) {
		/* Only the flag `i` affects whether a whole name without newlines matches. */
		for (bool is_on = true;
		     peek(parser) != 0 && strchr("imsU-", peek(parser)) != NULL;) {
			is_on &= peek(parser) != '-';
			if (qr_read_u8(&parser->text) == 'i')
				parser->ignores_case = is_on;
		}
		if (take(parser, ")"))
			return;
		parser->text.failed |= !take(parser, ":");
	}
	parser->text.failed |= depth == DEPTH_MAX;
	parse_alternatives(parser, depth + 1);
	parser->text.failed |= !take(parser, ")");
	parser->ignores_case = ignored_case;
}

/** Read an atom that is no literal. Returns false if a literal follows. */
/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds the depth */
static bool parse_special(struct parser *parser, int depth)
{
	kafka_byte_set named = parse_named_class(parser, false);
	int at = parser->regex->count;

	if (named != 0) {
		insert(parser, at, OP_SET, 0, named);
	} else if (take(parser, "(")) {
		parse_group(parser, depth);
	} else if (take(parser, "[")) {
		insert(parser, at, OP_SET, 0, parse_brackets(parser));
	} else if (take(parser, ".")) {
		insert(parser, at, OP_SET, 0, ~(kafka_byte_set)0);
	} else if (take(parser, "^") || take(parser, "\\A")) {
		insert(parser, at, OP_BEGIN, 0, 0);
	} else if (take(parser, "$") || take(parser, "\\z")) {
		insert(parser, at, OP_END, 0, 0);
	} else if (take(parser, "\\b") || take(parser, "\\B")) {
		insert(parser, at, parser->text.at[-1] == 'b' ? OP_BOUNDARY : OP_NO_BOUNDARY, 0, 0);
	} else {
		parser->is_quoting = take(parser, "\\Q");
		return parser->is_quoting;
	}
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds the depth */
static void parse_sequence(struct parser *parser, int depth)
{
	while (peek(parser) != 0 && (parser->is_quoting || strchr("|)", peek(parser)) == NULL)) {
		int start = parser->regex->count;
		int min;
		int max;

		if (!parser->is_quoting && parse_quantifier(parser, &min, &max)) {
			parser->text.failed = true; /* there is nothing to repeat */
		} else if (parser->is_quoting || !parse_special(parser, depth)) {
			int byte = parse_literal(parser);

			insert(parser, start, OP_SET, 0, range(parser, byte, byte));
		}
		parser->is_quoting = parser->is_quoting && !take(parser, "\\E");
		if (!parser->is_quoting && parse_quantifier(parser, &min, &max)) {
			(void)take(parser, "?"); /* a lazy quantifier matches the same names */
			repeat(parser, start, min, max);
		}
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds the depth */
static void parse_alternatives(struct parser *parser, int depth)
{
	struct kafka_regex *regex = parser->regex;
	int start = regex->count;

	parse_sequence(parser, depth);
	while (peek(parser) != 0 && take(parser, "|")) {
		int middle = regex->count;

		parse_sequence(parser, depth);
		insert(parser, middle, OP_JUMP, regex->count - middle + 1, 0);
		insert(parser, start, OP_SPLIT, middle - start + 2, 0);
	}
}

bool kafka_regex_compile(struct kafka_regex *regex, struct qr_span text)
{
	struct parser parser = {.text = qr_reader_over(text.data, text.size_bytes), .regex = regex};

	regex->count = 0;
	parser.text.failed |= text.size_bytes > KAFKA_REGEX_MAX;
	parse_alternatives(&parser, 0);
	return !parser.text.failed && qr_reader_left(&parser.text) == 0;
}

/* ---- matching ---- */

/** The instructions that the automaton has reached at one position in the name. */
struct states {
	int count;
	int16_t list[KAFKA_REGEX_MAX + 1];
	bool has[KAFKA_REGEX_MAX + 1];
};

static void reach(struct states *states, int state)
{
	QR_ASSERT(state >= 0 && state <= KAFKA_REGEX_MAX);
	if (!states->has[state])
		states->list[states->count++] = (int16_t)state;
	states->has[state] = true;
}

static bool is_word(struct qr_span name, size_t at)
{
	return at < name.size_bytes && (isalnum(name.data[at]) || name.data[at] == '_');
}

bool kafka_regex_matches(const struct kafka_regex *regex, struct qr_span name)
{
	struct states both[2] = {{.count = 1, .has = {true}}};

	for (size_t at = 0; at <= name.size_bytes; at++) {
		struct states *now = &both[at % 2];
		struct states *next = &both[1 - at % 2];
		bool is_boundary = (at != 0 && is_word(name, at - 1)) != is_word(name, at);
		const bool passes[] = {[OP_SPLIT] = true,
				       [OP_BEGIN] = at == 0,
				       [OP_END] = at == name.size_bytes,
				       [OP_BOUNDARY] = is_boundary,
				       [OP_NO_BOUNDARY] = !is_boundary};
		int byte = at < name.size_bytes ? name.data[at] : ASCII_COUNT;

		while (next->count != 0)
			next->has[next->list[--next->count]] = false;
		for (int s = 0; s < now->count; s++) {
			int state = now->list[s];

			if (state == regex->count)
				continue;
			reach(now, state + regex->program[state].distance);
			if (passes[regex->program[state].op])
				reach(now, state + 1);
			if (byte < ASCII_COUNT && (regex->program[state].set >> byte & 1) != 0)
				reach(next, state + 1);
		}
	}
	return both[name.size_bytes % 2].has[regex->count];
}
