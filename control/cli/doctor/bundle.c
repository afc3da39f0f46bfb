/*
 * Collects the parts of a bundle, all at once and each as a job, and writes the archive. This
 * process itself reads no file and asks no server, so nothing can make it miss its deadline.
 *
 * The table of parts is what keeps secrets and records out. It names only commands that print
 * neither: no data directory, key, credentials file, environment or command line is copied, and the
 * configuration is printed from its parsed values, without comments. Redaction is a second guard.
 *
 * A crash leaves no file, or an incomplete archive.
 */
#include "control/cli/doctor/bundle.h"

#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/cli/dev/home.h"
#include "control/cli/doctor/job.h"
#include "control/cli/doctor/machine.h"
#include "control/cli/doctor/redact.h"
#include "control/cli/doctor/tar.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/terminal.h"
#include "control/shared/base/units.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#define DEADLINE_NS 30000000000ull
#define WAITS 6 /* so many timeouts of a command fit into the deadline */
#define WORDS_MAX 24
#define DEV_OUTPUT_BYTES (4 << 20)
#define NOT_APPLICABLE 99 /* the exit status of a part that this bundle does not need */
#define SUMMARY "summary.txt"
#define JOURNAL "journalctl --no-pager --quiet --output=short-iso-precise "
#define JOURNAL_RIGHTS "no messages, or no right to read them; root has that right"

struct part {
	const char *file;
	/* Runs in the job. Prints the part, and returns an exit status. */
	int (*collect)(struct ctl_arguments *arguments, int count, char **words);
	const char *command;  /* the words for `collect`, with spaces between them */
	const char *if_empty; /* what it means if the part prints nothing; or NULL */
};

/* ---- in a job ---- */

/* An unhealthy cluster is an answer, and no failure to collect it. */
static int as_answer(enum ctl_exit result)
{
	return result == CTL_EXIT_UNHEALTHY ? CTL_EXIT_OK : (int)result;
}

static int run_own(struct ctl_arguments *arguments, int count, char **words)
{
	int name_count = 0;
	const struct ctl_command *command = ctl_command_find(count, words, &name_count);

	QR_ASSERT(command != NULL);
	return as_answer(ctl_command_run(command, count - name_count + 1, words + name_count - 1,
					 arguments->options));
}

/* With the operator's --dir and --profile. Only --network makes the nodes probe each other. */
static int run_doctor(struct ctl_arguments *arguments, int count, char **words)
{
	bool is_network = count > 1 && strcmp(words[1], "--network") == 0;

	if (is_network && !arguments->own->tests_network)
		return NOT_APPLICABLE;
	arguments->file = NULL;
	arguments->own->tests_network = is_network;
	return as_answer(ctl_doctor.run(arguments));
}

static int run_program(struct ctl_arguments *arguments, int count, char **words)
{
	(void)arguments;
	(void)count;
	(void)execvp(words[0], words);
	ctl_complain("cannot run %s: %s", words[0], strerrordesc_np(errno));
	return CTL_EXIT_FAILED;
}

static int print_page(struct ctl_arguments *arguments, int count, char **words)
{
	QR_ASSERT(count == 1);
	return (int)ctl_api_call(arguments->options, &(struct ctl_api_request){.is_text = true},
				 NULL, "%s", words[0]);
}

static int print_versions(struct ctl_arguments *arguments, int count, char **words)
{
	struct utsname kernel = {0};

	(void)arguments;
	(void)count;
	(void)words;
	(void)uname(&kernel);
	printf("quorate " QUORATE_VERSION "\n%s %s %s %s %s\n%s\n", kernel.sysname, kernel.nodename,
	       kernel.release, kernel.version, kernel.machine,
	       ctl_machine_read("", "/etc/os-release").text);
	return CTL_EXIT_OK;
}

