/* The three nodes of a benchmark, in this process and with a new key. */
#include "dataplane/keys/keys.h"
#include "tests/bench/packets/packets.h"

#include <err.h>

struct dp_process *nodes_create(const char *path)
{
	static struct dp_config config;
	struct dp_process_options options = {.config = &config, .quiet = true};
	struct dp_config_problem wrong;
	struct dp_keys_problem no_key;
	struct dp_process *process;
	struct dp_problem problem;
	struct seal_keyring ring;

	dp_config_defaults(&config);
	if (dp_config_load(&config, path, &wrong) != QR_OK ||
	    dp_config_finish(&config, &wrong) != QR_OK)
		errx(1, "%s", wrong.text);
	if (dp_keys_create(config.security_key, &ring, &no_key) != QR_OK)
		errx(1, "%s", no_key.text);
	options.nodes = dp_config_founders(&config);
	if (dp_process_create(&options, &process, &problem) != QR_OK)
		errx(1, "%s", problem.text);
	for (uint32_t l = 0; l < process->environment.lcore_count; l++)
		process->environment.isolated[l] = true; /* As with isolcpus, no lcore yields. */
	return process;
}
