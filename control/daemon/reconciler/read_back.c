/*
 * Writes the records that missing.c finds. It keeps nothing that matters: after a crash, the next
 * daemon finds the rest.
 *
 * A node that was away may still list logs that were deleted since. So the daemon first lets it
 * fetch the newest layout of its peers. That wait is bounded, because a node that refuses a layout
 * has taken its deletions and settings all the same.
 */
#include "control/daemon/reconciler/read_back.h"

#include "control/daemon/reconciler/spread.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdio.h>
#include <stdlib.h>

#define PICTURE_NS (2 * QR_SECOND)
#define FETCH_NS (5 * QR_SECOND)
#define RETRY_NS (30 * QR_SECOND) /* after a refusal; each further try is a record */

/* The highest version among the layouts of the nodes that share this node's history. */
static uint64_t newest_layout(const struct ctl_cluster *cluster, qr_node node)
{
	const struct ctl_member *own = ctl_cluster_member(cluster, node);
	uint64_t newest = 0;

	for (uint32_t i = 0; own != NULL && i < cluster->member_count; i++) {
		const struct ctl_member *peer = &cluster->members[i];

		if (peer != own && !qr_nodes_has(own->foreign, peer->endpoint.node) &&
		    !qr_nodes_has(peer->foreign, node))
			newest = qr_later(newest, peer->delays.layout);
	}
	return newest;
}

/* A first revision replaces the settings of revision 0 on all nodes, not only on this one. */
static bool may_revise_all(const struct ctl_cluster *cluster, const struct ctl_state *state)
{
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		if (ctl_state_log_lacks_revision(log) &&
		    !ctl_spread_is_current(ctl_spread_find(cluster, log)))
			return false;
	}
	return true;
}

static bool has_unknown_logs(const struct ctl_cluster *cluster, const struct ctl_state *state,
			     const struct ctl_listing *listing)
{
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];

		if (partition->group >= CTL_STATE_GROUP_FIRST &&
		    ctl_listing_find(listing, partition->group) == NULL &&
		    ctl_state_find_log(state, partition->name) == NULL &&
		    !ctl_state_is_deleted(state, partition->group))
			return true;
	}
	return false;
}

/* Releases the picture. Leaves out the records that were tried, and notes why they were refused. */
static struct ctl_missing find(struct ctl_read_back *read_back, const struct ctl_daemon *daemon,
			       const struct ctl_picture *picture, struct ctl_node_layout node)
{
	uint64_t newest = newest_layout(picture->cluster, daemon->node);
	const struct ctl_state *state;
	struct ctl_missing missing;

	node.version = ctl_ledger_version(daemon->ledger);
	node.cluster = picture->cluster;
	node.config = daemon->config;
	node.is_newest = newest <= node.layout;
	node.compared = read_back->compared;
	state = ctl_ledger_lock(daemon->ledger);
	missing = ctl_missing_find(state, &node);
	if (read_back->compared == 0 && json_array_size(missing.records) == 0)
		read_back->compared = ctl_state_next(state);
	missing.may_upgrade = missing.may_upgrade && may_revise_all(picture->cluster, state);
	/*
	 * A version would make an old timeline the newest, and adopting it turns the archive off.
	 */
	read_back->may_publish = node.is_newest ||
				 (ctl_diff_layout_offset(newest) <= ctl_state_next(state) &&
				  json_array_size(missing.records) == 0 && !missing.lacks_timeline);
	read_back->lacks_logs =
		!node.is_newest && has_unknown_logs(picture->cluster, state, node.listing);
	ctl_ledger_unlock(daemon->ledger);
	ctl_watch_release(daemon->watch, picture);
	for (size_t i = json_array_size(missing.records);
	     json_object_size(read_back->tried) != 0 && i-- > 0;) {
		const json_t *record = json_array_get(missing.records, i);
		char *text = ctl_json_text(record, JSON_COMPACT);
		const char *refusal = json_string_value(json_object_get(read_back->tried, text));

		free(text);
		if (refusal == NULL)
			continue;
		(void)snprintf(missing.obstacle, sizeof(missing.obstacle),
			       "the control log refuses what the node has of log '%.63s': %.128s",
			       ctl_json_word(json_array_get(record, 1), "name"),
			       refusal[0] != '\0' ? refusal : "the name is taken");
		(void)json_array_remove(missing.records, i);
	}
	return missing;
}