/* Other commands no longer find a `quorate dev` that has ended, but its output says why it has. */
static int print_dev_output(struct ctl_arguments *arguments, int count, char **words)
{
	const char *config;
	FILE *stream;
	char *path;
	int letter;

	(void)count;
	(void)words;
	if (ctl_options_resolve(arguments->options) != CTL_EXIT_OK)
		return NOT_APPLICABLE;
	config = ctl_target_config_path(&arguments->options->target);
	path = ctl_dev_home_find_output(config != NULL ? config : dp_config_dev_path());
	if (path == NULL)
		return NOT_APPLICABLE;
	stream = fdopen(open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC), "r");
	if (stream == NULL)
		ctl_complain("%s cannot be read", path);
	free(path);
	if (stream == NULL)
		return CTL_EXIT_FAILED;
	/* The rest of a cut line could be a secret that redaction does not recognize. */
	if (fseek(stream, -DEV_OUTPUT_BYTES, SEEK_END) == 0)
		(void)!fscanf(stream, "%*[^\n]");
	while ((letter = getc(stream)) != EOF)
		(void)putchar(letter);
	return fclose(stream) == 0 ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static const struct part parts[] = {
	{"versions.txt", print_versions, "", NULL},
	{"config.ini", run_own, "config show", NULL},
	{"doctor.txt", run_doctor, "doctor", NULL},
	{"network.txt", run_doctor, "doctor --network", NULL},
	{"status.txt", run_own, "status", NULL},
	{"status.json", run_own, "status -o json", NULL},
	{"nodes.json", run_own, "node list -o json", NULL},
	{"logs.json", run_own, "log list -o json", NULL},
	{"operations.json", run_own, "operation list -o json", NULL},
	{"events.txt", run_own, "events", NULL},
	{"metrics.txt", print_page, "/metrics", NULL},
	/* Not all units named quorate*: the image's first boot can quote an invitation's code. */
	{"journal.txt", run_program,
	 JOURNAL "--lines=20000 -u quorated@* -u quorate-controld@* -u quorate-kafka@* "
		 "-u quorate-card* -u " CTL_SETUP_LUKS_UNIT " -u " CTL_SETUP_DISK_UNIT,
	 JOURNAL_RIGHTS},
	{"dev.txt", print_dev_output, "", NULL},
	{"kernel.txt", run_program, JOURNAL "--lines=2000 --priority=warning _TRANSPORT=kernel",
	 JOURNAL_RIGHTS},
	{"units.txt", run_program, "systemctl list-units --all --no-pager *quorate*", NULL},
	{"threads.txt", run_program,
	 "ps -L -C quorated,quorate-controld,quorate-kafka "
	 "-o pid,tid,psr,stat,pcpu,rss,etime,wchan:32,comm",
	 NULL},
	{"disks.txt", run_program, "lsblk --output NAME,TYPE,SIZE,RO,FSTYPE,MOUNTPOINT,MODEL",
	 NULL},
	{"space.txt", run_program, "df --local --human-readable --print-type", NULL},
	{"addresses.txt", run_program, "ip -statistics address", NULL},
};

#define PARTS (sizeof(parts) / sizeof(parts[0]))

static int collect(const struct part *part, struct ctl_arguments *arguments)
{
	char *command = ctl_heap_print("%s", part->command);
	char *words[WORDS_MAX + 1] = {NULL};
	char *rest = command;
	int count = 0;
	int status;

	while (rest != NULL) {
		QR_ASSERT(count < WORDS_MAX);
		words[count++] = strsep(&rest, " ");
	}
	status = part->collect(arguments, count, words);
	free(command);
	return status;
}

/* ---- the archive ---- */

struct bundle {
	char folder[sizeof("quorate-20270131T120000Z")];
	struct ctl_tar_file files[PARTS + 1];
	size_t count;
	char *gaps;	/* a line for each part that is missing or incomplete; or NULL */
	char *messages; /* what the parts have printed to standard error; or NULL */
};

/* Why a part is missing or incomplete, to free; NULL: it is whole. */
static char *find_gap(const struct part *part, const struct ctl_job *job, qr_ns deadline_ns)
{
	const char *cause = job->errors + (strncmp(job->errors, "quorate: ", 9) == 0 ? 9 : 0);

	if (job->status == CTL_JOB_LATE)
		return ctl_heap_print("not finished after %s", ctl_units_span(deadline_ns).text);
	if (strlen(job->output) >= CTL_JOB_OUTPUT_BYTES)
		return ctl_heap_print("cut after %s", ctl_units_bytes(CTL_JOB_OUTPUT_BYTES).text);
	if (job->status == 0 && job->output[0] != '\0')
		return NULL;
	if (cause[0] != '\0')
		return ctl_heap_print("%.*s", (int)strcspn(cause, "\n"), cause);
	if (job->status != 0)
		return ctl_heap_print("its command ended with status %d", job->status);
	return ctl_heap_print("%s", part->if_empty != NULL ? part->if_empty : "it is empty");
}

static void add_part(struct bundle *bundle, const struct part *part, const struct ctl_job *job,
		     qr_ns deadline_ns)
{
	char *gap = find_gap(part, job, deadline_ns);

	if (gap != NULL)
		ctl_heap_add(&bundle->gaps, "  %s: %s\n", part->file, gap);
	if (job->errors[0] != '\0')
		ctl_heap_add(&bundle->messages, "\nMessages of %s:\n%s", part->file, job->errors);
	if (job->output[0] != '\0') {
		bundle->files[bundle->count++] =
			(struct ctl_tar_file){part->file, ctl_redact(job->output)};
	}
	free(gap);
}

