/*
 * Which daemon is shown what. Nothing is sent: the addresses are those of RFC 5737.
 */
#include "control/cli/api/api_internal.h"

#include "dataplane/client/daemons/daemons.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#define STRANGER 65533
#define FAR "192.0.2.1:7180"
#define LOGIN "quorate/credentials/c"

/* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread */

static char folder[] = "/tmp/quorate-proof-XXXXXX";
static struct dp_reason withheld;

static char here[32]; /* the daemon of this machine, */
static int daemon_fd; /* which only listens */
static struct sockaddr_in address = {.sin_family = AF_INET};

static void listen_as(uid_t uid)
{
	socklen_t size_bytes = sizeof(address);

	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	(void)setfsuid(uid);
	daemon_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	(void)setfsuid(geteuid());
	assert_int_equal(bind(daemon_fd, (struct sockaddr *)&address, size_bytes), 0);
	assert_int_equal(listen(daemon_fd, 1), 0);
	assert_int_equal(getsockname(daemon_fd, (struct sockaddr *)&address, &size_bytes), 0);
	(void)snprintf(here, sizeof(here), "http://127.0.0.1:%u", ntohs(address.sin_port));
}

/** @param text  with %s for the address of the daemon here. */
static void put(const char *path, const char *text)
{
	const char *mark = strstr(text, "%s");
	FILE *file = fopen(path, "we");

	assert_non_null(file);
	if (mark != NULL) {
		assert_true(fprintf(file, "%.*s%s", (int)(mark - text), text,
				    here + strlen("http://")) > 0);
		text = mark + 2;
	}
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static int set_up(void **state)
{
	(void)state;
	(void)umask(077);
	if (mkdtemp(folder) == NULL || chdir(folder) != 0 || mkdir("quorate", 0700) != 0 ||
	    mkdir("quorate/credentials", 0700) != 0 || unsetenv("QUORATE_CONFIG") != 0 ||
	    unsetenv("QUORATE_CONTEXT") != 0 || unsetenv("QUORATE_CREDENTIALS") != 0)
		return -1;
	listen_as(geteuid());
	put("quorate.ini", "[cluster]\nname = c\n[control]\nnodes = 1\n[node 1]\ndata = /x\n"
			   "control = %s\n[node 2]\ndata = /y\ncontrol = " FAR "\n");
	put("cluster.key", "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n");
	return setenv("XDG_CONFIG_HOME", folder, 1);
}

static int tear_down(void **state)
{
	(void)state;
	return unlink("quorate.ini") | unlink("cluster.key") | rmdir("quorate/credentials") |
	       rmdir("quorate") | rmdir(folder);
}

static int forget(void **state)
{
	(void)state;
	(void)unlink(LOGIN);
	return unsetenv("QUORATE_CREDENTIALS");
}

/* @param token  how it begins; NULL: nothing is shown; "": the command ends. */
static void expect(const char *api, const char *token)
{
	struct ctl_options options = {.api = api};
	struct dp_attempt attempt = {0};
	const char *shown;

	if (ctl_api_open(&options) != CTL_EXIT_OK) {
		assert_true(token != NULL && token[0] == '\0');
		ctl_options_fini(&options);
		return;
	}
	attempt.daemon = &options.daemons->daemons->all[0];
	assert_int_equal(dp_daemons_place(options.daemons->daemons, &attempt), QR_OK);
	assert_int_equal(dp_daemons_prove(options.daemons->daemons, &attempt), QR_OK);
	shown = attempt.bearer.data;
	assert_int_equal(shown != NULL, token != NULL);
	assert_true(shown == NULL || (token[0] != '\0' && strstr(shown, token) == shown));
	withheld = options.daemons->cli.withheld;
	dp_bytes_fini(&attempt.bearer);
	dp_credentials_fini(&attempt.credentials);
	ctl_options_fini(&options);
}

static void the_key_is_for_the_daemons_of_its_configuration(void **state)
{
	(void)state;
	expect(here, "qk.");
	expect("https://" FAR, "qk.");
	expect("http://127.0.0.1:7181", NULL);
	expect("https://192.0.2.2:7180", NULL);
}

static void the_key_is_not_shown_at_the_port_of_a_daemon_that_is_down(void **state)
{
	(void)state;
	assert_int_equal(close(daemon_fd), 0);
	expect(here, NULL);
	if (geteuid() == 0) { /* only root can be another user */
		listen_as(STRANGER);
		expect(here, NULL);
		assert_non_null(strstr(withheld.text, "another user"));
		assert_int_equal(close(daemon_fd), 0);
	}
	listen_as(geteuid());
	expect(here, "qk.");
}

static void nothing_goes_to_another_machine_in_the_open(void **state)
{
	(void)state;
	expect("http://" FAR, NULL);
	assert_non_null(strstr(withheld.text, "unencrypted"));
	put(LOGIN, "api = http://" FAR "\ntoken = t\n");
	expect("http://" FAR, NULL);
	assert_non_null(strstr(withheld.text, "unencrypted"));
	put(LOGIN, "api = http://" FAR "\ntoken = t\ninsecure = yes\n");
	expect("http://" FAR, "t");
}

static void a_login_goes_before_the_key_at_its_own_daemons(void **state)
{
	(void)state;
	put(LOGIN, "api = https://192.0.2.2:7180,http://%s\ntoken = t\n");
	expect(here, "t");
	expect("http://127.0.0.1:7181", NULL);
	expect("https://" FAR, "qk.");
}

static void a_file_that_was_named_is_for_its_daemons_or_for_none(void **state)
{
	(void)state;
	assert_int_equal(setenv("QUORATE_CREDENTIALS", LOGIN, 1), 0);
	put(LOGIN, "api = http://127.0.0.1:7181\ntoken = named\n");
	expect("http://127.0.0.1:7181", "named");
	expect(here, "");
	put(LOGIN, "token = t\n");
	expect(here, "t");
}

static void a_file_without_a_ca_does_not_take_tls_away(void **state)
{
	struct ctl_options options = {.api = FAR, .ca = "ca.pem"};

	(void)state;
	put(LOGIN, "api = " FAR "\ntoken = t\n");
	assert_int_equal(ctl_api_open(&options), CTL_EXIT_OK);
	assert_non_null(options.daemons->daemons->identity.credentials_file);
	assert_string_equal(options.daemons->daemons->all[0].address, "https://" FAR);
	ctl_options_fini(&options);
}

static void a_file_with_only_invalid_addresses_is_for_no_daemon(void **state)
{
	(void)state;
	assert_int_equal(setenv("QUORATE_CREDENTIALS", LOGIN, 1), 0);
	put(LOGIN, "api = http://2001:db8::1:7180\ntoken = t\n");
	expect(here, "");
}

/* NOLINTEND(concurrency-mt-unsafe) */

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(the_key_is_for_the_daemons_of_its_configuration, forget),
		cmocka_unit_test_teardown(the_key_is_not_shown_at_the_port_of_a_daemon_that_is_down,
					  forget),
		cmocka_unit_test_teardown(a_file_without_a_ca_does_not_take_tls_away, forget),
		cmocka_unit_test_teardown(a_file_with_only_invalid_addresses_is_for_no_daemon,
					  forget),
		cmocka_unit_test_teardown(nothing_goes_to_another_machine_in_the_open, forget),
		cmocka_unit_test_teardown(a_login_goes_before_the_key_at_its_own_daemons, forget),
		cmocka_unit_test_teardown(a_file_that_was_named_is_for_its_daemons_or_for_none,
					  forget),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
