/*
 * The texts that the library reads on its way to a ticket: a file of credentials, the address of a
 * daemon, a list of endpoints, and a daemon's refusal. Nothing is sent.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/auth/access.h"
#include "dataplane/client/auth/ticket_request.h"
#include "dataplane/client/http/address.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static bool has_none_below(const char *text, char lowest)
{
	for (; text != NULL && *text != '\0'; text++) {
		if ((unsigned char)*text < (unsigned char)lowest)
			return false;
	}
	return true;
}

/** A URL without TLS names this machine. */
static void judge_address(const char *address)
{
	const struct dp_credentials none = {0};
	struct dp_daemon_address place;
	struct dp_reason reason;
	const char *host = place.url + strlen("http://");

	if (dp_daemon_parse_secure(address, &none, &place, &reason) != QR_OK ||
	    strncmp(place.url, "https://", strlen("https://")) == 0)
		return;
	QR_ASSERT(strncmp(place.url, "http://", strlen("http://")) == 0);
	QR_ASSERT(strchr(host, '@') == NULL);
	QR_ASSERT(host[0] == '[' || strncmp(host, "127.", strlen("127.")) == 0 ||
		  strncmp(host, "localhost", strcspn(host, ":/")) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct dp_credentials credentials = {0};
	char *text = calloc(1, size_bytes + 1);
	char detail[64];
	uint32_t line;

	QR_ASSERT(text != NULL);
	if (size_bytes != 0)
		memcpy(text, data, size_bytes);
	if (dp_credentials_parse(&credentials, strdupa(text), &line) != QR_OK)
		QR_ASSERT(line >= 1 && line <= size_bytes);
#define CHECK(name) QR_ASSERT(has_none_below(credentials.name, ' '));
	DP_CREDENTIALS(CHECK)
	judge_address(credentials.api != NULL ? credentials.api : text);
	dp_credentials_fini(&credentials);
	dp_ticket_request_detail(text, detail, sizeof(detail));
	QR_ASSERT(has_none_below(detail, ' '));
	free(dp_credentials_default_api(text));
	free(text);
	return 0;
}
