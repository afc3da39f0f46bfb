/*
 * A small service. It registers as "greeter", and greets with the time that it gets from the
 * service "clock" (clock.sh). SIGINT or SIGTERM deregisters it.
 *
 *	cc greeter.c $(pkg-config --cflags --libs quorate) -o greeter
 *	./greeter &
 *	quorate service call greeter
 *
 * It uses the cluster that `quorate` would use, such as that of `quorate dev`, or the daemon in
 * QUORATE_API. It listens at the port in its argument, or else at any free one.
 */
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <quorate_service.h>

static int listener;

static void stop(int number)
{
	(void)number;
	(void)shutdown(listener, SHUT_RDWR); /* which ends accept */
}

/* All of HTTP that this needs: skip the request's head, answer, and close. */
static void greet(struct quorate_services *services, int connection, uint16_t port)
{
	FILE *request = fdopen(connection, "r");
	struct quorate_response *time = NULL;
	char line[8192];

	while (fgets(line, sizeof(line), request) != NULL && strcmp(line, "\r\n") != 0)
		;
	if (quorate_service_call(services,
				 QUORATE_REQUEST(.service = "clock", .path = "/cgi-bin/time",
						 .timeout_ms = 5000),
				 &time) != QUORATE_OK)
		fprintf(stderr, "greeter: %s\n", quorate_reason());
	dprintf(connection, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nHello from port %u. %s",
		port, time != NULL ? quorate_response_body(time, NULL) : "I have no clock.\n");
	quorate_response_free(time);
	(void)fclose(request);
}

int main(int argc, char **argv)
{
	uint16_t port = argc == 2 ? (uint16_t)strtoul(argv[1], NULL, 10) : 0;
	struct sockaddr_in own = {.sin_family = AF_INET,
				  .sin_port = htons(port),
				  .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct quorate_services *services;
	int connection;

	listener = socket(AF_INET, SOCK_STREAM, 0);
	(void)setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if ((argc > 1 && port == 0) || bind(listener, (struct sockaddr *)&own, sizeof(own)) != 0 ||
	    listen(listener, 64) != 0 ||
	    getsockname(listener, (struct sockaddr *)&own, &(socklen_t){sizeof(own)}) != 0) {
		fprintf(stderr, "usage: greeter [PORT], where the port is free\n");
		return 2;
	}
	port = ntohs(own.sin_port);
	(void)signal(SIGINT, stop);
	(void)signal(SIGTERM, stop);
	(void)signal(SIGPIPE, SIG_IGN);

	/* The library renews the TTL from now on. */
	if (quorate_services_open(NULL, &services) != QUORATE_OK ||
	    quorate_service_register(services,
				     QUORATE_INSTANCE(.service = "greeter", .address = "127.0.0.1",
						      .port = port, .ttl_ms = 10000),
				     NULL) != QUORATE_OK) {
		fprintf(stderr, "greeter: %s\n", quorate_reason());
		return 1;
	}
	while ((connection = accept(listener, NULL, NULL)) >= 0)
		greet(services, connection, port);
	quorate_services_close(services); /* which deregisters it */
	return 0;
}
