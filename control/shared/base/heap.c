/*
 * The heap of a command. Owns nothing; the only place that decides what running out means.
 */
#include "control/shared/base/heap.h"
#include "consensus/base/arena.h"
#include "control/shared/base/complain.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static _Noreturn void give_up(void)
{
	ctl_complain("out of memory: free some, or raise the limit (ulimit -v)");
	_exit(CTL_EXIT_FAILED);
}

void *ctl_heap_take(size_t count, size_t size_bytes)
{
	void *memory = calloc(count == 0 ? 1 : count, size_bytes);

	if (memory == NULL)
		give_up();
	return memory;
}

void *ctl_heap_resize(void *memory, size_t count, size_t size_bytes)
{
	void *resized = reallocarray(memory, count == 0 ? 1 : count, size_bytes);

	if (resized == NULL)
		give_up();
	return resized;
}

void *ctl_heap_arena(struct qr_arena *arena)
{
	uint8_t *memory =
		ctl_heap_take(arena->used_bytes + 64, 1); /* calloc touches no new pages */

	qr_arena_init(arena, memory + -(uintptr_t)memory % 64, arena->used_bytes);
	arena->fresh = true;
	return memory;
}

char *ctl_heap_vprint(const char *format, va_list arguments)
{
	char *text;

	if (vasprintf(&text, format, arguments) < 0)
		give_up();
	return text;
}

char *ctl_heap_print(const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	return text;
}

void ctl_heap_add(char **text, const char *format, ...)
{
	va_list arguments;
	char *before = *text;
	char *more;

	va_start(arguments, format);
	more = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	*text = ctl_heap_print("%s%s", before != NULL ? before : "", more);
	free(more);
	free(before);
}

void ctl_heap_set(char **text, const char *format, ...)
{
	va_list arguments;
	char *old = *text;

	va_start(arguments, format);
	*text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	free(old);
}