static void gather(struct bundle *bundle, struct ctl_arguments *arguments, qr_ns deadline_ns)
{
	qr_ns until_ns = ctl_clock_now() + deadline_ns;
	struct ctl_job jobs[PARTS];

	arguments->options->timeout = deadline_ns / WAITS;
	for (size_t i = 0; i < PARTS; i++) {
		if (ctl_job_fork(&jobs[i]))
			ctl_job_exit(collect(&parts[i], arguments));
	}
	for (size_t i = 0; i < PARTS; i++) {
		ctl_job_wait(&jobs[i], until_ns);
		if (jobs[i].status != NOT_APPLICABLE)
			add_part(bundle, &parts[i], &jobs[i], deadline_ns);
		ctl_job_fini(&jobs[i]);
	}
}

/* Also prints the gaps. */
static void add_summary(struct bundle *bundle)
{
	char *gaps = bundle->gaps != NULL
			     ? ctl_heap_print("Missing or incomplete:\n%s", bundle->gaps)
			     : ctl_heap_print("All parts were collected.\n");
	char *shown = ctl_redact(gaps);

	(void)fputs(shown, stderr);
	ctl_heap_add(&gaps, "%s", bundle->messages != NULL ? bundle->messages : "");
	bundle->files[bundle->count++] = (struct ctl_tar_file){SUMMARY, ctl_redact(gaps)};
	free(shown);
	free(gaps);
}

/* @param path  NULL: standard output. */
static enum ctl_exit write_archive(const struct bundle *bundle, const char *path)
{
	int fd = path != NULL ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
			      : dup(STDOUT_FILENO);

	if (fd >= 0 && ctl_tar_write(fd, bundle->folder, bundle->files, bundle->count))
		return CTL_EXIT_OK;
	ctl_complain("%s cannot be written: %s; name another file",
		     path != NULL ? path : "standard output", strerrordesc_np(errno));
	if (fd >= 0 && path != NULL)
		(void)unlink(path);
	return CTL_EXIT_FAILED;
}

/* The file may be on the disk that hangs. An empty bundle only tests the path. */
static enum ctl_exit save(const struct bundle *bundle, const char *path, qr_ns deadline_ns)
{
	struct ctl_job job;
	bool is_saved;

	if (ctl_job_fork(&job)) {
		enum ctl_exit result = write_archive(bundle, path);

		if (result == CTL_EXIT_OK && bundle->count == 0)
			(void)unlink(path);
		ctl_job_exit((int)result);
	}
	ctl_job_wait(&job, ctl_clock_now() + deadline_ns);
	(void)fputs(job.errors, stderr);
	is_saved = job.status == 0;
	if (is_saved && bundle->count != 0) {
		ctl_complain(
			"wrote %s: it has no secrets or records, but it names your hosts, logs "
			"and users",
			path);
	} else if (!is_saved && job.errors[0] == '\0') {
		ctl_complain("%s was not written in time: name a file on another disk, or '-' for "
			     "standard output",
			     path);
	}
	ctl_job_fini(&job);
	return is_saved ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

enum ctl_exit ctl_bundle_run(struct ctl_arguments *arguments)
{
	qr_ns deadline_ns = ctl_options_timeout(arguments->options, DEADLINE_NS);
	bool is_stream = strcmp(arguments->file, "-") == 0;
	struct bundle bundle = {0};
	time_t now = time(NULL);
	enum ctl_exit result;
	struct tm moment;

	QR_ASSERT(arguments->options->chosen_by == NULL);
	if (is_stream && ctl_terminal_is(stdout)) {
		ctl_complain("standard output is a terminal: redirect it, or name a file");
		return CTL_EXIT_USAGE;
	}
	(void)strftime(bundle.folder, sizeof(bundle.folder), "quorate-%Y%m%dT%H%M%SZ",
		       gmtime_r(&now, &moment));
	if (!is_stream && save(&bundle, arguments->file, deadline_ns) != CTL_EXIT_OK)
		return CTL_EXIT_FAILED;
	gather(&bundle, arguments, deadline_ns);
	add_summary(&bundle);
	result = is_stream ? write_archive(&bundle, NULL)
			   : save(&bundle, arguments->file, deadline_ns);
	for (size_t i = 0; i < bundle.count; i++)
		free(bundle.files[i].text);
	free(bundle.gaps);
	free(bundle.messages);
	return result;
}
