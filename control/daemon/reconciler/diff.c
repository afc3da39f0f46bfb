/*
 * Compares what a node hosts with what it should host.
 *
 * The state can be wrong: a control log that was restored as it was earlier, or begun anew, knows
 * neither who hosts a log by now nor all logs. So nothing goes because the state does not have it.
 * A log is closed if it was deleted, and a replica is given up if the log's leader does not have it
 * as a member. Settings change only for a higher revision. What else there is stays, and is read
 * back (missing.c).
 */
#include "control/daemon/reconciler/diff.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"
#include "consensus/wire/known.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPEN_AT_A_TIME 256  /* partitions: a node makes their files before it answers */
#define COMMAND_BYTES 60000 /* no line is added beyond this size: a node takes 64 KiB */
#define OFFSET_BITS 38	    /* of a layout's version; the bits above them are its epoch */
#define GROWTH 256	    /* elements that a list grows by */

/** A list of `count` elements, with room for one more. */
static void *grown(void *list, uint32_t count, size_t size_bytes)
{
	return count % GROWTH == 0 ? ctl_heap_resize(list, count + GROWTH, size_bytes) : list;
}

/* ---- the listing ---- */

static int by_group(const void *left, const void *right)
{
	const struct dp_log_view *a = left;
	const struct dp_log_view *b = right;

	return (a->log.group > b->log.group) - (a->log.group < b->log.group);
}

bool ctl_listing_take(struct ctl_listing *listing, char *page, uint64_t *ret_next)
{
	static const char next[] = "next ";
	bool whole = true;

	*ret_next = 0;
	for (char *line; whole && (line = dp_lines_line(&page)) != NULL;) {
		if (line[0] >= '0' && line[0] <= '9') {
			listing->logs =
				grown(listing->logs, listing->count, sizeof(*listing->logs));
			whole = dp_lines_read_view(line, &listing->logs[listing->count]);
			listing->count += whole;
		} else if (strncmp(line, next, strlen(next)) == 0) {
			whole = dp_lines_number(line + strlen(next), UINT32_MAX, ret_next);
		} else { /* or a line that only a later version knows */
			(void)!dp_lines_read_spare(line, &listing->spare);
		}
	}
	if (*ret_next == 0 && listing->count != 0)
		qsort(listing->logs, listing->count, sizeof(*listing->logs), by_group);
	return whole;
}

const struct dp_log_view *ctl_listing_find(const struct ctl_listing *listing, qr_group group)
{
	const struct dp_log_view wanted = {.log.group = group};

	if (listing->count == 0)
		return NULL;
	return bsearch(&wanted, listing->logs, listing->count, sizeof(wanted), by_group);
}

/* ---- partitions that the state has ---- */

struct store_roster_log ctl_diff_row(const struct ctl_state_log *log, uint32_t partition)
{
	struct store_roster_log record = {
		.group = log->partitions[partition].group,
		.partition = partition,
		.hosts = log->partitions[partition].hosts,
		.founders = log->partitions[partition].founders,
		.left = log->adopted && partition < log->partition_count - log->added_count,
		.settings = log->settings,
		.revision = log->revision,
	};

	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) { /* the state accepts any number */
		uint64_t *value = &record.settings.values[row];

		if (*value != QR_AS_CONFIGURED && qr_settings[row].max < *value)
			*value = qr_settings[row].max;
	}
	memcpy(record.name, log->name, sizeof(record.name));
	return record;
}

/* Who belongs to it, as a leader says whom a quorum follows; without one anybody may. */
static qr_nodes members_of(const struct ctl_picture *picture, qr_group group)
{
	const struct ctl_member_view *view = ctl_member_views_find(&picture->members, group);

	if (view == NULL || !ctl_member_view_is_certain(picture->cluster, view))
		return ~(qr_nodes)0;
	return qr_configuration_members(&view->members.configuration);
}

static qr_nodes removed_nodes(const struct ctl_state *state)
{
	qr_nodes removed = 0;

	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		if (ctl_state_node(state, i)->is_gone)
			removed |= qr_nodes_of(ctl_state_node(state, i)->node);
	}
	return removed;
}

static void compare(struct ctl_diff *diff, struct store_roster_log wanted, qr_nodes removed,
		    const struct ctl_picture *picture, const struct ctl_listing *listing)
{
	const struct dp_log_view *listed = ctl_listing_find(listing, wanted.group);
	qr_nodes leave = listed != NULL ? listed->log.hosts & ~wanted.hosts : 0;

	if (wanted.group == 0) { /* any node may have to take the control log over */
		wanted.hosts = (wanted.hosts | leave) & ~removed;
		if (listed != NULL) /* a recovery takes them from the file, which may be edited */
			wanted.founders = listed->log.founders;
	} else if (leave != 0) {
		wanted.hosts |= leave & members_of(picture, wanted.group);
		diff->leaving++;
	}
	/*
	 * Only an old control log lowers it, and the nodes could then delete the last checkpoint.
	 */
	if (listed != NULL && strcmp(wanted.name, WIRE_SERVICES_LOG) == 0 &&
	    listed->log.settings.retention_bytes > wanted.settings.retention_bytes)
		wanted.settings.retention_bytes = listed->log.settings.retention_bytes;
	if (listed != NULL)
		store_roster_take_newer(&wanted, &listed->log);
	if (listed == NULL || !dp_lines_is_same_log(&listed->log, &wanted)) {
		diff->open = grown(diff->open, diff->open_count, sizeof(*diff->open));
		diff->open[diff->open_count++] = wanted;
	} else if (listed->state == DP_LOG_FAILED && diff->failed++ == 0) {
		(void)snprintf(diff->problem, sizeof(diff->problem), "%s/%u does not work here: %s",
			       wanted.name, wanted.partition, listed->reason);
	}
}

