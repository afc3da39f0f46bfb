/*
 * Taking an answer apart, line by line and in place. Whatever it says is bounded here: a line that
 * makes no sense is passed over, since figures that are missing are seen and a crash helps nobody.
 */
#include "control/daemon/metrics/figures.h"
#include "control/shared/base/heap.h"
#include "dataplane/lines/lines.h"

#include <stdlib.h>
#include <string.h>

const struct ctl_figure *ctl_figure_find(const struct ctl_figure_list *list, const char *name)
{
	for (uint32_t i = 0; i < list->count; i++) {
		if (strcmp(list->figures[i].name, name) == 0)
			return &list->figures[i];
	}
	return NULL;
}

const char *ctl_times_name(enum ctl_times_kind kind)
{
	static const char *const names[CTL_TIMES_COUNT] = {
		[CTL_TIMES_RX] = "rx",
		[CTL_TIMES_BATCH] = "batch",
		[CTL_TIMES_DISK] = "disk",
		[CTL_TIMES_QUORUM] = "quorum",
		[CTL_TIMES_ACK] = "ack",
		[CTL_TIMES_DEVICE_WRITE] = "device_write",
		[CTL_TIMES_DEVICE_READ] = "device_read",
	};

	return names[kind];
}

/* ---- words of a line ---- */

/** @return false: the line is over, or goes on with something else. */
static bool next_number(char **line, uint64_t *ret_value)
{
	return dp_lines_number(dp_lines_word(line), UINT64_MAX, ret_value);
}

static void take_list(struct ctl_figure_list *list, char **line)
{
	const char *name;

	list->count = 0;
	while (list->count < CTL_FIGURES_VALUES_MAX && *(name = dp_lines_word(line)) != '\0') {
		struct ctl_figure *figure = &list->figures[list->count];

		if (!next_number(line, &figure->value))
			return;
		if (strlen(name) >= sizeof(figure->name))
			continue;
		memcpy(figure->name, name, strlen(name) + 1);
		list->count++;
	}
}

/* ---- lines ---- */

static struct ctl_core_figures *next_core(struct ctl_figures *figures, char **line)
{
	uint64_t number;

	if (!next_number(line, &number) || number >= CTL_FIGURES_CORES_MAX)
		return NULL;
	if (figures->cores[number] == NULL)
		figures->cores[number] = ctl_heap_take(1, sizeof(*figures->cores[number]));
	return figures->cores[number];
}

/* BOUND:COUNT ... */
static void take_steps(struct ctl_times *times, char **line)
{
	uint32_t steps_max = sizeof(times->steps) / sizeof(times->steps[0]);
	const char *word;

	times->step_count = 0;
	while (times->step_count < steps_max && *(word = dp_lines_word(line)) != '\0') {
		char *colon;
		uint64_t bound_ns = strtoull(word, &colon, 10);

		if (*colon != ':')
			return;
		times->steps[times->step_count].bound_ns = bound_ns;
		times->steps[times->step_count++].count = strtoull(colon + 1, NULL, 10);
	}
}

static void take_times(struct ctl_figures *figures, char **line)
{
	struct ctl_core_figures *core = next_core(figures, line);
	const char *name = dp_lines_word(line);
	uint64_t sum_ns;

	if (core == NULL || !next_number(line, &sum_ns))
		return;
	for (unsigned kind = 0; kind < CTL_TIMES_COUNT; kind++) {
		if (strcmp(name, ctl_times_name(kind)) != 0)
			continue;
		core->times[kind].sum_s = (double)sum_ns / 1e9;
		take_steps(&core->times[kind], line);
	}
}

static uint64_t value_of(const struct ctl_figure_list *list, const char *name)
{
	const struct ctl_figure *figure = ctl_figure_find(list, name);

	return figure == NULL ? 0 : figure->value;
}

static void take_group(struct ctl_figures *figures, char **line)
{
	struct ctl_figure_list list;
	uint64_t group;

	if (!next_number(line, &group) || group > UINT32_MAX)
		return;
	take_list(&list, line);
	figures->groups = ctl_heap_resize(figures->groups, figures->group_count + 1,
					  sizeof(*figures->groups));
	figures->groups[figures->group_count++] = (struct ctl_group_figures){
		.group = (qr_group)group,
		.window_bytes = value_of(&list, "window"),
		.used_bytes = value_of(&list, "used"),
		.ready_segments = value_of(&list, "ready"),
	};
}

static void take_line(struct ctl_figures *figures, char *line, uint64_t *next)
{
	const char *kind = dp_lines_word(&line);
	struct ctl_core_figures *core;

	if (strcmp(kind, "core") == 0) {
		core = next_core(figures, &line);
		if (core != NULL)
			take_list(&core->counters, &line);
	} else if (strcmp(kind, "drops") == 0) {
		core = next_core(figures, &line);
		if (core != NULL)
			take_list(&core->drops, &line);
	} else if (strcmp(kind, "times") == 0) {
		take_times(figures, &line);
	} else if (strcmp(kind, "group") == 0) {
		take_group(figures, &line);
	} else if (strcmp(kind, "next") == 0 && !next_number(&line, next)) {
		*next = 0;
	}
}

static int by_group(const void *left, const void *right)
{
	const struct ctl_group_figures *a = left;
	const struct ctl_group_figures *b = right;

	return (a->group > b->group) - (a->group < b->group);
}

enum qr_error ctl_figures_take(struct ctl_figures *figures, char *answer, uint64_t *ret_next)
{
	char *text = dp_lines_line(&answer);

	if (text == NULL || strcmp(text, "ok") != 0)
		return QR_NOT_FOUND;
	*ret_next = 0;
	while ((text = dp_lines_line(&answer)) != NULL)
		take_line(figures, text, ret_next);
	if (*ret_next == 0 && figures->group_count != 0)
		qsort(figures->groups, figures->group_count, sizeof(*figures->groups), by_group);
	return QR_OK;
}

void ctl_figures_destroy(struct ctl_figures *figures)
{
	if (figures == NULL)
		return;
	for (unsigned c = 0; c < CTL_FIGURES_CORES_MAX; c++)
		free(figures->cores[c]);
	free(figures->groups);
	free(figures);
}
