/*
 * The groups that use a ring. Each has a place, by which the journal and the cache of files know
 * the group. An attached group holds no open file.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#include <string.h>

static uint32_t rank_of(const struct store_io *io, qr_group group)
{
	return QR_BISECT(i, io->attached_count, io->groups[io->places[i]].group < group);
}

uint32_t io_group_find(const struct store_io *io, qr_group group)
{
	uint32_t rank = rank_of(io, group);

	QR_ASSERT(rank < io->attached_count && io->groups[io->places[rank]].group == group);
	return io->places[rank];
}

void store_io_attach(struct store_io *io, qr_group group, const struct store_journal_file *journal)
{
	uint32_t rank = rank_of(io, group);
	uint32_t place = io->attached_count < io->used_count ? io->places[io->attached_count]
							     : io->used_count++;

	QR_ASSERT(place < io->group_count);
	io_enable(io);
	memmove(&io->places[rank + 1], &io->places[rank],
		(io->attached_count++ - rank) * sizeof(place));
	io->places[rank] = place;
	io->groups[place] = (struct io_group){.group = group, .files = IO_NONE};
	io_journal_begin(io, journal);
}

bool store_io_detach(struct store_io *io, qr_group group)
{
	uint32_t place = io_group_find(io, group);
	uint32_t rank = rank_of(io, group);

	/* The group may come back with new files, which a replay must not touch. */
	if (io->journal != NULL && !store_journal_release(io->journal, place)) {
		(void)store_io_submit(io, NULL, 0); /* what the release has begun */
		return false;
	}
	io_files_drop(io, place);
	memmove(&io->places[rank], &io->places[rank + 1],
		(--io->attached_count - rank) * sizeof(place));
	io->places[io->attached_count] = place;
	return true;
}
