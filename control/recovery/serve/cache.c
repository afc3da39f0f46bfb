/*
 * One lock guards all items. The first thread that wants an item loads it, and the others wait.
 * An item stays unchanged while it has users. Of the others, the least recently used go first.
 */
#include "control/recovery/serve/cache.h"

#include "control/recovery/archive/catalog.h"
#include "control/recovery/archive/gaps.h"
#include "dataplane/host/clock.h"

#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#define ITEMS_MAX 2048u
#define BYTES_MAX ((size_t)256 << 20)
#define UNREAD_MAX 96u
#define UNREAD_NS (10 * QR_SECOND) /* after this, the reader has probably left */
#define RELOAD_NS QR_SECOND	   /* after this, a listing or a failure is out of date */
#define COMPLAIN_NS (10 * QR_SECOND)

static const struct archive_timeline *source;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t loaded = PTHREAD_COND_INITIALIZER;
static struct tool_cached items[ITEMS_MAX];
static struct tool_cached *items_end = items; /* later ones were never used */
static size_t total_bytes;

void tool_cache_init(const struct archive_timeline *timeline)
{
	source = timeline;
}

void tool_cache_complain(qr_group group, const struct store_problem *problem)
{
	static _Atomic qr_ns quiet_until_ns;

	if (dp_time_now() < quiet_until_ns)
		return;
	quiet_until_ns = dp_time_now() + COMPLAIN_NS;
	(void)dprintf(STDOUT_FILENO, "@%u %s\n", group, problem->text);
}

/* ---- under the lock ---- */

static void evict(struct tool_cached *item)
{
	total_bytes -= item->bytes.size_bytes;
	archive_buffer_fini(&item->bytes);
	memset(item, 0, sizeof(*item));
}

/** Returns an empty item, or NULL if all have users. */
static struct tool_cached *make_room(void)
{
	for (;;) {
		struct tool_cached *empty = items_end < items + ITEMS_MAX ? items_end : NULL;
		struct tool_cached *oldest = NULL;

		for (struct tool_cached *item = items; item < items_end; item++) {
			if (item->key.kind == 0) {
				empty = item;
			} else if (item->users == 0 &&
				   (oldest == NULL || item->used_ns < oldest->used_ns)) {
				oldest = item;
			}
		}
		if (oldest == NULL || (empty != NULL && total_bytes <= BYTES_MAX)) {
			items_end += empty == items_end;
			return empty;
		}
		evict(oldest);
	}
}

static bool is_same(const struct tool_cache_key *a, const struct tool_cache_key *b)
{
	return a->kind == b->kind && a->object.group == b->object.group &&
	       a->object.rank == b->object.rank && a->object.detail == b->object.detail &&
	       a->object.owner == b->object.owner && a->part.section == b->part.section;
}

static struct tool_cached *find(const struct tool_cache_key *key)
{
	for (struct tool_cached *item = items; item < items_end; item++) {
		if (!is_same(&item->key, key))
			continue;
		if (item->users != 0 || dp_time_now() < item->loaded_ns + RELOAD_NS ||
		    (item->error == QR_OK && key->kind != TOOL_CACHE_LISTING))
			return item;
		evict(item);
	}
	return NULL;
}

/** The new item's one user must load it. */
static struct tool_cached *add(const struct tool_cache_key *key, uint32_t ahead)
{
	struct tool_cached *item = make_room();

	if (item != NULL) {
		*item = (struct tool_cached){*key, .error = QR_AGAIN, .ahead = ahead, .users = 1,
					     .used_ns = dp_time_now()};
	}
	return item;
}

/** After a failure, the group's listings and tables may describe objects that were replaced. */
static void forget_index(qr_group group)
{
	for (struct tool_cached *item = items; item < items_end; item++) {
		if (item->key.object.group == group && item->key.kind != TOOL_CACHE_PART &&
		    item->users == 0 && item->error == QR_OK)
			evict(item);
	}
}

/* ---- outside the lock ---- */

