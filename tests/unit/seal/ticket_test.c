/* Tickets: their bytes, their limits, and which logs their patterns cover. */
#include "consensus/base/prng.h"
#include "consensus/seal/ticket.h"
#include "tests/unit/seal/sample.h"

static struct seal_keyring ring;

static struct seal_pass pass_of(const struct seal_ticket *ticket)
{
	struct seal_luck luck;

	sample_ring(&ring);
	memset(&luck.session, 'S', sizeof(luck.session));
	memset(luck.nonce, 'N', sizeof(luck.nonce));
	return seal_pass_make(&ring, ticket, 1000, &luck);
}

static enum qr_error open_pass(const struct seal_pass *pass, struct seal_ticket *ret_ticket)
{
	struct seal_secret session;

	return seal_ticket_open(&ring, (struct qr_span){pass->ticket, pass->ticket_bytes},
				ret_ticket, &session);
}

static void its_bytes_are_those_of_the_format_and_none_can_change(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 17);
	struct seal_pass pass;

	(void)state;
	ticket.expires_ms = 5000;
	ticket.monitors = true;
	assert_true(seal_ticket_grant(&ticket, "a*", SEAL_APPEND | SEAL_READ));
	pass = pass_of(&ticket);
	assert_int_equal(pass.life_ms, 4000);
	sample_expect(
		(struct qr_span){pass.ticket, pass.ticket_bytes},
		"0161e5c3dd4e4e4e4e4e4e4e4e4e4e4e4e6b3af97cfd5a3f7bc6965ebce68d1a62e9f2758c4df1a3"
		"4bf0e1cd9be5cfc95fc8ed96a843d770039008cade91bd928a773cc24202f741e58a6f7c5eaa5a6c"
		"d8c0b5b28dd1ea2ebded");
	for (uint32_t b = 0; b < pass.ticket_bytes; b++) {
		pass.ticket[b] ^= 1;
		assert_int_equal(open_pass(&pass, &ticket), b == 0  ? QR_MALFORMED
							    : b < 5 ? QR_NOT_FOUND
								    : QR_DENIED);
		pass.ticket[b] ^= 1;
	}
}

static void a_full_ticket_has_256_bytes(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 1);
	uint8_t bytes[SEAL_PASS_MAX];
	struct seal_ticket opened;
	struct seal_pass pass;
	size_t size_bytes;

	(void)state;
	while (seal_ticket_grant(&ticket, "abc", SEAL_READ))
		continue;
	pass = pass_of(&ticket);
	assert_int_equal(pass.ticket_bytes, SEAL_TICKET_MAX);
	size_bytes = seal_pass_write(&pass, bytes);
	memset(&pass, 0, sizeof(pass));
	assert_true(seal_pass_read((struct qr_span){bytes, size_bytes}, &pass));
	assert_int_equal(open_pass(&pass, &opened), QR_OK);
	assert_string_equal(opened.subject, "ann");
	assert_int_equal(seal_ticket_rights(&opened, "abc"), SEAL_READ);
}

static void patterns_cover_names_and_a_star_spares_the_clusters_own(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 1);
	struct seal_ticket holder = seal_ticket_of_key("uid:0");

	(void)state;
	assert_true(seal_ticket_grant(&ticket, "*", SEAL_READ));
	assert_true(seal_ticket_grant(&ticket, "orders", SEAL_APPEND));
	assert_true(seal_ticket_grant(&ticket, "test-*", SEAL_ADMIN));
	assert_int_equal(seal_ticket_rights(&ticket, "orders"), SEAL_READ | SEAL_APPEND);
	assert_int_equal(seal_ticket_rights(&ticket, "orders2"), SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, "order"), SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, "test-"), SEAL_READ | SEAL_ADMIN);
	assert_int_equal(seal_ticket_rights(&ticket, "test"), SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, "_control"), 0);
	assert_int_equal(seal_ticket_rights(&holder, "_control"), SEAL_ALL_RIGHTS);
}

static void a_long_subject_is_cut_between_characters(void **state)
{
	char subject[SEAL_SUBJECT_MAX + 2] = "";
	struct seal_ticket ticket;

	(void)state;
	memset(subject, 'a', SEAL_SUBJECT_MAX - 1);
	memcpy(subject + SEAL_SUBJECT_MAX - 1, "\xc3\xa4", 3);
	ticket = seal_ticket_for(subject, 1);
	assert_int_equal(strlen(ticket.subject), SEAL_SUBJECT_MAX - 1);
}

static void rates_fit_a_full_ticket_within_a_thousandth(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 17);
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	ticket.expires_ms = 1800000000000;
	while (seal_ticket_grant(&ticket, "abc", SEAL_READ))
		continue;
	for (unsigned i = 0; i < 64 * 64; i++) {
		struct seal_ticket opened;
		struct seal_pass pass;

		ticket.rates[QR_APPENDS] = qr_prng_next(&prng) >> i % 64;
		ticket.rates[QR_READS] = qr_prng_next(&prng) >> i / 64;
		pass = pass_of(&ticket);
		assert_int_equal(open_pass(&pass, &opened), QR_OK);
		assert_int_equal(opened.issued, ticket.issued);
		assert_int_equal(opened.expires_ms, ticket.expires_ms);
		assert_string_equal(opened.subject, "ann");
		for (unsigned t = 0; t < QR_TRAFFIC_KINDS; t++) {
			uint64_t rate = qr_earlier(ticket.rates[t], (uint64_t)1 << 42);

			assert_in_range(opened.rates[t], rate - rate / 1000, rate);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(its_bytes_are_those_of_the_format_and_none_can_change),
		cmocka_unit_test(a_full_ticket_has_256_bytes),
		cmocka_unit_test(rates_fit_a_full_ticket_within_a_thousandth),
		cmocka_unit_test(patterns_cover_names_and_a_star_spares_the_clusters_own),
		cmocka_unit_test(a_long_subject_is_cut_between_characters),
	};

	return cmocka_run_group_tests_name("seal/ticket", tests, NULL, NULL);
}
