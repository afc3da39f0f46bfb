/*
 * Small files of the kernel. Owns nothing; a file that is not there is an answer, not an error.
 */
#include "control/cli/doctor/machine.h"

#include "dataplane/config/quantity.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The path below `root` that a variadic function was given. */
#define PATH(root, format, ret_path)                                                               \
	do {                                                                                       \
		va_list arguments;                                                                 \
                                                                                                   \
		va_start(arguments, format);                                                       \
		(ret_path) = path_of(root, format, arguments);                                     \
		va_end(arguments);                                                                 \
	} while (0)

__attribute__((format(printf, 2, 0))) static struct ctl_machine_text
path_of(const char *root, const char *format, va_list arguments)
{
	struct ctl_machine_text path;
	int used = snprintf(path.text, sizeof(path.text), "%.512s", root);

	(void)vsnprintf(path.text + used, sizeof(path.text) - (size_t)used, format, arguments);
	return path;
}

struct ctl_machine_text ctl_machine_path(const char *root, const char *format, ...)
{
	struct ctl_machine_text path;

	PATH(root, format, path);
	return path;
}

struct ctl_machine_text ctl_machine_read(const char *root, const char *format, ...)
{
	struct ctl_machine_text text = {""};
	struct ctl_machine_text path;
	size_t used = 0;
	ssize_t got;
	int fd;

	PATH(root, format, path);
	fd = open(path.text, O_RDONLY | O_CLOEXEC);
	while (fd >= 0 && (got = read(fd, text.text + used, sizeof(text.text) - 1 - used)) > 0)
		used += (size_t)got;
	if (fd >= 0)
		(void)close(fd);
	while (used > 0 && isspace((unsigned char)text.text[used - 1]))
		used--;
	text.text[used] = '\0';
	return text;
}

struct ctl_machine_text ctl_machine_link(const char *root, const char *format, ...)
{
	struct ctl_machine_text target = {""};
	struct ctl_machine_text path;
	const char *slash;

	PATH(root, format, path);
	if (readlink(path.text, target.text, sizeof(target.text) - 1) <= 0)
		return (struct ctl_machine_text){""};
	slash = strrchr(target.text, '/');
	if (slash != NULL)
		memmove(target.text, slash + 1, strlen(slash));
	return target;
}

bool ctl_machine_has(const char *root, const char *format, ...)
{
	struct ctl_machine_text path;

	PATH(root, format, path);
	return access(path.text, F_OK) == 0;
}

bool ctl_machine_file_has(const char *path, const char *text)
{
	FILE *file = fopen(path, "re");
	size_t size_bytes = 0;
	bool found = false;
	char *line = NULL;

	while (file != NULL && !found && getline(&line, &size_bytes, file) > 0)
		found = line[strspn(line, " \t")] != '#' && strstr(line, text) != NULL;
	if (file != NULL)
		(void)fclose(file);
	free(line);
	return found;
}

glob_t ctl_machine_list(const char *root, const char *format, ...)
{
	struct ctl_machine_text path;
	glob_t found = {0};

	PATH(root, format, path);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
	(void)glob(path.text, 0, NULL, &found);
	return found;
}

bool ctl_machine_has_match(const char *root, const char *format, ...)
{
	struct ctl_machine_text pattern;
	glob_t found;
	bool any;

	PATH(root, format, pattern);
	found = ctl_machine_list("", "%s", pattern.text);
	any = found.gl_pathc > 0;
	globfree(&found);
	return any;
}

/* ---- CPUs ---- */

cpu_set_t ctl_machine_cpus(const char *text)
{
	struct dp_config_range range;
	enum qr_error error;
	cpu_set_t cpus = {0};

	while ((error = dp_config_range_next(&text, CPU_SETSIZE - 1, &range)) == QR_OK) {
		for (uint32_t cpu = range.first; cpu <= range.last; cpu++)
			CPU_SET(cpu, &cpus);
	}
	if (error != QR_NOT_FOUND)
		CPU_ZERO(&cpus);
	return cpus;
}

cpu_set_t ctl_machine_cpus_without(const cpu_set_t *a, const cpu_set_t *b)
{
	cpu_set_t both;
	cpu_set_t without;

	CPU_AND(&both, a, b);
	CPU_XOR(&without, a, &both);
	return without;
}

struct ctl_cpus_text ctl_machine_cpus_text(const cpu_set_t *cpus)
{
	struct ctl_cpus_text text = {""};
	size_t used = 0;

	for (unsigned cpu = 0; cpu < CPU_SETSIZE; cpu++) {
		const char *comma = used > 0 ? "," : "";
		unsigned first = cpu;

		if (!CPU_ISSET(cpu, cpus))
			continue;
		if (used + sizeof(",1023-1023...") > sizeof(text.text)) {
			memcpy(text.text + used, "...", sizeof("..."));
			break;
		}
		while (CPU_ISSET(cpu + 1, cpus))
			cpu++;
		used += (size_t)(first == cpu
					 ? sprintf(text.text + used, "%s%u", comma, first)
					 : sprintf(text.text + used, "%s%u-%u", comma, first, cpu));
	}
	return text;
}