/* ---- others ---- */

static void close_if_deleted(struct ctl_diff *diff, const struct ctl_state *state,
			     const struct dp_log_view *listed)
{
	qr_group group = listed->log.group;

	if (listed->state == DP_LOG_CLOSING ||
	    ctl_state_find_group(state, group, &(uint32_t){0}) != NULL ||
	    !ctl_state_is_deleted(state, group))
		return;
	QR_ASSERT(group >= CTL_STATE_GROUP_FIRST);
	diff->close = grown(diff->close, diff->close_count, sizeof(*diff->close));
	diff->close[diff->close_count++] = group;
}

/* ---- all of it ---- */

void ctl_diff_find(const struct ctl_state *state, const struct ctl_picture *picture,
		   const struct ctl_listing *listing, struct ctl_diff *ret_diff)
{
	qr_nodes removed = removed_nodes(state);

	*ret_diff = (struct ctl_diff){.next = ctl_state_next(state)};
	/*
	 * A node whose data was lost does not know which partitions are new: those whose numbers
	 * are still to be given out. It learns that once; then it names that number. A log that
	 * was taken back may have a higher number, so its record says each time that it is old.
	 */
	if (listing->spare.lost_below == UINT32_MAX)
		ret_diff->lost_below = ctl_state_group_next(state);
	for (uint32_t i = 0; i < listing->count; i++)
		close_if_deleted(ret_diff, state, &listing->logs[i]);
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		/* Clients count new partitions only once the first of them is there. */
		for (uint32_t p = log->partition_count; p-- > 0;)
			compare(ret_diff, ctl_diff_row(log, p), removed, picture, listing);
	}
}

void ctl_diff_fini(struct ctl_diff *diff)
{
	free(diff->close);
	free(diff->open);
	*diff = (struct ctl_diff){0};
}

/* The loss ends before anything is opened, and what goes makes room. */
char *ctl_diff_command(const struct ctl_diff *diff, uint32_t *done)
{
	uint32_t closes_from = diff->lost_below != 0;
	uint32_t opens_from = closes_from + diff->close_count;
	bool closes = *done < opens_from;
	uint32_t end = closes ? opens_from : ctl_diff_size(diff);
	uint32_t most = closes ? DP_LINES_AT_A_TIME : OPEN_AT_A_TIME;
	char *command = NULL;

	QR_ASSERT(*done < ctl_diff_size(diff));
	if (*done < closes_from) {
		++*done;
		return ctl_heap_print("log lost %u", diff->lost_below);
	}
	for (uint32_t n = 0; n < most && *done < end; n++, ++*done) {
		if (command != NULL && strlen(command) > COMMAND_BYTES)
			break;
		if (closes) {
			ctl_heap_add(&command, "%s%u", n == 0 ? "log close " : "\n",
				     diff->close[*done - closes_from]);
		} else {
			ctl_heap_add(&command, "%s%s", n == 0 ? "log open " : "\n",
				     dp_lines_print_log(&diff->open[*done - opens_from]).text);
		}
	}
	return command;
}

/* ---- the layout ---- */

uint64_t ctl_diff_layout_epoch(uint64_t version)
{
	return version >> OFFSET_BITS;
}

uint64_t ctl_diff_layout_offset(uint64_t version)
{
	return version & (((uint64_t)1 << OFFSET_BITS) - 1);
}

uint64_t ctl_diff_layout_version(uint64_t seen, uint64_t next)
{
	uint64_t epoch = ctl_diff_layout_epoch(seen);

	if (next < ctl_diff_layout_offset(seen))
		epoch++;
	return epoch << OFFSET_BITS | next;
}

char *ctl_diff_print_deleted(const struct ctl_state *state)
{
	char *lines = ctl_heap_print("%s", "");
	struct store_roster_range range;

	for (uint32_t i = 0; ctl_state_deleted(state, i, &range.first, &range.last); i++)
		ctl_heap_add(&lines, "\n%s", dp_lines_print_deleted(&range).text);
	return lines;
}

/* ---- nodes ---- */

uint32_t ctl_diff_find_nodes(const struct ctl_state *state, qr_node own, char *listed,
			     struct store_node ret_nodes[QR_NODE_MAX])
{
	struct store_node known[QR_NODE_MAX + 1] = {{0}}; /* by number */
	struct store_node record;
	uint32_t count = 0;

	for (char *line; (line = dp_lines_line(&listed)) != NULL;) {
		if (dp_lines_read_node(line, &record))
			known[record.node] = record;
	}
	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		const struct ctl_state_node *node = ctl_state_node(state, i);

		record =
			(struct store_node){.node = node->node,
					    .is_gone = node->is_gone,
					    .generation = node->generation,
					    .host_ip = node->host.ip,
					    .host_port = node->host.port,
					    .ip = node->link,
					    .advertise = {node->advertise.ip, node->advertise.port},
					    .advertise_control = {node->advertise_control.ip,
								  node->advertise_control.port}};
		/* A restore has voided the address, but a line needs a port. */
		if (!node->is_gone && record.host_port == 0)
			record.host_port = 1;
		if ((node->node != own || node->is_gone ||
		     node->generation > known[own].generation) &&
		    !dp_lines_is_same_node(&known[node->node], &record))
			ret_nodes[count++] = record;
	}
	return count;
}
