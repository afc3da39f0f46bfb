/*
 * Memory for a short-lived command: what cannot be had ends it with a message. Free with free().
 */
#ifndef CTL_BASE_HEAP_H
#define CTL_BASE_HEAP_H

#include <stdarg.h>
#include <stddef.h>

struct qr_arena;

/** Zeroed memory for `count` objects; never NULL. */
void *ctl_heap_take(size_t count, size_t size_bytes);
/** `memory` (or NULL) made large enough for `count` objects; what is new is not zeroed. */
void *ctl_heap_resize(void *memory, size_t count, size_t size_bytes);
/** Give an arena the memory that it has measured. Returns that memory. */
void *ctl_heap_arena(struct qr_arena *arena);
char *ctl_heap_vprint(const char *format, va_list arguments) __attribute__((format(printf, 1, 0)));
char *ctl_heap_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Put more behind a text of the heap; NULL is an empty one. */
void ctl_heap_add(char **text, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Replace a text of the heap, or NULL. The arguments may include the old text. */
void ctl_heap_set(char **text, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
