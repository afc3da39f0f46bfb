/*
 * Texts of the registry: JSON that is written directly, which is several times as fast as building
 * and dumping a value, and the sentences of refusals.
 */
#ifndef CTL_SERVICES_REGISTRY_TEXT_H
#define CTL_SERVICES_REGISTRY_TEXT_H

#include "control/shared/registry/instance.h"

/** `used` also counts what did not fit, so a writer checks `used > room` once, at the end. */
struct ctl_registry_writer {
	char *bytes;
	size_t room;
	size_t used;
};

void ctl_registry_write(struct ctl_registry_writer *writer, const char *bytes, size_t size_bytes);
void ctl_registry_write_raw(struct ctl_registry_writer *writer, const char *text);
/** `before` as it is, and then UTF-8 as a string of JSON, escaped as ctl_json_text does it. */
void ctl_registry_write_string(struct ctl_registry_writer *writer, const char *before,
			       const char *text);
void ctl_registry_write_number(struct ctl_registry_writer *writer, const char *before,
			       uint64_t number);

/** Whether it is UTF-8 without C0, DEL and C1. */
bool ctl_registry_is_clean(const char *text);
/** Copy as many whole characters as fit. Controls and bytes that are no UTF-8 become '?'. */
void ctl_registry_cut(char *to, size_t size_bytes, const char *from);

struct ctl_registry_quote {
	char text[160];
};

/** A client's text for a message; a long one ends in "...". */
struct ctl_registry_quote ctl_registry_quote(const char *text);
/** @return false. */
bool ctl_registry_refuse(struct ctl_registry_refusal *refusal, const char *problem,
			 const char *format, ...) __attribute__((format(printf, 3, 4)));

/**
 * Whether an object has only members that `known` names; that list ends with NULL.
 * @param what  the object, for the refusal: "a registration".
 */
bool ctl_registry_has_only(const json_t *object, const char *const *known, const char *what,
			   struct ctl_registry_refusal *ret_refusal);
/** A member of an object; NULL if it is absent or null. */
const json_t *ctl_registry_member(const json_t *object, const char *name);

#endif
