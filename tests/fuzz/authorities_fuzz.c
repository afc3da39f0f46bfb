/*
 * Any bytes as the file of --client-ca. It is refused with a cause and a next step, or else every
 * block counts, and the authorities that remain read back. As a key file, the bytes give
 * endorsements that read back too.
 */
#include "consensus/base/assert.h"
#include "control/shared/tls/authorities.h"
#include "control/shared/tls/authority.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

/* Signatures are slow, so only inputs with such a line get here. */
static void read_endorsements(const uint8_t *data, size_t size_bytes)
{
	const struct seal_key key = {.id = 1};
	char *text = memcpy(calloc(size_bytes + 1, 1), data, size_bytes);
	char *lines = ctl_authority_endorsements(&key, text);
	char *again = ctl_authority_endorsements(&key, lines);

	QR_ASSERT(strcmp(lines, again) == 0);
	free(again);
	free(lines);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static const char list[] = "-----BEGIN X509 CRL-----";
	char *problem = NULL;
	struct ctl_authorities *parsed =
		ctl_authorities_parse((struct qr_span){data, size_bytes}, &problem);
	struct ctl_authorities *again;

	if (size_bytes != 0 &&
	    memmem(data, size_bytes, "# endorsement", strlen("# endorsement")) != NULL)
		read_endorsements(data, size_bytes);
	if (parsed == NULL) {
		QR_ASSERT(strstr(problem, ": ") != NULL);
		free(problem);
		return 0;
	}
	QR_ASSERT((memmem(data, size_bytes, list, strlen(list)) != NULL) ==
		  (json_object_size(parsed->revoked) != 0));
	again = ctl_authorities_parse(
		(struct qr_span){(const uint8_t *)parsed->trusted_pem, strlen(parsed->trusted_pem)},
		&problem);
	QR_ASSERT((again != NULL ? again->trusted_count : 0) == parsed->trusted_count);
	ctl_authorities_destroy(again);
	ctl_authorities_destroy(parsed);
	free(problem);
	return 0;
}
