/*
 * Owns the process's two tables of full names. An alias is a hash of its name, so a row is never
 * wrong or out of date. A row can only be missing, and then the alias is shown.
 */
#include "control/shared/base/names.h"

#include "consensus/base/text.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <ctype.h>
#include <stdlib.h>

#define RECENT_MAX 1024
#define LOAD_PAUSE_NS 5000000000ull

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *kept;
static json_t *recent; /* the oldest first */
static _Thread_local struct {
	void (*load)(void *context);
	void *context;
	qr_ns next_ns;
} loader;

void ctl_names_add(json_t *table, struct qr_span name)
{
	char alias[QR_NAME_MAX + 1];
	struct ctl_name copy = {""};

	if (name.size_bytes >= sizeof(copy.text) || !kafka_needs_alias(name))
		return;
	memcpy(copy.text, name.data, name.size_bytes);
	if (strlen(copy.text) == name.size_bytes && ctl_json_is_clean(copy.text)) {
		ctl_json_set(table, (const char *)kafka_alias_of(name, alias).data,
			     json_string(copy.text));
	}
}

void ctl_names_keep(json_t *table)
{
	(void)pthread_mutex_lock(&lock);
	json_decref(kept);
	kept = table;
	(void)pthread_mutex_unlock(&lock);
}

json_t *ctl_names_kept(void)
{
	json_t *table;

	(void)pthread_mutex_lock(&lock);
	table = json_incref(kept);
	(void)pthread_mutex_unlock(&lock);
	return table;
}

void ctl_names_learn(struct qr_span name)
{
	if (!kafka_needs_alias(name))
		return;
	(void)pthread_mutex_lock(&lock);
	if (recent == NULL)
		recent = json_object();
	ctl_names_add(recent, name);
	if (json_object_size(recent) > RECENT_MAX)
		(void)json_object_del(recent, json_object_iter_key(json_object_iter(recent)));
	(void)pthread_mutex_unlock(&lock);
}

void ctl_names_set_loader(void (*load)(void *context), void *context)
{
	loader.load = load;
	loader.context = context;
}

static bool look_up(const char *alias, struct ctl_name *ret_name)
{
	(void)pthread_mutex_lock(&lock);
	(void)qr_text_copy(
		ret_name->text, sizeof(ret_name->text),
		ctl_json_word(json_object_get(kept, alias) != NULL ? kept : recent, alias));
	(void)pthread_mutex_unlock(&lock);
	return ret_name->text[0] != '\0';
}

struct ctl_name ctl_names_find(const char *alias)
{
	struct ctl_name name = {""};

	if (alias != NULL && seal_is_alias(seal_text(alias)) && !look_up(alias, &name) &&
	    loader.load != NULL && ctl_clock_now() >= loader.next_ns) {
		loader.next_ns = UINT64_MAX; /* the loader's own messages must not call it again */
		loader.load(loader.context);
		loader.next_ns = ctl_clock_now() + LOAD_PAUSE_NS;
		(void)look_up(alias, &name);
	}
	return name;
}

const char *ctl_names_enter(const char *log, char room[QR_NAME_MAX + 1])
{
	if (log == NULL || seal_log_name(log, room) == log)
		return log;
	ctl_names_learn(seal_text(log));
	return room;
}

const char *ctl_names_enter_group(const char *group, char room[QR_NAME_MAX + 1])
{
	if (group == NULL || group[0] == '\0' || qr_name_is_valid(seal_text(group)))
		return group;
	(void)kafka_alias_of(seal_text(group), room);
	return ctl_names_find(room).text[0] != '\0' ? room : group;
}

struct ctl_name ctl_names_show(const char *name)
{
	struct ctl_name full = ctl_names_find(name);

	if (full.text[0] == '\0' ||
	    (qr_name_is_valid(seal_text(full.text)) && SEAL_LOG_NAME(full.text) == full.text))
		(void)qr_text_copy(full.text, sizeof(full.text), name);
	return full;
}

char *ctl_names_expand_if(char *text, bool (*may_show)(const void *context, const char *alias),
			  const void *context)
{
	const char *rest = text;
	char *expanded = NULL;

	for (const char *mark = text; (mark = strstr(mark, SEAL_ALIAS_MARK)) != NULL; mark++) {
		const char *end = mark + strnlen(mark, SEAL_ALIAS_SUFFIX_BYTES);
		char alias[QR_NAME_MAX + 1] = "";
		const char *start = mark;

		while (start > text && end - start <= QR_NAME_MAX &&
		       (isalnum((uint8_t)start[-1]) || strchr("._-", start[-1]) != NULL))
			start--;
		if (start < rest ||
		    !seal_is_alias(
			    (struct qr_span){(const uint8_t *)start, (size_t)(end - start)}) ||
		    isalnum((uint8_t)end[strspn(end, "._-")]))
			continue;
		memcpy(alias, start, (size_t)(end - start));
		if (may_show != NULL && !may_show(context, alias))
			continue;
		ctl_heap_add(&expanded, "%.*s%s", (int)(start - rest), rest,
			     ctl_names_show(alias).text);
		rest = end;
	}
	if (expanded == NULL)
		return text;
	ctl_heap_add(&expanded, "%s", rest);
	free(text);
	return expanded;
}

char *ctl_names_expand(char *text)
{
	return ctl_names_expand_if(text, NULL, NULL);
}

json_t *ctl_names_annotate(json_t *object)
{
	const char *log = ctl_json_word(object, "log");
	struct ctl_name name = ctl_names_show(log);

	if (seal_is_alias(seal_text(log)) && strcmp(name.text, log) != 0)
		ctl_json_set(object, "log_name", json_string(name.text));
	name = ctl_names_find(ctl_json_word(object, "group"));
	if (name.text[0] != '\0' && !qr_name_is_valid(seal_text(name.text)))
		ctl_json_set(object, "group_name", json_string(name.text));
	return object;
}
