/*
 * The replay of an image in memory. The decisions are those of storage/journal. The system calls
 * around them run in the recorded starts, and on the images that become real directories.
 */
#include "tests/crash/revive.h"

#include "consensus/base/assert.h"

#define ITEMS_MAX 4096u
#define FILE_BLOCKS (STORE_JOURNAL_BLOCKS_MIN + STORE_BATCH_BLOCKS_MAX + STORE_JOURNAL_MARKS)
#define IDENTITY_SECRET_AT 24u /* the set of journals follows */
#define IDENTITY_BYTES 40u

/* An image is replayed at most once, and its list refers to `blocks` until the next image. */
static struct found {
	size_t count;
	struct store_replay_item items[ITEMS_MAX];
	uint8_t blocks[ITEMS_MAX][QR_BLOCK_BYTES];
} found[CLUSTER_GROUPS_MAX + 1];

static void add_item(void *context, const struct store_replay_item *item)
{
	struct found *group = &found[item->record.group];

	(void)context;
	QR_ASSERT(group->count < ITEMS_MAX);
	group->items[group->count++] = *item;
}

static void write_synced(struct revive *revive, struct tape_op op)
{
	QR_ASSERT(op.file != MEDIA_NONE);
	op.kind = TAPE_OP_WRITE;
	media_write(revive->media, revive->list, &op)->state = MEDIA_FIRM;
}

static void write_group(struct revive *revive, uint32_t top, qr_group group)
{
	char name[STORE_NAME_BYTES];
	uint32_t folder;

	store_group_name(name, group);
	folder = media_find(revive->media, top, name);
	for (size_t i = 0; i < found[group].count; i++) {
		const struct store_record *record = &found[group].items[i].record;
		struct tape_op op = {.offset_bytes = record->block * QR_BLOCK_BYTES,
				     .size_bytes = QR_BLOCK_BYTES,
				     .data = found[group].blocks[i]};

		store_segment_name(name, record->segment);
		op.file = media_find(revive->media, folder,
				     record->kind == STORE_RECORD_SLOT ? STORE_STATE_NAME : name);
		store_record_expand(record, found[group].blocks[i]);
		write_synced(revive, op);
	}
}

bool revive_replay(struct revive *revive, uint64_t *records)
{
	static uint8_t batches[FILE_BLOCKS * QR_BLOCK_BYTES];
	struct store_scan scan = {
		.batches = batches, .blocks = STORE_JOURNAL_BLOCKS_MIN, .add = add_item};
	const struct media *media = revive->media;
	uint32_t top = media_find(media, TAPE_TOP, "data");
	uint32_t identity = top == MEDIA_NONE ? MEDIA_NONE : media_find(media, top, "node");
	struct qr_reader reader;
	uint32_t journal;

	if (top != MEDIA_NONE) /* a start syncs the directory first */
		media_list_sync(revive->list, top);
	if (identity == MEDIA_NONE || media_file(media, identity)->size_bytes < IDENTITY_BYTES)
		return true;
	reader = qr_reader_over(media_file(media, identity)->data + IDENTITY_SECRET_AT,
				IDENTITY_BYTES - IDENTITY_SECRET_AT);
	scan.secret = qr_read_u64(&reader);
	if (qr_read_u64(&reader) == 0)
		return true;
	journal = media_find(media, top, "journal-0");
	if (journal != MEDIA_NONE && media_file(media, journal)->size_bytes == sizeof(batches))
		scan.file = media_file(media, journal)->data;
	for (qr_group g = 1; g <= CLUSTER_GROUPS_MAX; g++)
		found[g].count = 0;
	store_replay_scan(&scan);
	for (qr_group g = 1; g <= revive->truth->round.group_count; g++) {
		(void)store_replay_select(&scan, found[g].items, &found[g].count);
		write_group(revive, top, g);
		*records += found[g].count;
	}
	/* Zeros stand for the identity without journals. */
	write_synced(revive, (struct tape_op){.file = identity, .size_bytes = IDENTITY_BYTES});
	return !scan.is_damaged;
}