static void load(struct tool_cached *item)
{
	const struct tool_cache_key *key = &item->key;
	struct store_problem problem;
	struct archive_table table = {0};
	enum qr_error error;

	if (key->kind == TOOL_CACHE_LISTING) {
		error = archive_list(source, key->object, TOOL_LISTED_OBJECTS, &item->bytes,
				     &problem);
	} else if (key->kind == TOOL_CACHE_TABLE) {
		error = archive_get_table(source, &key->object, &table, &problem);
		archive_buffer_add(&item->bytes, &table, sizeof(table));
	} else {
		error = archive_get_part(source, &key->object, &key->part, &item->bytes, &problem);
	}
	if (error != QR_OK)
		tool_cache_complain(key->object.group, &problem);
	(void)pthread_mutex_lock(&lock);
	if (tool_is_damage(error))
		forget_index(key->object.group);
	item->error = error;
	item->loaded_ns = dp_time_now();
	total_bytes += item->bytes.size_bytes;
	(void)pthread_cond_broadcast(&loaded);
	(void)pthread_mutex_unlock(&lock);
}

struct tool_cached *tool_cache_take(const struct tool_cache_key *key)
{
	struct tool_cached *item;

	(void)pthread_mutex_lock(&lock);
	item = find(key);
	if (item != NULL) {
		item->users++;
		item->is_unread = false;
		item->used_ns = dp_time_now();
		while (item->error == QR_AGAIN)
			(void)pthread_cond_wait(&loaded, &lock);
	} else {
		item = add(key, 1);
	}
	(void)pthread_mutex_unlock(&lock);
	if (item != NULL && item->error == QR_AGAIN)
		load(item);
	if (item == NULL || item->error == QR_OK)
		return item;
	tool_cache_release(item);
	return NULL;
}

void tool_cache_release(struct tool_cached *item)
{
	(void)pthread_mutex_lock(&lock);
	if (item != NULL)
		item->users--;
	(void)pthread_mutex_unlock(&lock);
}

static void *load_ahead(void *item)
{
	load(item);
	tool_cache_release(item);
	return NULL;
}

bool tool_cache_prefetch(const struct tool_cache_key *key, uint32_t ahead)
{
	struct tool_cached *added = NULL;
	qr_ns now_ns = dp_time_now();
	uint32_t unread = 0;
	pthread_t thread;

	(void)pthread_mutex_lock(&lock);
	for (const struct tool_cached *item = items; item < items_end; item++) {
		unread +=
			item->is_unread && (item->users != 0 || now_ns < item->used_ns + UNREAD_NS);
	}
	if (unread < UNREAD_MAX && find(key) == NULL && (added = add(key, ahead)) != NULL)
		added->is_unread = true;
	(void)pthread_mutex_unlock(&lock);
	if (added != NULL && pthread_create(&thread, NULL, load_ahead, added) == 0) {
		(void)pthread_detach(thread);
	} else if (added != NULL) {
		(void)load_ahead(added);
	}
	return unread < UNREAD_MAX;
}

static bool has_entry(const struct archive_object *object, const struct store_recall *wanted)
{
	return archive_is_volume(object) &&
	       store_recall_is_after(wanted, object->detail, object->first) &&
	       !store_recall_is_after(wanted, object->valid_last, object->valid_end);
}

bool tool_cache_find_volume(const struct store_recall *wanted, struct archive_object *ret_volume)
{
	bool is_found = false;

	(void)pthread_mutex_lock(&lock);
	for (struct tool_cached *item = items; item < items_end; item++) {
		if (item->key.kind != TOOL_CACHE_LISTING ||
		    item->key.object.group != wanted->group || item->error != QR_OK)
			continue;
		TOOL_EACH (const struct archive_object, object, item->bytes) {
			if (!has_entry(object, wanted) ||
			    (is_found && !archive_is_preferred(object, ret_volume)))
				continue;
			*ret_volume = *object;
			item->used_ns = dp_time_now();
			is_found = true;
		}
	}
	(void)pthread_mutex_unlock(&lock);
	return is_found;
}
