/*
 * JSON as text that does no harm on a terminal either: besides what the format asks for, DEL, the
 * C1 controls and signs that turn the direction of writing are written as \uXXXX. Its meaning is
 * the same.
 */
#ifndef CTL_BASE_JSON_H
#define CTL_BASE_JSON_H

#include "consensus/base/log_settings.h"

#include <jansson.h>
#include <stdio.h>

/** @param flags  of json_dumps. @return to free; NULL: `value` is NULL, or no JSON. */
char *ctl_json_text(const json_t *value, size_t flags);
/** The same, written to a stream. False: it could not be. */
bool ctl_json_print(const json_t *value, FILE *stream, size_t flags);
/** A string; bytes that are not UTF-8 are shown in it, as ctl_plain_line does. NULL: null. */
json_t *ctl_json_string(const char *text);
/** Whether a text from outside may go into JSON: it is UTF-8 without control characters. */
bool ctl_json_is_clean(const char *text);
/** A count. */
json_t *ctl_json_whole(uint64_t value);
/** Null if it is not known. */
json_t *ctl_json_known(bool is_known, uint64_t value);
json_t *ctl_json_flag(bool value);
json_t *ctl_json_same(json_t *value);
/** The number of a node; null for 0. */
json_t *ctl_json_node(qr_node node);
/** The numbers of nodes, in order. */
json_t *ctl_json_nodes(qr_nodes nodes);
/** The opposite: a list that names each once, and one at least. False: it is none. */
bool ctl_json_read_nodes(const json_t *array, qr_nodes *ret_nodes);
/** Add to an object or an array, which takes the value over. */
void ctl_json_set(json_t *object, const char *key, json_t *value);
void ctl_json_append(json_t *array, json_t *value);
/** The text of a member; "" where there is none. */
const char *ctl_json_word(const json_t *object, const char *key);
/** A member that is a whole number; 0 where there is none. */
uint64_t ctl_json_number(const json_t *object, const char *key);
/** The object of an array whose member `key` is this number; NULL: none is. */
json_t *ctl_json_find(const json_t *array, const char *key, uint64_t number);
/** True if `list` is an array that contains this string. */
bool ctl_json_contains(const json_t *list, const char *text);
/** Join an array's strings, with "?" for any other element. The caller frees the result. */
char *ctl_json_join(const json_t *array, const char *separator);
/** Replace the strings that `object` holds by plain ones, if `stream` is a terminal. */
void ctl_json_make_plain(json_t *object, FILE *stream);

/** The value of one row of the settings; QR_AS_CONFIGURED is -1. A new reference. */
json_t *ctl_json_setting(const struct qr_log_settings *settings, unsigned row);
/** Set the members that a record or a snapshot has for the log of `group`. */
void ctl_json_set_settings(json_t *object, const struct qr_log_settings *settings, qr_group group);
/** Read a file of up to 1 MiB. Returns NULL with a problem, which the caller frees. */
json_t *ctl_json_read_file(const char *path, char **ret_problem);

#endif
