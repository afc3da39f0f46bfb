/*
 * Owns the quotas and the limiter, which all loops share. A connection waits for the debt that its
 * account had after the connection's own latest request, so the connections of an account take
 * turns. A new connection waits for the debt that it finds, so reconnecting gains nothing.
 */
#include "control/gateway/server/throttle.h"

#include "control/gateway/server/connection.h"
#include "control/shared/base/quotas.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <pthread.h>

#define VERSION_AND_CORRELATION_BYTES 6

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of what `quotas` points to */
static json_t *_Atomic quotas;				 /* NULL: there are none */
static struct qr_limiter limiter;

void kafka_throttle_set_quotas(json_t *table)
{
	(void)pthread_mutex_lock(&lock);
	json_decref(quotas);
	quotas = json_object_size(table) != 0 ? json_incref(table) : NULL;
	(void)pthread_mutex_unlock(&lock);
}

/** As in Kafka, a user's quota and the default for users come before those of client ids. */
static struct qr_quota find_quota(const struct kafka_session *session, struct qr_span id,
				  enum qr_traffic traffic)
{
	char name[CTL_QUOTA_NAME_MAX + 2];
	struct qr_quota quota;

	if (quotas == NULL)
		return (struct qr_quota){0};
	(void)snprintf(name, sizeof(name), CTL_QUOTA_ID_PREFIX "%.*s", (int)id.size_bytes,
		       id.data != NULL ? (const char *)id.data : "");
	(void)pthread_mutex_lock(&lock);
	quota = ctl_quotas_find(quotas, session != NULL ? session->subject : "", traffic);
	if (quota.rate == 0)
		quota = ctl_quotas_find(quotas, name, traffic);
	(void)pthread_mutex_unlock(&lock);
	return quota;
}

static void charge(struct kafka_throttle *throttle, size_t size_bytes, qr_ns now_ns)
{
	qr_limiter_charge(&limiter, throttle->quota, (uint32_t)size_bytes, now_ns);
	throttle->until_ns = now_ns + qr_limiter_wait(&limiter, throttle->quota, now_ns);
}

/** True if a Produce continues after its client id with no tags, no transactional id and acks=0. */
static bool wants_no_acks(struct qr_reader *reader)
{
	uint32_t word = (uint32_t)dp_kafka_read(reader, 4);

	return word == 0 || word == 0xffff0000u; /* in flexible versions, and in older ones */
}

qr_ns kafka_throttle_check(struct kafka_connection *connection, struct qr_span frame)
{
	struct qr_reader reader = qr_reader_over(frame.data, frame.size_bytes);
	int64_t key = dp_kafka_read(&reader, 2);
	enum qr_traffic traffic = key == KAFKA_KEY_produce ? QR_APPENDS : QR_READS;
	struct kafka_throttle *throttle = &connection->throttles[traffic];
	const struct kafka_gateway *gateway = connection->gateway;
	struct qr_quota quota;

	if (key != KAFKA_KEY_produce && key != KAFKA_KEY_fetch)
		return 0;
	(void)qr_read_bytes(&reader, VERSION_AND_CORRELATION_BYTES);
	quota = find_quota(connection->sasl.session, kafka_read_string(&reader), traffic);
	if (quota.account != throttle->quota.account) {
		throttle->quota = quota;
		charge(throttle, 0, gateway->now_ns);
	}
	/* An abandoned request will be dropped, and must not hold its buffer until then. */
	if (connection->is_deserted && (key == KAFKA_KEY_fetch || !wants_no_acks(&reader)))
		return 0;
	/* A gateway that has withdrawn sends its clients away without delay. */
	if (quota.rate == 0 || throttle->until_ns <= gateway->now_ns ||
	    gateway->brokers.is_withdrawn)
		return 0;
	return throttle->until_ns;
}

void kafka_throttle_begin(struct kafka_request *request, size_t frame_bytes)
{
	struct kafka_throttle *throttles = request->connection->throttles;
	struct kafka_fetch_request *fetch = request->in;

	if (request->key == KAFKA_KEY_produce && !kafka_request_is_abandoned(request))
		charge(&throttles[QR_APPENDS], frame_bytes, request->gateway->now_ns);
	if (request->key == KAFKA_KEY_fetch && fetch->max_bytes > 0) {
		fetch->max_bytes = (int32_t)qr_quota_portion(throttles[QR_READS].quota,
							     (uint64_t)fetch->max_bytes);
	}
}

static int32_t report_ms(struct kafka_gateway *gateway, const struct kafka_throttle *throttle)
{
	qr_ns wait_ms =
		(throttle->until_ns - qr_earlier(throttle->until_ns, gateway->now_ns)) / QR_MS;

	if (wait_ms != 0)
		gateway->figures.throttled_requests++;
	return (int32_t)wait_ms;
}

void kafka_throttle_finish(struct kafka_request *request)
{
	struct kafka_produce_response *produced = request->out;
	struct kafka_fetch_response *fetched = request->out;
	struct kafka_connection *connection = request->connection;

	if (request->key == KAFKA_KEY_produce) {
		produced->throttle_time_ms =
			report_ms(request->gateway, &connection->throttles[QR_APPENDS]);
	} else if (request->key == KAFKA_KEY_fetch) {
		charge(&connection->throttles[QR_READS], request->scratch.size_bytes,
		       request->gateway->now_ns);
		fetched->throttle_time_ms =
			report_ms(request->gateway, &connection->throttles[QR_READS]);
	}
}
