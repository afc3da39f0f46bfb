/* A small list that a node keeps in two files: see copies.c. Nobody outside storage/io uses it. */
#ifndef QR_STORE_IO_COPIES_H
#define QR_STORE_IO_COPIES_H

#include "storage/io/io.h"

#define IO_COPIES 2u
#define IO_COPIES_HEADER_BYTES 24 /* the list follows */
#define IO_COPIES_WORD 12	  /* u32, the list's own */

struct io_copies {
	const char *names[IO_COPIES];
	uint32_t magic;
	size_t bytes_max;
	const char *what; /* it lists */
};

struct io_copy {
	uint8_t *bytes;	   /* room for bytes_max + 1; the list follows the header */
	size_t size_bytes; /* of both */
	uint64_t serial;
};

/**
 * The newer copy, checked; both are written again.
 * @param copy  with its room.
 * Errors: QR_NOT_FOUND; QR_CORRUPT  neither can be read; QR_VERSION; QR_IO: told.
 */
QR_MUST_USE enum qr_error io_copies_load(int folder, const struct io_copies *kind,
					 struct io_copy *copy, struct store_problem *ret_problem);
/** The same without writing. */
QR_MUST_USE enum qr_error io_copies_read(int folder, const struct io_copies *kind,
					 struct io_copy *copy, struct store_problem *ret_problem);
/**
 * Replace both. The header is filled in here, but for the list's own word.
 * Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_NO_MEMORY: the next
 * start finds the list that was; QR_IO: it may find either.
 */
QR_MUST_USE enum qr_error io_copies_save(int folder, const struct io_copies *kind,
					 const struct io_copy *copy,
					 struct store_problem *ret_problem);

#endif
