/*
 * The public interface of elections. Owns a candidate (protocol/candidate.h), which exists once the
 * log is found. A crash leaves the lease to expire.
 */
#include "dataplane/client/internal/records.h"
#include "dataplane/client/protocol/candidate.h"
#include "dataplane/client/quorate_elections.h"
#include "dataplane/client/records/handle.h"

#include <stdlib.h>

struct quorate_election {
	struct dp_handle handle;
	struct dp_candidate_config config;
	struct dp_candidate candidate; /* its `client` is NULL until the log is found */
	bool is_campaigning;	       /* the caller waits for a win */
	bool is_resigning;	       /* or for its resignation */
	bool has_reported;
	qr_index reported_epoch; /* by quorate_election_observe */
};

static bool is_found(const struct quorate_election *election)
{
	return election->candidate.client != NULL;
}

static void find_log(struct quorate_election *election, qr_ns now_ns)
{
	struct dp_handle *handle = &election->handle;
	struct dp_location location;
	int error;

	dp_handle_note_served(handle, now_ns);
	if (!dp_handle_find(handle))
		return;
	error = dp_handle_locate(handle, 0, &location);
	if (error != QUORATE_OK) {
		dp_handle_end(handle, error);
		return;
	}
	election->config.group = location.group;
	election->config.replicas = location.replicas;
	election->config.leader = location.node;
	election->config.timeout_ns = handle->client->timeout_ns;
	dp_candidate_init(&election->candidate, handle->client->machine, &election->config);
}

static void serve(void *context)
{
	struct quorate_election *election = context;
	qr_ns now_ns = dp_time_now();

	if (!is_found(election))
		find_log(election, now_ns);
	if (is_found(election))
		dp_candidate_turn(&election->candidate, now_ns);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_election *election = context;

	return is_found(election) ? dp_candidate_deadline(&election->candidate) : UINT64_MAX;
}

static void close_task(void *context)
{
	quorate_election_close(context);
}

int quorate_election_open(struct quorate_client *client, const char *log,
			  const char *const *settings, struct quorate_election **ret_election)
{
	struct quorate_election *election = calloc(1, sizeof(*election));
	int error;

	if (election == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	error = dp_handle_init(&election->handle, client, log, "hold an election in");
	if (error == QUORATE_OK) {
		error = (int)dp_election_settings_parse(settings, &election->config,
							quorate_own_reason());
	}
	if (error != QUORATE_OK) {
		free(election);
		return error;
	}
	election->handle.task = (struct dp_task){
		.serve = serve, .deadline = deadline, .close = close_task, .context = election};
	dp_task_attach(client, &election->handle.task);
	serve(election);
	*ret_election = election;
	return QUORATE_OK;
}

void quorate_election_close(struct quorate_election *election)
{
	if (election == NULL)
		return;
	dp_task_detach(election->handle.client, &election->handle.task);
	if (is_found(election))
		dp_candidate_cancel(&election->candidate);
	free(election);
}

/** The result of a call that cannot finish yet: AGAIN, or an error. */
static int check_trouble(struct quorate_election *election)
{
	struct dp_handle *handle = &election->handle;
	int error = (int)election->candidate.error;

	if (!is_found(election))
		return dp_handle_check_search(handle);
	election->candidate.error = QR_OK;
	if (error == QUORATE_EXPIRED) {
		return DP_REFUSE(QR_TIMED_OUT,
				 "the lease of log '%s' is nearly over when the leader's answer "
				 "arrives: choose a longer lease, and poll more often",
				 handle->log);
	}
	if (error == QUORATE_DENIED && election->is_campaigning)
		return dp_handle_explain_denied_fence(handle);
	return error == QUORATE_OK
		       ? QUORATE_AGAIN
		       : quorate_explain(handle->client, error, handle->verb, handle->log);
}

static int check_elected(void *context)
{
	struct quorate_election *election = context;
	const struct dp_handle *handle = &election->handle;
	struct dp_candidate *candidate = &election->candidate;
	int error;

	serve(election);
	if (!is_found(election))
		return check_trouble(election);
	if (candidate->epoch != 0) {
		election->is_campaigning = false;
		return QUORATE_OK;
	}
	if (handle->partition_count != 1) {
		return DP_REFUSE(QR_CONFIG,
				 "log '%s' has %u partitions, and an election fences only one: "
				 "use a log with one partition",
				 handle->log, handle->partition_count);
	}
	election->is_resigning = false;
	error = election->is_campaigning ? check_trouble(election) : QUORATE_AGAIN;
	election->is_campaigning = error == QUORATE_AGAIN;
	(election->is_campaigning ? dp_candidate_campaign : dp_candidate_resign)(candidate);
	return error;
}

int quorate_election_campaign(struct quorate_election *election, int timeout_ms,
			      uint64_t *ret_epoch, uint64_t *ret_end)
{
	int error = dp_wait(election->handle.client, timeout_ms, check_elected, election);

	if (error == QUORATE_OK && ret_epoch != NULL)
		*ret_epoch = election->candidate.epoch;
	if (error == QUORATE_OK && ret_end != NULL)
		*ret_end = election->candidate.end;
	return error;
}

uint64_t quorate_election_left_ns(const struct quorate_election *election)
{
	return dp_candidate_left_ns(&election->candidate, dp_time_now());
}

static int check_lost(void *context)
{
	return quorate_election_left_ns(context) == 0 ? QUORATE_OK : QUORATE_AGAIN;
}

int quorate_election_await_loss(struct quorate_election *election, int timeout_ms)
{
	return dp_wait(election->handle.client, timeout_ms, check_lost, election);
}

static int check_resigned(void *context)
{
	struct quorate_election *election = context;
	const struct dp_handle *handle = &election->handle;

	if (election->candidate.campaign.op == WIRE_CAMPAIGN_RESIGN)
		return QUORATE_AGAIN;
	election->is_resigning = false;
	return quorate_explain(handle->client, (int)election->candidate.resignation, handle->verb,
			       handle->log);
}

int quorate_election_resign(struct quorate_election *election, int timeout_ms)
{
	if (!election->is_resigning)
		dp_candidate_resign(&election->candidate);
	election->is_campaigning = false;
	election->is_resigning = true;
	return dp_wait(election->handle.client, timeout_ms, check_resigned, election);
}

static int check_changed(void *context)
{
	struct quorate_election *election = context;
	struct dp_candidate *candidate = &election->candidate;

	if (!candidate->observes) /* what an earlier campaign has heard may be old */
		candidate->holder.is_present = false;
	candidate->observes = is_found(election);
	if (candidate->holder.is_present &&
	    (!election->has_reported || election->reported_epoch != candidate->holder.epoch))
		return QUORATE_OK;
	return check_trouble(election);
}

int quorate_election_observe(struct quorate_election *election, int timeout_ms,
			     struct quorate_holder *ret_holder)
{
	const struct wire_holder *heard = &election->candidate.holder;
	int error = dp_check_size(ret_holder->size, sizeof(*ret_holder));
	struct quorate_holder holder;

	if (error == QUORATE_OK)
		error = dp_wait(election->handle.client, timeout_ms, check_changed, election);
	if (error != QUORATE_OK)
		return error;
	election->has_reported = true;
	election->reported_epoch = heard->epoch;
	holder = (struct quorate_holder){
		.epoch = heard->epoch, .name = heard->name, .lease_ms = heard->lease_ms};
	dp_handle_put(ret_holder, ret_holder->size, 0, &holder, sizeof(holder));
	return QUORATE_OK;
}

uint32_t dp_admin_lease_left_ms(const struct quorate_election *election)
{
	return election->candidate.holder.left_ms;
}
