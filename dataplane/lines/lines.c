/*
 * Records as lines; see lines.h. The words are released: a daemon and a node of different versions
 * read each other's lines. Whatever is read is validated.
 */
#include "dataplane/lines/lines.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "consensus/wire/client.h"
#include "dataplane/config/keys.h"

#include <stdarg.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define REVISION "revision="
#define ADVERTISED_PORT_MAX 65000 /* as in the configuration: clients add a core to it */

_Static_assert(STORE_ROSTER_NAME_MAX == WIRE_NAME_MAX, "a valid name fits a record");

static const char *const states[] = {
	[DP_LOG_OPEN] = "open", [DP_LOG_CLOSING] = "closing", [DP_LOG_FAILED] = "failed"};

/* ---- printing ---- */

static void put(struct dp_line *line, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void put(struct dp_line *line, const char *format, ...)
{
	size_t used = strlen(line->text);
	va_list arguments;
	int written;

	va_start(arguments, format);
	written = vsnprintf(line->text + used, sizeof(line->text) - used, format, arguments);
	va_end(arguments);
	QR_ASSERT(written >= 0 && (size_t)written < sizeof(line->text) - used);
}

static void put_nodes(struct dp_line *line, qr_nodes nodes)
{
	for (char separator = ' '; nodes != 0; separator = ',')
		put(line, "%c%u", separator, qr_nodes_take(&nodes));
}

static void put_setting(struct dp_line *line, const struct qr_setting *setting, uint64_t value)
{
	put(line, setting->version > 1 ? " %s=" : " %.0s", setting->name);
	if (value == QR_AS_CONFIGURED) {
		put(line, "-");
	} else if (setting->words != NULL) {
		put(line, "%s", setting->words[value]);
	} else {
		put(line, "%llu", (unsigned long long)value);
	}
}

static struct dp_line print_partition(const struct store_roster_log *log)
{
	struct dp_line line = {""};

	put(&line, "%u %s %u", log->group, log->name, log->partition);
	put_nodes(&line, log->hosts);
	put_nodes(&line, log->founders);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (!qr_settings_omit(&log->settings, row, log->group))
			put_setting(&line, &qr_settings[row], log->settings.values[row]);
	}
	if (log->revision != 0)
		put(&line, " " REVISION "%llu", (unsigned long long)log->revision);
	return line;
}

struct dp_line dp_lines_print_log(const struct store_roster_log *log)
{
	struct dp_line line = print_partition(log);

	if (log->left)
		put(&line, " old");
	if (log->follows_file)
		put(&line, " configured");
	return line;
}

struct dp_line dp_lines_print_view(const struct dp_log_view *view)
{
	struct dp_line line = print_partition(&view->log);

	put(&line, " state %s", states[view->state]);
	if (view->state == DP_LOG_FAILED)
		put(&line, " %.*s", (int)strcspn(view->reason, "\n"), view->reason);
	return line;
}

struct dp_line dp_lines_print_spare(const struct dp_spare_view *spare)
{
	struct dp_line line = {""};

	put(&line, "spare %u of %u", spare->free, spare->total);
	if (spare->lost_below != 0)
		put(&line, " lost %u", spare->lost_below);
	return line;
}

/** " NAME IP PORT", if the address is set. */
static void put_address(struct dp_line *line, const char *name, const struct store_address *address)
{
	char ip[INET6_ADDRSTRLEN];

	if (address->port != 0)
		put(line, " %s %s %u", name, qr_ip_print(address->ip, ip), address->port);
}

struct dp_line dp_lines_print_node(const struct store_node *node)
{
	struct dp_line line = {""};
	char host[INET6_ADDRSTRLEN];
	char link[INET6_ADDRSTRLEN];

	if (node->is_gone) {
		put(&line, "%u gone", node->node);
	} else {
		put(&line, "%u %s %u %s", node->node, qr_ip_print(node->host_ip, host),
		    node->host_port, qr_ip_is_none(node->ip) ? "-" : qr_ip_print(node->ip, link));
		put_address(&line, "advertise", &node->advertise);
		put_address(&line, "advertise_control", &node->advertise_control);
	}
	if (node->generation != 0)
		put(&line, " generation %u", node->generation);
	return line;
}

struct dp_line dp_lines_print_deleted(const struct store_roster_range *range)
{
	struct dp_line line = {""};

	put(&line, "deleted %u %u", range->first, range->last);
	return line;
}

/* ---- words ---- */

static char *cut(char **rest, const char *separators)
{
	char *piece = *rest + strspn(*rest, separators);

	*rest = piece + strcspn(piece, separators);
	if (**rest != '\0')
		*(*rest)++ = '\0';
	return piece;
}

char *dp_lines_line(char **rest)
{
	char *line = cut(rest, "\n");

	return line[0] != '\0' ? line : NULL;
}

char *dp_lines_word(char **rest)
{
	return cut(rest, BLANKS);
}

