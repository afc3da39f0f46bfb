/*
 * Owns the tracks. Each is in the tree and in the binary heap for all of its life, and in one queue
 * at most. Clients choose the names, so a balanced tree finds them: no name can make it slow.
 */
#include "control/daemon/services/health/tracks.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

static int compare(const void *left, const void *right)
{
	const struct ctl_instance *a = ((const struct ctl_track *)left)->instance;
	const struct ctl_instance *b = ((const struct ctl_track *)right)->instance;
	int order;

	if (a == b)
		return 0;
	if (a->hash != b->hash)
		return a->hash < b->hash ? -1 : 1;
	order = strcmp(a->service, b->service);
	return order != 0 ? order : strcmp(a->id, b->id);
}

struct ctl_track *ctl_tracks_find(const struct ctl_tracks *tracks,
				  const struct ctl_instance *instance)
{
	const struct ctl_track key = {.instance = instance};
	struct ctl_track **found = tfind(&key, &tracks->tree, compare);

	return found != NULL ? *found : NULL;
}

static void place(struct ctl_tracks *tracks, struct ctl_track *track, uint32_t position)
{
	tracks->heap[position] = track;
	track->position = position;
}

void ctl_tracks_schedule(struct ctl_tracks *tracks, struct ctl_track *track, qr_ns due)
{
	struct ctl_track **heap = tracks->heap;
	uint32_t at = track->position;

	QR_ASSERT(heap[at] == track);
	for (; at > 0 && heap[(at - 1) / 2]->due > due; at = (at - 1) / 2)
		place(tracks, heap[(at - 1) / 2], at);
	for (uint32_t child = 2 * at + 1; child < tracks->count; child = 2 * at + 1) {
		if (child + 1 < tracks->count && heap[child + 1]->due < heap[child]->due)
			child++;
		if (heap[child]->due >= due)
			break;
		place(tracks, heap[child], at);
		at = child;
	}
	track->due = due;
	place(tracks, track, at);
}

/* A track that rises displaces only tracks that the loop has passed. */
void ctl_tracks_wake(struct ctl_tracks *tracks, const char *service)
{
	for (uint32_t i = 0; i < tracks->count; i++) {
		if (service == NULL || strcmp(tracks->heap[i]->instance->service, service) == 0)
			ctl_tracks_schedule(tracks, tracks->heap[i], 0);
	}
}

struct ctl_track *ctl_tracks_add(struct ctl_tracks *tracks, const struct ctl_instance *instance)
{
	struct ctl_track *track = ctl_heap_take(1, sizeof(*track));
	struct ctl_track **node;

	track->instance = ctl_instance_keep(instance);
	node = tsearch(track, &tracks->tree, compare);
	QR_ASSERT(node != NULL && *node == track);
	if (tracks->count == tracks->room) {
		tracks->room = 2 * tracks->room + 16;
		tracks->heap = ctl_heap_resize(tracks->heap, tracks->room, sizeof(void *));
	}
	place(tracks, track, tracks->count++);
	ctl_tracks_schedule(tracks, track, 0);
	return track;
}

static void release(void *context)
{
	struct ctl_track *track = context;

	ctl_track_enqueue(track, NULL);
	ctl_instance_drop(track->instance);
	free(track->notes.cause);
	free(track);
}

void ctl_tracks_remove(struct ctl_tracks *tracks, struct ctl_track *track)
{
	struct ctl_track *last = tracks->heap[--tracks->count];

	if (last != track) {
		place(tracks, last, track->position);
		ctl_tracks_schedule(tracks, last, last->due);
	}
	(void)tdelete(track, &tracks->tree, compare);
	release(track);
}

void ctl_tracks_clear(struct ctl_tracks *tracks)
{
	tdestroy(tracks->tree, release);
	free(tracks->heap);
	*tracks = (struct ctl_tracks){0};
}

void ctl_track_enqueue(struct ctl_track *track, struct ctl_track_queue *queue)
{
	if (track->queue == queue)
		return;
	if (track->queue != NULL)
		TAILQ_REMOVE(track->queue, track, waiting);
	if (queue != NULL)
		TAILQ_INSERT_TAIL(queue, track, waiting);
	track->queue = queue;
}