/* Returns false if the control log does not take a record now. */
static bool write_all(struct ctl_read_back *read_back, const struct ctl_daemon *daemon,
		      const json_t *records)
{
	enum qr_error error = QR_OK;

	if (read_back->tried == NULL) {
		read_back->tried = json_object();
		read_back->tried_ns = ctl_clock_now();
	}
	for (size_t i = 0; i < json_array_size(records) && error == QR_OK; i++) {
		const json_t *record = json_array_get(records, i);
		char *text = ctl_json_text(record, JSON_COMPACT);
		char *refusal = NULL;

		error = ctl_daemon_submit(daemon, json_string_value(json_array_get(record, 0)),
					  json_incref(json_array_get(record, 1)), QR_SECOND,
					  &refusal);
		if (error == QR_TOO_LARGE) {
			refusal = ctl_heap_print("raise 'record_max' in [storage] to 64K");
			error = QR_OK;
		}
		if (error == QR_OK) {
			ctl_json_set(read_back->tried, text,
				     ctl_json_string(refusal != NULL ? refusal : ""));
		}
		free(refusal);
		free(text);
	}
	return error == QR_OK;
}

static bool is_quiet(const struct ctl_read_back *read_back, const struct ctl_daemon *daemon,
		     const struct ctl_missing *missing)
{
	return json_array_size(missing->records) == 0 && !missing->may_upgrade &&
	       read_back->may_publish && !read_back->lacks_logs &&
	       !ctl_ledger_awaits_read_back(daemon->ledger);
}

/*
 * A difference usually means that the state has yet to apply the newest records. So catch up, and
 * ask the nodes for a new picture only if the difference stays. Returns false if the log is silent.
 */
static bool find_surely(struct ctl_read_back *read_back, const struct ctl_daemon *daemon,
			struct ctl_node_layout node, struct ctl_missing *missing)
{
	for (unsigned look = 0; look < 3 && (look == 0 || !is_quiet(read_back, daemon, missing));
	     look++) {
		const struct ctl_picture *picture =
			look == 2 ? ctl_watch_next(daemon->watch, PICTURE_NS) : NULL;

		if (picture == NULL)
			picture = ctl_watch_peek(daemon->watch);
		if (look != 0 && ctl_ledger_catch_up(daemon->ledger, QR_SECOND) != QR_OK) {
			ctl_watch_release(daemon->watch, picture);
			return false;
		}
		json_decref(missing->records);
		*missing = find(read_back, daemon, picture, node);
	}
	return true;
}

static enum ctl_read_back_result act(struct ctl_read_back *read_back,
				     const struct ctl_daemon *daemon,
				     const struct ctl_missing *missing)
{
	bool has_records = json_array_size(missing->records) != 0;
	bool is_fetching;

	if (read_back->may_publish) {
		read_back->behind_ns = 0;
	} else if (read_back->behind_ns == 0) {
		read_back->behind_ns = ctl_clock_now();
	}
	is_fetching = !read_back->may_publish && ctl_clock_now() < read_back->behind_ns + FETCH_NS;
	ctl_ledger_note_read_back(daemon->ledger, read_back->replacements,
				  !has_records && !is_fetching && !read_back->lacks_logs);
	if (is_fetching)
		return CTL_READ_BACK_WAITS;
	if (has_records) {
		return write_all(read_back, daemon, missing->records) ? CTL_READ_BACK_WROTE
								      : CTL_READ_BACK_WAITS;
	}
	/* An older control log cannot win by this record: the nodes have the same settings. */
	if (missing->may_upgrade &&
	    ctl_daemon_submit(daemon, "cluster.upgrade", json_object(), QR_SECOND, NULL) == QR_OK)
		return CTL_READ_BACK_WROTE;
	return CTL_READ_BACK_DONE;
}

enum ctl_read_back_result ctl_read_back_advance(struct ctl_read_back *read_back,
						const struct ctl_daemon *daemon,
						struct ctl_node_layout node)
{
	enum ctl_read_back_result result = CTL_READ_BACK_WAITS;
	struct ctl_missing missing = {0};

	if (read_back->tried != NULL && ctl_clock_now() >= read_back->tried_ns + RETRY_NS) {
		json_decref(read_back->tried);
		read_back->tried = NULL;
	}
	if (find_surely(read_back, daemon, node, &missing))
		result = act(read_back, daemon, &missing);
	(void)snprintf(read_back->obstacle, sizeof(read_back->obstacle), "%s", missing.obstacle);
	json_decref(missing.records);
	return result;
}
