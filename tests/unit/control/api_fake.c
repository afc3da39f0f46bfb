/* The API over a fake cluster, for api_contract.py: serves until its standard input ends. */
#include "control/daemon/api/routes.h"
#include "control/daemon/gate/life.h"

#include "tests/unit/control/fake_daemon.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
	static struct fake_daemon fake;
	struct ctl_http_options options = {
		.ip = qr_ip_of_v4(INADDR_LOOPBACK),
		.tables = ctl_api_tables,
		.guard = &ctl_gate_guard,
		.context = &fake.daemon,
	};

	if (argc != 2)
		return EXIT_FAILURE;
	options.port = (uint16_t)strtoul(argv[1], NULL, 10);
	fake_daemon_start(&fake);
	if (ctl_http_start(&options, &fake.daemon.server) != QR_OK)
		return EXIT_FAILURE;
	(void)puts("ready");
	(void)fflush(stdout);
	while (getchar() != EOF)
		;
	ctl_http_stop(fake.daemon.server);
	fake_daemon_stop(&fake);
	return EXIT_SUCCESS;
}