bool dp_lines_number(const char *word, uint64_t max, uint64_t *ret_value)
{
	uint64_t value;

	if (!dp_config_digits(&word, max, &value) || *word != '\0')
		return false;
	*ret_value = value;
	return true;
}

static bool read_u32(const char *word, uint32_t max, uint32_t *ret_value)
{
	uint64_t value;

	if (!dp_lines_number(word, max, &value))
		return false;
	*ret_value = (uint32_t)value;
	return true;
}

/** A list such as 1,2,3. @return none: it is no such list. */
static qr_nodes nodes_of(const char *word)
{
	qr_nodes nodes = 0;

	for (;; word++) {
		uint64_t node;

		if (*word == '0' || !dp_config_digits(&word, QR_NODE_MAX, &node) ||
		    qr_nodes_has(nodes, (qr_node)node))
			return 0;
		nodes |= qr_nodes_of((qr_node)node);
		if (*word != ',')
			return *word == '\0' ? nodes : 0;
	}
}

static bool read_setting(const char *word, const struct qr_setting *setting, uint64_t *value)
{
	if (setting->words != NULL) {
		for (*value = 0; setting->words[*value] != NULL; ++*value) {
			if (strcmp(setting->words[*value], word) == 0)
				return true;
		}
		return false;
	}
	*value = QR_AS_CONFIGURED;
	return (setting->version == 1 && strcmp(word, "-") == 0) ||
	       dp_lines_number(word, setting->max, value);
}

/** @return NULL, or the word that is wrong. */
static const char *read_settings(char **rest, struct store_roster_log *log)
{
	const char *word;

	log->settings = qr_settings_unset(log->settings, log->group);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const struct qr_setting *setting = &qr_settings[row];
		size_t skip = setting->version > 1 ? strlen(setting->name) + 1 : 0;

		word = *rest + strspn(*rest, BLANKS);
		if (skip != 0 &&
		    (strncmp(word, setting->name, skip - 1) != 0 || word[skip - 1] != '='))
			continue;
		if (!read_setting(dp_lines_word(rest) + skip, setting, &log->settings.values[row]))
			return word;
	}
	word = *rest + strspn(*rest, BLANKS);
	if (strncmp(word, REVISION, strlen(REVISION)) == 0 &&
	    !dp_lines_number(dp_lines_word(rest) + strlen(REVISION), INT64_MAX, &log->revision))
		return word;
	return NULL;
}

/* ---- reading ---- */

/** The words that a log and a view begin with. @return NULL, or the one that is wrong. */
static const char *read_partition(char **rest, struct store_roster_log *log)
{
	const char *words[5];

	for (unsigned i = 0; i < 5; i++)
		words[i] = dp_lines_word(rest);
	if (!read_u32(words[0], UINT32_MAX, &log->group))
		return words[0];
	if (!dp_config_name_is_valid(words[1]))
		return words[1];
	memcpy(log->name, words[1], strlen(words[1]) + 1);
	if (!read_u32(words[2], UINT16_MAX, &log->partition))
		return words[2];
	log->hosts = nodes_of(words[3]);
	log->founders = nodes_of(words[4]);
	if (log->hosts == 0 || log->founders == 0)
		return log->hosts == 0 ? words[3] : words[4];
	return read_settings(rest, log);
}

const char *dp_lines_read_log(char *line, struct store_roster_log *ret_log)
{
	struct store_roster_log log = {0};
	const char *wrong = read_partition(&line, &log);
	const char *more = dp_lines_word(&line);

	if (wrong != NULL)
		return wrong;
	log.left = strcmp(more, "old") == 0;
	if (log.left)
		more = dp_lines_word(&line);
	log.follows_file = strcmp(more, "configured") == 0;
	if (log.follows_file)
		more = dp_lines_word(&line);
	if (more[0] != '\0')
		return more;
	*ret_log = log;
	return NULL;
}

bool dp_lines_read_view(char *line, struct dp_log_view *ret_view)
{
	struct dp_log_view view = {0};
	const char *state;

	if (read_partition(&line, &view.log) != NULL || strcmp(dp_lines_word(&line), "state") != 0)
		return false;
	state = dp_lines_word(&line);
	if (strcmp(state, states[DP_LOG_CLOSING]) == 0) {
		view.state = DP_LOG_CLOSING;
	} else if (strcmp(state, states[DP_LOG_FAILED]) == 0) {
		view.state = DP_LOG_FAILED;
		(void)snprintf(view.reason, sizeof(view.reason), "%.*s", (int)strcspn(line, "\n"),
			       line);
	}
	*ret_view = view;
	return true;
}

bool dp_lines_read_spare(char *line, struct dp_spare_view *ret_spare)
{
	struct dp_spare_view spare = {0};

	if (strcmp(dp_lines_word(&line), "spare") != 0 ||
	    !read_u32(dp_lines_word(&line), UINT32_MAX, &spare.free) ||
	    strcmp(dp_lines_word(&line), "of") != 0 ||
	    !read_u32(dp_lines_word(&line), UINT32_MAX, &spare.total))
		return false;
	if (strcmp(dp_lines_word(&line), "lost") == 0 &&
	    !read_u32(dp_lines_word(&line), UINT32_MAX, &spare.lost_below))
		return false;
	*ret_spare = spare;
	return true;
}

