/*
 * Any bytes as a message of each SASL mechanism. The parts of one that is accepted lie inside it
 * and have no NUL, and no proof passes without the password.
 */
#include "consensus/base/assert.h"
#include "control/daemon/gate/scram.h"
#include "control/gateway/server/security/sasl_text.h"
#include "control/shared/base/heap.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static void expect_inside(struct qr_span part, struct qr_span message)
{
	if (part.data == NULL)
		return;
	QR_ASSERT(part.size_bytes != 0 && part.data >= message.data &&
		  part.data + part.size_bytes <= message.data + message.size_bytes);
	QR_ASSERT(memchr(part.data, '\0', part.size_bytes) == NULL);
}

static void expect_no_proof(struct qr_span proof)
{
	static json_t *verifier;
	char *text = ctl_heap_print("%.*s", (int)proof.size_bytes, (const char *)proof.data);

	if (verifier == NULL)
		verifier = ctl_scram_verifier("a password");
	QR_ASSERT(ctl_scram_conclude(json_string_value(verifier), false, "", text) == NULL);
	QR_ASSERT(ctl_scram_conclude(json_string_value(verifier), true, "", text) == NULL);
	QR_ASSERT(ctl_scram_conclude(text, true, "", text) == NULL);
	free(text);
}

static void expect_import(struct qr_span bytes, bool is_sha512)
{
	char *text = ctl_heap_print("=%.*s", (int)bytes.size_bytes, (const char *)bytes.data);
	json_t *verifier = ctl_scram_import(text + 1, is_sha512);

	if (verifier == NULL)
		verifier = ctl_scram_import(text, is_sha512);
	QR_ASSERT(verifier == NULL ||
		  ctl_scram_iterations(json_string_value(verifier), is_sha512) >= 4096);
	json_decref(ctl_scram_challenge(text, is_sha512, &(struct seal_secret){0}));
	json_decref(verifier);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static bool (*const readers[])(struct qr_span, struct kafka_sasl_text *) = {
		kafka_sasl_read_plain, kafka_sasl_read_bearer, kafka_sasl_read_scram_first,
		kafka_sasl_read_scram_final};
	const struct qr_span message = {data, size_bytes};

	if (size_bytes != 0)
		expect_import(message, (size_bytes & 2) != 0);
	for (size_t r = 0; r < sizeof(readers) / sizeof(readers[0]); r++) {
		struct kafka_sasl_text text = {0};

		if (!readers[r](message, &text))
			continue;
		expect_inside(text.name, message);
		expect_inside(text.secret, message);
		expect_inside(text.nonce, message);
		expect_inside(text.signed_part, message);
		/* The gateway tells SCRAM's first round by its lack of a secret. */
		QR_ASSERT((text.secret.data == NULL) ==
			  (readers[r] == kafka_sasl_read_scram_first));
		if (readers[r] == kafka_sasl_read_scram_final)
			expect_no_proof(text.secret);
	}
	return 0;
}
