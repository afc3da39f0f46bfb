/*
 * Owns a development cluster's directory. Each start writes the configuration anew, and holds a
 * lock on it. That lock keeps a second start out, and tells other commands that the cluster runs.
 *
 * A crash leaves an unlocked configuration, which other commands ignore. The servers outlive it for
 * a moment. They share a lock on their output, for which the next start waits.
 */
#include "control/cli/dev/home.h"

#include "control/cli/dev/dev.h"
#include "control/cli/doctor/machine.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/folders.h"
#include "control/shared/base/heap.h"
#include "control/shared/token/secret.h"

#include "dataplane/config/tree.h"
#include "dataplane/keys/keys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define HEADING "# 'quorate dev' writes this file at each start.\n"
#define OUTPUT "output"
#define FIRST_PORT 7100u
#define NODE_PORTS 100u /* from one node to the next */
#define KAFKA_PORT 9092u
#define TEMPORARY_PORT 10000u /* and as many more; all are below the ports of clients */
#define PORT_TRIES 100u
#define PASSWORD_BYTES 15u
#define LOCK_PAUSE_NS 10000000ull
#define LOCK_QUIET_PAUSES 100u

/* ---- ports ---- */

static bool is_free(int type, uint32_t port)
{
	const struct sockaddr_in address = {.sin_family = AF_INET,
					    .sin_port = htons((uint16_t)port),
					    .sin_addr = {htonl(INADDR_LOOPBACK)}};
	int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
	bool is_bound;

	/* The connections of the last run may still be in TIME_WAIT. */
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){type == SOCK_STREAM}, sizeof(int));
	is_bound = bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
	(void)close(fd);
	return is_bound;
}

static uint32_t kafka_port(uint32_t first)
{
	return first == FIRST_PORT ? KAFKA_PORT : first + KAFKA_PORT % NODE_PORTS;
}

static bool are_free(uint32_t first)
{
	for (uint32_t port = first; port < first + CTL_DEV_NODES * NODE_PORTS; port += NODE_PORTS) {
		if (!is_free(SOCK_DGRAM, port) ||
		    !is_free(SOCK_STREAM, wire_daemon_port((uint16_t)port)))
			return false;
	}
	return is_free(SOCK_STREAM, kafka_port(first));
}

/** The port of node 1; 0: none is free. Temporary clusters that start together avoid each other. */
static uint32_t choose_port(const struct ctl_arguments *arguments)
{
	uint32_t port = arguments->own->is_temporary
				? TEMPORARY_PORT + arc4random_uniform(TEMPORARY_PORT)
				: FIRST_PORT;

	if (arguments->own->port != 0) {
		return are_free((uint32_t)arguments->own->port) ? (uint32_t)arguments->own->port
								: 0;
	}
	for (uint32_t n = 0; n < PORT_TRIES; n++, port += NODE_PORTS) {
		if (are_free(port))
			return port;
	}
	return 0;
}

/**
 * True if every interface is of a kind that engines give to a container with its own network. The
 * host's network has a card or a bridge. Rootless engines use a tap device.
 */
