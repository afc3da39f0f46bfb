/*
 * The provider's thread, which ends when its listener is shut down.
 */
#include "tests/unit/token/provider.h"
#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <arpa/inet.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MISSING "HTTP/1.0 404 -\r\n\r\n"

static void answer(struct provider *provider, int connection)
{
	char request[2048] = {0};
	char *path = request + strlen("GET ");
	size_t used = 0;
	const char *page;

	while (strstr(request, "\r\n\r\n") == NULL) {
		ssize_t got = read(connection, request + used, sizeof(request) - 1 - used);

		if (got <= 0)
			return;
		used += (size_t)got;
	}
	path[strcspn(path, " ")] = '\0';
	provider->requests++;
	while (provider->is_holding)
		(void)poll(NULL, 0, 1);
	(void)pthread_mutex_lock(&provider->lock);
	page = ctl_json_word(provider->pages, path);
	page = page[0] != '\0' ? page : MISSING;
	(void)send(connection, page, strlen(page), MSG_NOSIGNAL);
	(void)pthread_mutex_unlock(&provider->lock);
}

static void *run(void *context)
{
	struct provider *provider = context;
	int connection;

	while ((connection = accept(provider->listener, NULL, NULL)) >= 0) {
		answer(provider, connection);
		(void)close(connection);
	}
	return NULL;
}

void provider_start(struct provider *provider)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t size_bytes = sizeof(address);
	bool failed;

	*provider = (struct provider){.listener = socket(AF_INET, SOCK_STREAM, 0),
				      .pages = json_object()};
	failed = bind(provider->listener, (struct sockaddr *)&address, size_bytes) != 0 ||
		 listen(provider->listener, 16) != 0 ||
		 getsockname(provider->listener, (struct sockaddr *)&address, &size_bytes) != 0 ||
		 pthread_mutex_init(&provider->lock, NULL) != 0 ||
		 pthread_create(&provider->thread, NULL, run, provider) != 0;
	QR_ASSERT(!failed);
	(void)snprintf(provider->origin, sizeof(provider->origin), "http://127.0.0.1:%u",
		       ntohs(address.sin_port));
}

void provider_stop(struct provider *provider)
{
	provider->is_holding = false;
	(void)shutdown(provider->listener, SHUT_RDWR);
	(void)pthread_join(provider->thread, NULL);
	(void)close(provider->listener);
	(void)pthread_mutex_destroy(&provider->lock);
	json_decref(provider->pages);
}

void provider_serve(struct provider *provider, const char *path, int status, json_t *body)
{
	char *text = json_is_string(body) ? ctl_heap_print("%s", json_string_value(body))
					  : json_dumps(body, 0);

	(void)pthread_mutex_lock(&provider->lock);
	ctl_json_set(provider->pages, path,
		     json_sprintf("HTTP/1.0 %d -\r\nLocation: /moved\r\n\r\n%s", status, text));
	(void)pthread_mutex_unlock(&provider->lock);
	free(text);
	json_decref(body);
}
