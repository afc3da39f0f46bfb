/*
 * Finds the homes of transactions, and creates their log for the first transactional producer.
 */
#include "control/gateway/transactions/home.h"

#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/security/rights.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/complain.h"

#include <nettle/sha2.h>

#define PAUSE_NS (50 * QR_MS)

static void create(struct kafka_request *request)
{
	const struct dp_config *config = request->gateway->config;
	/* Snapshots hold the state, so the log keeps little more than retention deletes at once. */
	uint64_t kept_bytes = config->segment_bytes + config->snapshot_bytes;

	(void)kafka_daemon_create_log(request->gateway, KAFKA_HOMES_LOG, KAFKA_HOMES, kept_bytes,
				      "transactions need");
}

const struct kafka_topic *kafka_homes(const struct kafka_topics *topics)
{
	const struct kafka_topic *log = kafka_topics_find(topics, kafka_text(KAFKA_HOMES_LOG));

	return log != NULL && log->count >= KAFKA_HOMES ? log : NULL;
}

const struct kafka_topic *kafka_homes_find(struct kafka_request *request,
					   struct kafka_home_search *search, bool creates)
{
	struct kafka_gateway *gateway = request->gateway;
	const struct kafka_topic *homes =
		kafka_topics_find(&gateway->topics, kafka_text(KAFKA_HOMES_LOG));

	if (kafka_homes(&gateway->topics) != NULL)
		return homes;
	if (gateway->now_ns >= search->due_ns &&
	    dp_lookup_all(gateway->client, &search->lookup, DP_DEPTH_MAJORITY) != QUORATE_AGAIN) {
		search->lookup = (struct dp_lookup_state){0};
		search->due_ns = gateway->now_ns + PAUSE_NS;
		if (creates && !search->has_created && homes != NULL) {
			search->has_created = true;
			ctl_complain("transactions need %u partitions in the log '" KAFKA_HOMES_LOG
				     "', which has %u: add some with `quorate log alter`",
				     KAFKA_HOMES, homes->count);
		} else if (creates && !search->has_created) {
			search->has_created = kafka_worker_start(request, create);
		}
	}
	if (search->due_ns > gateway->now_ns)
		kafka_gateway_wake_at(gateway, search->due_ns);
	return NULL;
}

/* The hash is cryptographic, so that no subject can find a name for another's transactor. */
struct wire_transaction_id kafka_home_of(const struct kafka_request *request,
					 const struct kafka_topic *homes, struct qr_span name)
{
	const struct kafka_uuid log = kafka_topic_id(&request->gateway->topics, homes);
	const char *subject = kafka_subject(request);
	struct wire_transaction_id id = {0};
	struct sha256_ctx hash;
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct qr_reader reader = qr_reader_over(digest, sizeof(digest));

	sha256_init(&hash);
	sha256_update(&hash, sizeof(log.bytes), log.bytes);
	sha256_update(&hash, strlen(subject) + 1, (const uint8_t *)subject);
	sha256_update(&hash, name.size_bytes, name.data);
	sha256_digest(&hash, sizeof(digest), digest);
	id.transactor = qr_read_u64(&reader) | 1;
	id.home = homes->partitions[qr_read_u32(&reader) % KAFKA_HOMES].group;
	return id;
}