/** If `word` is `name`, read the address that follows, and move `word` behind it. */
static bool read_address(char **line, const char **word, const char *name,
			 struct store_address *ret_address)
{
	uint32_t port = 0;

	if (strcmp(*word, name) != 0)
		return true;
	if (!qr_ip_read(dp_lines_word(line), &ret_address->ip) ||
	    !read_u32(dp_lines_word(line), ADVERTISED_PORT_MAX, &port) || port == 0)
		return false;
	ret_address->port = (uint16_t)port;
	*word = dp_lines_word(line);
	return true;
}

bool dp_lines_read_node(char *line, struct store_node *ret_node)
{
	struct store_node node = {.node = dp_config_node_number(dp_lines_word(&line))};
	const char *word = dp_lines_word(&line);
	uint32_t port = 0;

	node.is_gone = strcmp(word, "gone") == 0;
	if (!node.is_gone) {
		if (!qr_ip_read(word, &node.host_ip) ||
		    !read_u32(dp_lines_word(&line), UINT16_MAX, &port) || port == 0)
			return false;
		node.host_port = (uint16_t)port;
		word = dp_lines_word(&line);
		if (strcmp(word, "-") != 0 && !qr_ip_read(word, &node.ip))
			return false;
	}
	word = dp_lines_word(&line);
	if (!node.is_gone &&
	    (!read_address(&line, &word, "advertise", &node.advertise) ||
	     !read_address(&line, &word, "advertise_control", &node.advertise_control)))
		return false;
	if (strcmp(word, "generation") == 0 &&
	    read_u32(dp_lines_word(&line), UINT32_MAX, &node.generation))
		word = dp_lines_word(&line);
	if (node.node == 0 || word[0] != '\0')
		return false;
	*ret_node = node;
	return true;
}

static bool read_deleted(char *line, struct store_roster_range *range)
{
	return read_u32(dp_lines_word(&line), UINT32_MAX - 1, &range->first) &&
	       read_u32(dp_lines_word(&line), UINT32_MAX - 1, &range->last) &&
	       range->first >= DP_MADE_FIRST && range->first <= range->last &&
	       dp_lines_word(&line)[0] == '\0';
}

static bool add_log(char *line, struct dp_lines_layout *layout)
{
	struct store_roster_log *log = &layout->logs[layout->log_count];

	return layout->log_count < STORE_ROSTER_LOGS_MAX && dp_lines_read_log(line, log) == NULL &&
	       (layout->log_count++ == 0 || log[-1].group < log->group);
}

bool dp_lines_read_layout(char *text, struct dp_lines_layout *layout)
{
	bool is_valid = true;

	layout->timeline = 0;
	layout->node_count = layout->deleted_count = layout->log_count = 0;
	for (char *line; is_valid && (line = dp_lines_line(&text)) != NULL;) {
		const char *kind = dp_lines_word(&line);

		if (strcmp(kind, "log") == 0) {
			is_valid = add_log(line, layout);
		} else if (strcmp(kind, "node") == 0) {
			is_valid = layout->node_count < QR_NODE_MAX &&
				   dp_lines_read_node(line, &layout->nodes[layout->node_count++]);
		} else if (strcmp(kind, "archive") == 0) {
			is_valid = dp_lines_number(dp_lines_word(&line), UINT64_MAX,
						   &layout->timeline);
		} else if (strcmp(kind, "deleted") == 0) {
			is_valid = layout->deleted_count < STORE_ROSTER_CLOSED_MAX &&
				   read_deleted(line, &layout->deleted[layout->deleted_count++]);
		}
	}
	return is_valid;
}

/* ---- comparing ---- */

bool dp_lines_is_same_log(const struct store_roster_log *a, const struct store_roster_log *b)
{
	return a->group == b->group && a->partition == b->partition && a->hosts == b->hosts &&
	       a->founders == b->founders && qr_settings_diff(&a->settings, &b->settings) == 0 &&
	       a->revision == b->revision && strcmp(a->name, b->name) == 0;
}

static bool is_same_address(const struct store_address *a, const struct store_address *b)
{
	return a->port == b->port && (a->port == 0 || qr_ip_is_same(a->ip, b->ip));
}

bool dp_lines_is_same_node(const struct store_node *a, const struct store_node *b)
{
	if (a->node != b->node || a->is_gone != b->is_gone || a->generation != b->generation)
		return false;
	return a->is_gone ||
	       (qr_ip_is_same(a->host_ip, b->host_ip) && a->host_port == b->host_port &&
		is_same_address(&a->advertise, &b->advertise) &&
		is_same_address(&a->advertise_control, &b->advertise_control) &&
		(qr_ip_is_same(a->ip, b->ip) || (qr_ip_is_none(a->ip) && qr_ip_is_none(b->ip))));
}
