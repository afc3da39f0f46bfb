/* Passwords by argon2id. */
#include "control/daemon/identity/password.h"

#include "tests/unit/unit.h"

#include <pthread.h>
#include <string.h>

#define CROWD 24

/* From the tests of the reference implementation: the password is "password". */
static const char vector[] =
	"$argon2id$v=19$m=256,t=2,p=1$c29tZXNhbHQ$nf65EOgLrQMR/uIPnA4rEsF5h7TKyQwu9U1bMCHGi/4";

static void a_password_fits_its_own_hash_only(void **state)
{
	static const char head[] = "$argon2id$v=19$m=19456,t=2,p=1$";
	struct ctl_password_hash one;
	struct ctl_password_hash other;

	(void)state;
	assert_int_equal(ctl_password_hash("correct horse", &one), QR_OK);
	assert_int_equal(ctl_password_hash("correct horse", &other), QR_OK);
	assert_memory_equal(one.text, head, strlen(head));
	assert_string_not_equal(one.text, other.text);
	assert_int_equal(ctl_password_check("correct horse", one.text), QR_OK);
	assert_int_equal(ctl_password_check("correct hors", one.text), QR_DENIED);
	assert_int_equal(ctl_password_check("password", vector), QR_OK);
}

static void no_hash_admits_nobody(void **state)
{
	(void)state;
	assert_int_equal(ctl_password_check("", NULL), QR_DENIED);
	assert_int_equal(ctl_password_check("", ""), QR_DENIED);
	assert_int_equal(ctl_password_check("", "$argon2id$v=19$"), QR_DENIED);
}

static void *knock(void *result)
{
	*(enum qr_error *)result = ctl_password_check("wrong", NULL);
	return NULL;
}

/* How many are turned away depends on timing; two at work and sixteen waiting never are. */
static void a_crowd_is_served_or_turned_away(void **state)
{
	enum qr_error results[CROWD];
	pthread_t threads[CROWD];
	unsigned served = 0;

	(void)state;
	for (size_t i = 0; i < CROWD; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, knock, &results[i]), 0);
	for (size_t i = 0; i < CROWD; i++) {
		assert_int_equal(pthread_join(threads[i], NULL), 0);
		assert_true(results[i] == QR_DENIED || results[i] == QR_BUSY);
		served += results[i] == QR_DENIED;
	}
	assert_in_range(served, 18, CROWD);
	assert_int_equal(ctl_password_check("password", vector), QR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_password_fits_its_own_hash_only),
		cmocka_unit_test(no_hash_admits_nobody),
		cmocka_unit_test(a_crowd_is_served_or_turned_away),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