static bool has_private_network(void)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifaddrs *all = NULL;
	bool is_private = getifaddrs(&all) == 0;
	bool has_link = false;

	for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
		struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
		struct ifreq request = {.ifr_data = (char *)&info};

		if ((at->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
			continue;
		(void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", at->ifa_name);
		(void)ioctl(fd, SIOCETHTOOL, &request);
		is_private &= strcmp(info.driver, "veth") == 0 || strcmp(info.bus_info, "tap") == 0;
		has_link = true;
	}
	freeifaddrs(all);
	(void)close(fd);
	return is_private && has_link;
}

static bool is_exposed(const char *listen)
{
	return listen != NULL && (strcmp(listen, CTL_DEV_ANYWHERE) == 0 ||
				  (strcmp(listen, CTL_DEV_AUTO) == 0 && has_private_network()));
}

/* ---- files ---- */

/** The first line of a file of the directory, with its end, to free. NULL: there is none. */
static char *read_line(const char *directory, const char *name)
{
	char *path = ctl_heap_print("%s/%s", directory, name);
	FILE *stream = fopen(path, "re");
	char line[sizeof(HEADING)];
	bool has_line = stream != NULL && fgets(line, sizeof(line), stream) != NULL;

	if (stream != NULL)
		(void)fclose(stream);
	free(path);
	return has_line ? ctl_heap_print("%s", line) : NULL;
}

static bool is_home(const char *directory)
{
	char *heading = read_line(directory, "quorate.ini");
	bool is_ours = heading != NULL && strcmp(heading, HEADING) == 0;

	free(heading);
	return is_ours;
}

char *ctl_dev_home_find_output(const char *config_path)
{
	char *directory = config_path != NULL ? realpath(config_path, NULL) : NULL;
	char *output = NULL;

	if (directory != NULL) {
		*strrchr(directory, '/') = '\0';
		output = is_home(directory) ? ctl_heap_print("%s/" OUTPUT, directory) : NULL;
	}
	free(directory);
	return output;
}

static bool make_directory(struct ctl_dev_home *home, const struct ctl_arguments *arguments)
{
	const char *scratch = dp_choice_variable("TMPDIR");
	const char *usual = dp_config_dev_path();
	char *path;
	int error;

	if (arguments->own->is_temporary) {
		path = ctl_heap_print("%s/quorate-dev-XXXXXX", scratch ? scratch : "/var/tmp");
		home->is_temporary = mkdtemp(path) != NULL;
		error = home->is_temporary ? 0 : errno;
	} else if (arguments->own->data != NULL || usual != NULL) {
		path = arguments->own->data != NULL ? ctl_heap_print("%s/.", arguments->own->data)
						    : ctl_heap_print("%s", usual);
		error = ctl_folders_make(path);
		*strrchr(path, '/') = '\0';
	} else {
		ctl_complain("HOME is not set: use --data DIRECTORY or --temporary");
		return false;
	}
	home->directory = realpath(path, NULL);
	if (home->directory == NULL) {
		ctl_complain("user %u cannot create %s: %s; allow that, or choose another place "
			     "with --data",
			     geteuid(), path, strerrordesc_np(error != 0 ? error : errno));
	}
	free(path);
	return home->directory != NULL;
}

static bool fits_config(const char *directory)
{
	if (strpbrk(directory, "$\"\n") == NULL && strstr(directory, " ;") == NULL &&
	    strstr(directory, " #") == NULL)
		return true;
	ctl_complain("a configuration cannot name a directory with '$', '\"', ' ;', ' #' or a line "
		     "break: choose another place with --data");
	return false;
}

/* A start that failed early may have left an empty configuration. */
static bool is_unused(const struct ctl_dev_home *home)
{
	struct stat status;
	bool has_config = stat(home->config_path, &status) == 0 && status.st_size == 0;
	struct dirent **entries = NULL;
	int count = scandir(home->directory, &entries, NULL, NULL);

	for (int e = 0; e < count; e++)
		free(entries[e]);
	free(entries);
	return count == 2 + has_config;
}

/* The directory must be empty or ours, because --fresh deletes its files. */
static bool lock(struct ctl_dev_home *home)
{
	if (!is_home(home->directory) && !is_unused(home)) {
		ctl_complain("%s has other files: give --data an empty directory", home->directory);
		return false;
	}
	home->config_fd = open(home->config_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (home->config_fd < 0) {
		ctl_complain("%s cannot be written: %s", home->config_path, strerrordesc_np(errno));
		return false;
	}
	if (fcntl(home->config_fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0)
		return true;
	ctl_complain("'quorate dev' already runs in %s: use that cluster, or add --temporary",
		     home->directory);
	return false;
}

static bool open_output(struct ctl_dev_home *home)
{
	home->output_path = ctl_heap_print("%s/" OUTPUT, home->directory);
	home->output_fd = open(home->output_path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (home->output_fd < 0) {
		ctl_complain("%s cannot be written: %s", home->output_path, strerrordesc_np(errno));
		return false;
	}
	for (uint32_t pauses = 0;
	     flock(home->output_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK; pauses++) {
		if (pauses == LOCK_QUIET_PAUSES)
			ctl_complain("waiting until the servers of the last run have stopped");
		if (ctl_interrupt_wait_until(ctl_clock_now() + LOCK_PAUSE_NS))
			return false;
	}
	(void)!ftruncate(home->output_fd, 0);
	return true;
}

static bool forget(const struct ctl_dev_home *home)
{
	static const char *const names[] = {"1", "2", "3", "cluster.key", "password"};
	bool is_gone = true;

	for (size_t i = 0; is_gone && i < sizeof(names) / sizeof(names[0]); i++) {
		char *path = ctl_heap_print("%s/%s", home->directory, names[i]);

		is_gone = dp_config_remove_tree(path);
		if (!is_gone)
			ctl_complain("%s cannot be deleted: %s", path, strerrordesc_np(errno));
		free(path);
	}
	return is_gone;
}

/** An existing cluster stays secured, or stays open. Returns false after printing the reason. */
static bool keeps_security(const struct ctl_dev_home *home, bool is_open)
{
	bool was_open = !ctl_machine_has("", "%s/cluster.key", home->secrets) &&
			!ctl_machine_has("", "%s/password", home->secrets);
	bool has_data =
		ctl_machine_has("", "%s/%u", home->directory, home->node != 0 ? home->node : 1u);

	if (is_open == was_open || (was_open && !has_data))
		return true;
	ctl_complain("the cluster in %s is %s --open, or delete the cluster with --fresh",
		     home->directory, was_open ? "open: add" : "secured: leave out");
	return false;
}

static bool has_direct_io(const struct ctl_dev_home *home)
{
	int fd = open(home->config_path, O_RDONLY | O_DIRECT | O_CLOEXEC);

	return fd >= 0 && close(fd) == 0;
}

/* Each node has the usual ports on its own host. The published ports count up from node 1's. */
static void add_named_node(char **text, const struct ctl_arguments *arguments, uint32_t node)
{
	const char *outside = arguments->own->advertise != NULL ? arguments->own->advertise
								: CTL_DEV_LOOPBACK ":9092";
	const char *colon = strrchr(outside, ':');

	ctl_heap_add(text, "host = %s%u:%u\nkafka = %s%u:%u\n", arguments->own->hosts, node,
		     FIRST_PORT, arguments->own->hosts, node, KAFKA_PORT);
	ctl_heap_add(text, "advertise = " CTL_DEV_LOOPBACK ":%u\nadvertise_kafka = %.*s:%lu\n",
		     FIRST_PORT + (node - 1) * NODE_PORTS, (int)(colon - outside), outside,
		     strtoul(colon + 1, NULL, 10) + node - 1);
}

/* All three nodes share one thread, which sleeps while they are idle. */
static bool write_config(const struct ctl_dev_home *home, const struct ctl_arguments *arguments,
			 const char *cluster, uint32_t port)
{
	char *text = ctl_heap_print(HEADING "[cluster]\nname = %s\n\n"
					    "[dataplane]\nidle = thrifty\nlcores = 1\n%s\n"
					    "[storage]\ndirect_io = %s\n\n"
					    "[control]\nnodes = 1,2,3\n\n"
					    "[log events]\n",
				    cluster, home->node != 0 ? "link = host\n" : "",
				    has_direct_io(home) ? "on" : "off");
	bool is_written;

	ctl_heap_add(&text, "\n[security]\n%s", arguments->own->is_open ? "mode = off\n" : "");
	if (!arguments->own->is_open && home->node != 0)
		ctl_heap_add(&text, "key = \"%s/cluster.key\"\n", home->secrets);
	for (uint32_t node = 1; node <= CTL_DEV_NODES; node++) {
		ctl_heap_add(&text, "\n[node %u]\ndata = \"%s/%u\"\n", node, home->directory, node);
		if (home->node != 0) {
			add_named_node(&text, arguments, node);
			continue;
		}
		ctl_heap_add(&text, "host = 127.0.0.1:%u\n", port + (node - 1) * NODE_PORTS);
		if (node == 1)
			ctl_heap_add(&text, "kafka = 127.0.0.1:%u\n", kafka_port(port));
		if (node == 1 && arguments->own->advertise != NULL)
			ctl_heap_add(&text, "advertise_kafka = %s\n", arguments->own->advertise);
	}
	is_written = dprintf(home->config_fd, "%s", text) > 0 &&
		     ftruncate(home->config_fd, (off_t)strlen(text)) == 0;
	free(text);
	return is_written;
}

/* Nodes that start together share the file, so the first one to lock it draws the password. */
static bool keep_password(struct ctl_dev_home *home)
{
	char *path = ctl_heap_print("%s/password", home->secrets);
	int lock_fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	bool is_kept = true;

	(void)flock(lock_fd, LOCK_EX);
	home->password = read_line(home->secrets, "password");
	if (home->password == NULL) {
		int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

		home->password = ctl_secret_draw(PASSWORD_BYTES);
		is_kept = dprintf(fd, "%s\n", home->password) > 0 && fsync(fd) == 0;
		(void)close(fd);
	}
	(void)close(lock_fd);
	home->password[strcspn(home->password, "\r\n")] = '\0';
	free(path);
	return is_kept;
}

/* quorated creates no key for nodes on several hosts. Returns false after printing the reason. */
static bool keep_key(const struct ctl_dev_home *home)
{
	char *path = ctl_heap_print("%s/cluster.key", home->secrets);
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_create(path, &ring, &problem);

	seal_wipe(&ring, sizeof(ring));
	free(path);
	if (error == QR_OK || error == QR_STALE)
		return true;
	ctl_complain("%s", problem.text);
	return false;
}

/* A cluster's sockets are in a directory of its name, so each temporary one needs its own. */
static const char *temporary_name(const struct ctl_dev_home *home)
{
	return strrchr(home->directory, '/') + strlen("/quorate-");
}

bool ctl_dev_home_open(struct ctl_dev_home *home, const struct ctl_arguments *arguments)
{
	const char *cluster = arguments->options->target.cluster;
	uint32_t port;

	*home = (struct ctl_dev_home){.config_fd = -1, .output_fd = -1, .node = arguments->node};
	home->is_exposed = is_exposed(arguments->own->listen);
	if (home->node != 0 && !home->is_exposed) {
		ctl_complain("--node needs a container with its own network, or "
			     "--listen " CTL_DEV_ANYWHERE);
		return false;
	}
	if (!make_directory(home, arguments))
		return false;
	home->secrets = arguments->own->secrets != NULL ? arguments->own->secrets : home->directory;
	if (!fits_config(home->directory) || !fits_config(home->secrets))
		return false;
	home->config_path = ctl_heap_print("%s/quorate.ini", home->directory);
	if (!lock(home) || !open_output(home))
		return false;
	port = choose_port(arguments);
	if (port == 0) {
		ctl_complain("the ports are in use: choose others with --port");
		return false;
	}
	if ((arguments->own->is_fresh && !forget(home)) ||
	    !keeps_security(home, arguments->own->is_open))
		return false;
	if (home->node != 0 && !arguments->own->is_open && !keep_key(home))
		return false;
	if (cluster == NULL)
		cluster = home->is_temporary ? temporary_name(home) : "dev";
	if (write_config(home, arguments, cluster, port) &&
	    (arguments->own->is_open || keep_password(home)))
		return true;
	ctl_complain("%s cannot be written: %s", home->directory, strerrordesc_np(errno));
	return false;
}

void ctl_dev_home_close(struct ctl_dev_home *home, const char *run_dir)
{
	const char *slash = run_dir != NULL ? strrchr(run_dir, '/') : NULL;

	if (home->is_temporary && home->directory != NULL) {
		(void)dp_config_remove_tree(home->directory);
		if (slash != NULL && strcmp(slash + 1, temporary_name(home)) == 0)
			(void)dp_config_remove_tree(run_dir);
	}
	if (home->config_fd >= 0)
		(void)close(home->config_fd);
	if (home->output_fd >= 0)
		(void)close(home->output_fd);
	ctl_secret_free(home->password);
	free(home->output_path);
	free(home->config_path);
	free(home->directory);
}
