/*
 * The two files of the policy. Behind their header (copies.c), whose own word is its length, stands
 * the text.
 */
#include "storage/io/policy.h"

#include "storage/format/policy.h"
#include "storage/format/put.h"
#include "storage/io/copies.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BYTES_MAX (STORE_POLICY_TEXT_AT + STORE_POLICY_MAX)

_Static_assert(STORE_POLICY_TEXT_AT == IO_COPIES_HEADER_BYTES, "the text follows the header");

static const struct io_copies files = {
	.names = {STORE_POLICY_FILE, STORE_POLICY_FILE "-2"},
	.magic = 0x31505251u, /* "QRP1" */
	.bytes_max = BYTES_MAX,
	.what = "the security mode and the revoked tickets",
};

bool store_policy_is_in(const char *path)
{
	for (unsigned c = 0; c < IO_COPIES; c++) {
		char file[PATH_MAX];

		(void)snprintf(file, sizeof(file), "%s/%s", path, files.names[c]);
		if (access(file, F_OK) == 0)
			return true;
	}
	return false;
}

bool store_policy_is_awaited(int folder)
{
	return faccessat(folder, STORE_POLICY_AWAITED_FILE, F_OK, 0) == 0;
}

/** @param get  io_copies_load, or io_copies_read. */
static enum qr_error load(int folder, typeof(io_copies_load) get, struct store_policy *ret_policy,
			  struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX + 1];
	struct io_copy copy = {.bytes = bytes};
	enum qr_error error = get(folder, &files, &copy, ret_problem);

	memset(ret_policy, 0, sizeof(*ret_policy));
	if (error != QR_OK)
		return error == QR_NOT_FOUND ? QR_OK : error;
	ret_policy->serial = copy.serial;
	memcpy(ret_policy->text, bytes + STORE_POLICY_TEXT_AT,
	       copy.size_bytes - STORE_POLICY_TEXT_AT);
	return QR_OK;
}

enum qr_error store_policy_load(struct store_directory *directory, struct store_policy *ret_policy,
				struct store_problem *ret_problem)
{
	return load(directory->fd, io_copies_load, ret_policy, ret_problem);
}

enum qr_error store_policy_read(int folder, struct store_policy *ret_policy,
				struct store_problem *ret_problem)
{
	return load(folder, io_copies_read, ret_policy, ret_problem);
}

enum qr_error store_policy_save(struct store_directory *directory, struct store_policy *policy,
				struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX];
	size_t length = strnlen(policy->text, STORE_POLICY_MAX);
	const struct io_copy copy = {.bytes = bytes,
				     .size_bytes = STORE_POLICY_TEXT_AT + length,
				     .serial = ++policy->serial};

	store_put_u32(bytes + IO_COPIES_WORD, (uint32_t)length);
	memcpy(bytes + STORE_POLICY_TEXT_AT, policy->text, length);
	return io_copies_save(directory->fd, &files, &copy, ret_problem);
}
