/*
 * Checksums, computed by ISA-L. CRC32C (Castagnoli, RFC 3720 appendix B.4) guards bytes; CRC64
 * (ECMA-182, reflected, as in XZ) links entries into the chain digest.
 */
#ifndef QR_BASE_CRC_H
#define QR_BASE_CRC_H

#include "consensus/base/types.h"

/** CRC32C of `data`, continued from `seed`; start with 0. crc(crc(0, a), b) = crc(0, a||b). */
uint32_t qr_crc32c(uint32_t seed, const void *data, size_t size_bytes);
/** Of bytes that hold it themselves, at `crc_at`: those four count as zero. */
uint32_t qr_crc32c_around(const void *data, size_t size_bytes, size_t crc_at);
/**
 * The wrong bits of one byte among `size_bytes` that would change their CRC32C by `difference`, an
 * XOR. Returns 0 if no single byte explains the difference.
 */
uint8_t qr_crc32c_byte_error(uint32_t difference, size_t size_bytes);
uint64_t qr_crc64(uint64_t seed, const void *data, size_t size_bytes);

#endif
