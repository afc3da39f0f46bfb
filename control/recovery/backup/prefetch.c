/* A ring of downloads; see prefetch.h. Each belongs to its own thread until that is joined. */
#include "control/recovery/backup/prefetch.h"

#include "control/recovery/backup/progress.h"

static void *run_download(void *context)
{
	struct tool_download *download = context;
	const struct archive_timeline *timeline = download->prefetch->timeline;

	download->bytes.size_bytes = 0;
	download->error = download->prefetch->lists
				  ? archive_list(timeline, download->object, SIZE_MAX,
						 &download->bytes, &download->problem)
				  : archive_get(timeline, &download->object, &download->bytes,
						&download->problem);
	return NULL;
}

static struct tool_download *await(struct tool_prefetch *prefetch, size_t position)
{
	struct tool_download *download = &prefetch->downloads[position % TOOL_DOWNLOADS];

	if (download->has_thread)
		(void)pthread_join(download->thread, NULL);
	download->has_thread = false;
	return download;
}

struct tool_download *tool_prefetch_get(struct tool_prefetch *prefetch, size_t position)
{
	const struct archive_object *objects = (void *)prefetch->objects.data;
	size_t count = tool_prefetch_count(prefetch);

	if (position < prefetch->next || position > prefetch->started)
		prefetch->started = position;
	prefetch->next = position + 1;
	while (prefetch->started < qr_earlier(count, position + TOOL_DOWNLOADS)) {
		struct tool_download *download = await(prefetch, prefetch->started);

		download->prefetch = prefetch;
		download->object = objects[prefetch->started++];
		download->has_thread =
			pthread_create(&download->thread, NULL, run_download, download) == 0;
		if (!download->has_thread)
			(void)run_download(download);
	}
	tool_progress(prefetch->label, position, count, prefetch->read_bytes);
	prefetch->read_bytes += objects[position].size_bytes;
	return await(prefetch, position);
}

void tool_prefetch_fini(struct tool_prefetch *prefetch)
{
	for (size_t d = 0; d < TOOL_DOWNLOADS; d++)
		archive_buffer_fini(&await(prefetch, d)->bytes);
	archive_buffer_fini(&prefetch->objects);
	tool_progress_clear();
}
