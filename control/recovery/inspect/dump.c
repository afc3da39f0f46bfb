/* quorate-log dump: the entries of one group, one line each. */
#include "control/recovery/tool.h"

#include <stdio.h>

#include "consensus/wire/client.h"

static const char *const kind_names[] = {
	[QR_ENTRY_DATA] = "data",
	[QR_ENTRY_NOOP] = "noop",
	[QR_ENTRY_CONFIGURATION] = "configuration",
	[QR_ENTRY_SESSION] = "session",
	[QR_ENTRY_TRIM] = "trim",
	[QR_ENTRY_CLOSE] = "close",
	[QR_ENTRY_CURSOR] = "cursor",
	[QR_ENTRY_SPILL] = "spill",
};
_Static_assert(sizeof(kind_names) / sizeof(kind_names[0]) == QR_ENTRY_KIND_MAX + 1,
	       "one name for each kind that store_entry_decode accepts");

/** @param bytes  header and payload. */
static bool has_attributes(const struct store_entry *entry, struct qr_span bytes)
{
	struct qr_reader payload =
		qr_reader_over(bytes.data + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	struct store_chunk chunk;
	struct qr_span body;

	if (!store_entry_is_hashed(entry))
		return entry->format == STORE_FORMAT_ATTRIBUTED;
	while (entry->kind == QR_ENTRY_DATA && store_chunk_next(&payload, &chunk, &body) == QR_OK) {
		if (chunk.kind == WIRE_CHUNK_ATTRIBUTED || chunk.kind == WIRE_CHUNK_PART)
			return true;
	}
	return false;
}

static void print_entry(const struct store_entry *entry, struct qr_span bytes, bool json)
{
	const char *attributes = json ? ",\"attributes\":true" : " attributes";

	(void)printf(json ? "{\"index\":%llu,\"term\":%llu,\"kind\":\"%s\",\"block\":%llu,"
			    "\"blocks\":%u,\"bytes\":%u,\"offset\":%llu,\"records\":%u,"
			    "\"commit\":%llu,\"time_ns\":%llu,\"crc\":\"%08x\","
			    "\"chain\":\"%016llx\"%s}\n"
			  : "%llu term=%llu %s block=%llu+%u bytes=%u offset=%llu+%u commit=%llu "
			    "time=%llu crc=%08x chain=%016llx%s\n",
		     (unsigned long long)entry->index, (unsigned long long)entry->term,
		     kind_names[entry->kind], (unsigned long long)entry->block, entry->blocks,
		     entry->payload_bytes, (unsigned long long)entry->first_offset,
		     entry->record_count, (unsigned long long)entry->commit,
		     (unsigned long long)entry->time_ns, entry->payload_crc,
		     (unsigned long long)entry->chain,
		     has_attributes(entry, bytes) ? attributes : "");
}

static int dump_group(const struct tool_directory *directory, const struct tool_options *options)
{
	struct store_problem problem = {""};
	struct tool_replica replica;
	struct store_entry entry;
	struct qr_span bytes;
	uint64_t printed = 0;
	enum qr_error error = tool_replica_open(directory, options->group, &replica, &problem);

	if (error == QR_NOT_FOUND)
		return TOOL_OK; /* created, never used */
	if (error != QR_OK)
		return TOOL_FAIL("%s", problem.text);
	while ((options->count == 0 || printed < options->count) &&
	       (error = tool_replica_next(&replica, &entry, &bytes)) == QR_OK) {
		if (replica.entries == 1 && options->from != 0 && options->from < entry.index) {
			tool_complain("%s: group %u begins at entry %llu: entry %llu is gone",
				      directory->path, options->group,
				      (unsigned long long)entry.index,
				      (unsigned long long)options->from);
		}
		if (entry.index < options->from)
			continue;
		print_entry(&entry, bytes, options->json);
		printed++;
	}
	if (error != QR_OK && error != QR_NOT_FOUND)
		tool_complain("%s", qr_error_text(error));
	tool_replica_close(&replica);
	return error == QR_OK || error == QR_NOT_FOUND ? TOOL_OK : TOOL_FAILED;
}

int tool_dump(const struct tool_options *options)
{
	static struct tool_directory directory;
	struct store_problem problem = {""};
	int status;

	if (!options->group_given) {
		tool_complain("dump needs --group N");
		return TOOL_USAGE;
	}
	if (tool_directory_open(options->operands[0], false, &directory, &problem) != QR_OK)
		return TOOL_FAIL("%s", problem.text);
	status = tool_directory_has(&directory, options->group)
			 ? dump_group(&directory, options)
			 : TOOL_FAIL("no such group in this directory");
	tool_directory_close(&directory);
	return status;
}
