/*
 * A node's records as lines of its administration socket, and back. The node and the control daemon
 * both use these functions, so neither knows the words. dataplane/quorated/commands.h has the
 * commands.
 *
 *   log     65536 events 0 1,2,3 1,2,3 quorum 0 - [old] [configured]
 *   view    65536 events 0 1,2,3 1,2,3 quorum 0 - state open|closing|failed REASON IN WORDS
 *   spare   spare 7 of 8 [lost 65538]
 *   node    4 10.0.0.4 7100 fd01::4|-, or: 4 gone
 *   deleted deleted 65536 65539
 *   layout  many lines: "log" and a log, "node" and a node, a deleted range, or
 *           "archive" and a timeline
 *
 * "-" is QR_AS_CONFIGURED. Settings of a version above 1 follow the others as NAME=VALUE, if set,
 * and then so does a `revision` above 0.
 * A printed line has no line end. A reader takes its line apart in place, and writes its record
 * only if the line is one. No system call, no allocation, no state; any thread.
 */
#ifndef DP_LINES_LINES_H
#define DP_LINES_LINES_H

#include "consensus/base/error.h"
#include "storage/format/roster.h"

#define DP_MADE_FIRST ((qr_group)QR_CREATED_FIRST)
#define DP_LINES_AT_A_TIME 1024u /* partitions of one command */

enum dp_log_state { DP_LOG_OPEN, DP_LOG_CLOSING, DP_LOG_FAILED };

/** A partition as a node lists it. */
struct dp_log_view {
	struct store_roster_log log; /* as commands have it: QR_AS_CONFIGURED stays */
	enum dp_log_state state;
	char reason[128]; /* FAILED */
};

/** What a node says of itself in front of its partitions. */
struct dp_spare_view {
	uint32_t free;
	uint32_t total;
	qr_group lost_below; /* what is missing of these was lost; 0: nothing was */
};

/** What a node tells its peers. It is too large for a stack. */
struct dp_lines_layout {
	uint64_t timeline; /* of the archive; 0: that is off */
	uint32_t node_count;
	uint32_t deleted_count;
	uint32_t log_count;
	struct store_node nodes[QR_NODE_MAX];
	struct store_roster_range deleted[STORE_ROSTER_CLOSED_MAX];
	struct store_roster_log logs[STORE_ROSTER_LOGS_MAX]; /* ascending */
};

/** Holds the longest line. */
struct dp_line {
	char text[448 + 64 * QR_SETTING_COUNT];
};

/** `left` is "old", and `follows_file` is "configured". No line has `waits`. */
struct dp_line dp_lines_print_log(const struct store_roster_log *log);
/** Without `left`, `waits` and `follows_file`. */
struct dp_line dp_lines_print_view(const struct dp_log_view *view);
struct dp_line dp_lines_print_spare(const struct dp_spare_view *spare);
struct dp_line dp_lines_print_node(const struct store_node *node);
struct dp_line dp_lines_print_deleted(const struct store_roster_range *range);

/** @return NULL, or the first word that is wrong; "": a word is missing. */
QR_MUST_USE const char *dp_lines_read_log(char *line, struct store_roster_log *ret_log);
/** A state that only a later version knows counts as open. */
QR_MUST_USE bool dp_lines_read_view(char *line, struct dp_log_view *ret_view);
/** A later version may add words. */
QR_MUST_USE bool dp_lines_read_spare(char *line, struct dp_spare_view *ret_spare);
QR_MUST_USE bool dp_lines_read_node(char *line, struct store_node *ret_node);
/** Skips the kinds of line that only a later version knows. A failure leaves a partial layout. */
QR_MUST_USE bool dp_lines_read_layout(char *text, struct dp_lines_layout *layout);

/** Cut the next line that is not empty off a text. @return NULL at its end. */
char *dp_lines_line(char **rest);
/** Cut the next word off a text. @return "" at its end. */
char *dp_lines_word(char **rest);
/** A decimal number up to `max`. */
QR_MUST_USE bool dp_lines_number(const char *word, uint64_t max, uint64_t *ret_value);

/** Whether a node would list both alike. */
bool dp_lines_is_same_log(const struct store_roster_log *a, const struct store_roster_log *b);
bool dp_lines_is_same_node(const struct store_node *a, const struct store_node *b);

#endif
