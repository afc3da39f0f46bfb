/*
 * Owns the workers' threads. Their work is rare and slow, so each gets a thread of its own.
 */
#include "control/gateway/server/worker.h"

#include "control/shared/base/heap.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#define WORKERS_MAX 32u
#define LOGIN_RESERVE 16u /* further workers, so that stuck changes keep no client out */

struct kafka_worker {
	pthread_t thread;
	struct kafka_request *request;
	void (*work)(struct kafka_request *request);
	size_t size_bytes;
	atomic_bool has_ended;
};

static void *run(void *context)
{
	struct kafka_worker *worker = context;

	worker->work(worker->request);
	atomic_store(&worker->has_ended, true);
	(void)eventfd_write(worker->request->gateway->workers.fd, 1);
	return NULL;
}

bool kafka_worker_start(struct kafka_request *request, void (*work)(struct kafka_request *request))
{
	uint32_t reserve = request->key == KAFKA_KEY_sasl_authenticate ? LOGIN_RESERVE : 0;
	struct kafka_worker *worker;

	QR_ASSERT(request->worker == NULL);
	if (request->gateway->worker_count >= WORKERS_MAX + reserve)
		return false;
	worker = ctl_heap_take(1, sizeof(*worker));
	worker->request = request;
	worker->work = work;
	worker->size_bytes = kafka_request_bytes(request);
	if (pthread_create(&worker->thread, NULL, run, worker) != 0) {
		free(worker);
		return false;
	}
	request->worker = worker;
	request->gateway->worker_count++;
	return true;
}

void kafka_worker_join(struct kafka_request *request)
{
	if (request->worker == NULL)
		return;
	(void)pthread_join(request->worker->thread, NULL);
	free(request->worker);
	request->worker = NULL;
	QR_ASSERT(request->gateway->worker_count != 0);
	request->gateway->worker_count--;
	kafka_gateway_wake_at(request->gateway, 0); /* another request may wait for a worker */
}

bool kafka_worker_is_busy(struct kafka_request *request)
{
	if (request->worker != NULL && atomic_load(&request->worker->has_ended))
		kafka_worker_join(request);
	return request->worker != NULL;
}

size_t kafka_worker_bytes(const struct kafka_worker *worker)
{
	return worker->size_bytes;
}

void kafka_workers_hear(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	eventfd_t count;

	(void)gateway;
	(void)events;
	(void)eventfd_read(watch->fd, &count);
}
