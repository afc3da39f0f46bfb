#include "control/shared/token/invitation.h"
#include "control/shared/token/secret.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define EXPIRY_S 1766000000u

static struct seal_secret seed;

static struct seal_keyring ring_of(uint8_t first, uint8_t count)
{
	struct seal_keyring ring = {0};

	for (uint8_t i = 0; i < count; i++) {
		const struct seal_secret secret = {{(uint8_t)(first + i)}};

		assert_int_equal(seal_keyring_add(&ring, &secret), QR_OK);
	}
	return ring;
}

static json_t *signed_request(const struct ctl_invitation *invitation,
			      struct seal_secret *ret_private)
{
	json_t *request = json_pack("{s:s}", "host", "10.0.0.2:7100");

	seed.bytes[0]++;
	ctl_invitation_sign(invitation, request, &seed, ret_private);
	return request;
}

static void a_code_reads_as_people_copy_it(void **state)
{
	static const char *const wrong[] = {"", "694305801234",
					    "69430580-1234aabb-ccddeeff-00112233-445566778",
					    "69430580-1234aabb-ccddeeff-00112233-4455667g"};
	struct ctl_invitation read;
	char *printed;

	(void)state;
	assert_true(ctl_invitation_read(" 69430580 1234AABB-CCDDEEFF0011223344556677", &read));
	assert_int_equal(ctl_invitation_expiry_s(&read), 0x69430580);
	printed = ctl_invitation_print(&read);
	assert_string_equal(printed, "69430580-1234aabb-ccddeeff-00112233-44556677");
	free(printed);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		assert_false(ctl_invitation_read(wrong[i], &read));
}

static void a_request_counts_unchanged_and_outside_a_rotation(void **state)
{
	static const char *const members[] = {"host", "invitation", "public_key", "proof", "rack"};
	const struct seal_keyring ring = ring_of(1, 1);
	const struct seal_keyring rotating = ring_of(1, 2);
	const struct seal_keyring foreign = ring_of(3, 1);
	const struct ctl_invitation issued = ctl_invitation_issue(&ring.keys[0], EXPIRY_S);
	struct ctl_invitation found;
	struct seal_secret private_key;
	json_t *request = signed_request(&issued, &private_key);
	json_t *other = signed_request(&issued, &private_key);

	(void)state;
	assert_true(ctl_invitation_verify(&ring, request, &found));
	assert_memory_equal(&found, &issued, sizeof(found));
	assert_int_equal(ctl_invitation_expiry_s(&found), EXPIRY_S);
	assert_false(ctl_invitation_verify(&foreign, request, &found));
	assert_false(ctl_invitation_verify(&rotating, request, &found));
	(void)json_object_set_new(other, "host", json_string("10.0.0.3:7100"));
	(void)json_object_set_new(other, "rack", json_string("b"));
	(void)json_object_set_new(other, "invitation",
				  json_integer((json_int_t)issued.number + 65536));
	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		json_t *changed = json_copy(request);

		assert_int_equal(
			json_object_set(changed, members[i], json_object_get(other, members[i])),
			0);
		assert_false(ctl_invitation_verify(&ring, changed, &found));
		json_decref(changed);
	}
	json_decref(other);
	json_decref(request);
}

static void an_answer_needs_both_the_code_and_the_private_key(void **state)
{
	const struct seal_keyring ring = ring_of(1, 2);
	const struct ctl_invitation issued = ctl_invitation_issue(&ring.keys[0], EXPIRY_S);
	const struct ctl_invitation guessed = ctl_invitation_derive(&ring.keys[1], issued.number);
	struct seal_secret private_key;
	json_t *request = signed_request(&issued, &private_key);
	char *sealed = ctl_invitation_seal(&issued, request, "the keys");
	char *forged = ctl_invitation_seal(&guessed, request, "other keys");
	char *text = ctl_invitation_open(&issued, &private_key, sealed);

	(void)state;
	assert_string_equal(text, "the keys");
	assert_null(ctl_invitation_open(&issued, &(struct seal_secret){{9}}, sealed));
	assert_null(ctl_invitation_open(&issued, &private_key, forged));
	for (char *at = sealed; *at != '\0'; at++) {
		char kept = *at;

		*at = kept == 'A' ? 'Q' : 'A';
		assert_null(ctl_invitation_open(&issued, &private_key, sealed));
		*at = kept;
	}
	ctl_secret_free(text);
	free(forged);
	free(sealed);
	json_decref(request);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_code_reads_as_people_copy_it),
		cmocka_unit_test(a_request_counts_unchanged_and_outside_a_rotation),
		cmocka_unit_test(an_answer_needs_both_the_code_and_the_private_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
