/*
 * Decompresses the records of Kafka's batches. Owns the functions of the four libraries, which are
 * loaded at the first compressed batch, so that other programs need none of them.
 */
#include "dataplane/client/internal/kafka_batch.h"
#include "dataplane/host/loaded.h"

#if !__has_include(<lz4frame.h>) || !__has_include(<snappy-c.h>) ||                                \
	!__has_include(<zlib.h>) || !__has_include(<zstd.h>)

/* A project that embeds only the library need not install these headers. */
enum qr_error dp_kafka_decompress(unsigned format, struct qr_span input, struct qr_writer *output)
{
	(void)format;
	(void)input;
	(void)output;
	return QR_UNSUPPORTED;
}

#else

#include <dlfcn.h>
#include <pthread.h>

#define ZLIB_CONST
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define GZIP_WINDOW_BITS (16 + MAX_WBITS)
#define XERIAL_MAGIC "\x82SNAPPY" /* with its final NUL */
#define XERIAL_HEADER_BYTES 16u

/* X(format, name of the member, function) */
#define FUNCTIONS(X)                                                                               \
	X(GZIP, inflate_init, inflateInit2_)                                                       \
	X(GZIP, inflate, inflate)                                                                  \
	X(GZIP, inflate_reset, inflateReset)                                                       \
	X(GZIP, inflate_end, inflateEnd)                                                           \
	X(SNAPPY, snappy, snappy_uncompress)                                                       \
	X(LZ4, lz4_create, LZ4F_createDecompressionContext)                                        \
	X(LZ4, lz4, LZ4F_decompress)                                                               \
	X(LZ4, lz4_is_error, LZ4F_isError)                                                         \
	X(LZ4, lz4_free, LZ4F_freeDecompressionContext)                                            \
	X(ZSTD, zstd, ZSTD_decompress)                                                             \
	X(ZSTD, zstd_error, ZSTD_getErrorCode)

static struct {
/* NOLINTNEXTLINE(bugprone-macro-parentheses): this is the name of a member */
#define MEMBER(format, name, function) __typeof__(function) *name;
	FUNCTIONS(MEMBER)
#undef MEMBER
} loaded;

static enum qr_error inflate_members(struct qr_span input, struct qr_writer *output,
				     bool takes_many)
{
	z_stream stream = {.next_in = input.data,
			   .avail_in = (uInt)input.size_bytes,
			   .next_out = output->at,
			   .avail_out = (uInt)qr_writer_left(output)};
	int result;

	if (loaded.inflate_init(&stream, GZIP_WINDOW_BITS, ZLIB_VERSION, sizeof(stream)) != Z_OK)
		return QR_NO_MEMORY;
	do {
		result = loaded.inflate(&stream, Z_FINISH);
	} while (takes_many && result == Z_STREAM_END && stream.avail_in != 0 &&
		 loaded.inflate_reset(&stream) == Z_OK);
	(void)loaded.inflate_end(&stream);
	output->at = stream.next_out;
	if (result == Z_STREAM_END && stream.avail_in == 0)
		return QR_OK;
	return stream.avail_out == 0 ? QR_TOO_LARGE : QR_MALFORMED;
}

static enum qr_error gunzip(struct qr_span input, struct qr_writer *output)
{
	return inflate_members(input, output, false);
}

static enum qr_error unsnap_block(struct qr_span input, struct qr_writer *output)
{
	size_t size_bytes = qr_writer_left(output);
	snappy_status status = loaded.snappy((const char *)input.data, input.size_bytes,
					     (char *)output->at, &size_bytes);

	if (status != SNAPPY_OK)
		return status == SNAPPY_BUFFER_TOO_SMALL ? QR_TOO_LARGE : QR_MALFORMED;
	output->at += size_bytes;
	return QR_OK;
}

/* librdkafka writes one block. Java's client writes a header, and then blocks with lengths. */
static enum qr_error unsnap(struct qr_span input, struct qr_writer *output)
{
	struct qr_reader reader = qr_reader_over(input.data, input.size_bytes);
	const uint8_t *header = qr_read_bytes(&reader, XERIAL_HEADER_BYTES);
	enum qr_error error = QR_OK;

	if (header == NULL || memcmp(header, XERIAL_MAGIC, sizeof(XERIAL_MAGIC)) != 0)
		return unsnap_block(input, output);
	while (error == QR_OK && qr_reader_left(&reader) != 0) {
		struct qr_span block = {.size_bytes = (uint32_t)dp_kafka_read(&reader, 4)};

		block.data = qr_read_bytes(&reader, block.size_bytes);
		error = reader.failed ? QR_MALFORMED : unsnap_block(block, output);
	}
	return error;
}

static enum qr_error unlz4(struct qr_span input, struct qr_writer *output)
{
	size_t output_bytes = qr_writer_left(output);
	size_t input_bytes = input.size_bytes;
	LZ4F_dctx *context;
	size_t result;

	if (loaded.lz4_is_error(loaded.lz4_create(&context, LZ4F_VERSION)))
		return QR_NO_MEMORY;
	result = loaded.lz4(context, output->at, &output_bytes, input.data, &input_bytes, NULL);
	(void)loaded.lz4_free(context);
	if (loaded.lz4_is_error(result))
		return QR_MALFORMED;
	output->at += output_bytes;
	if (result == 0 && input_bytes == input.size_bytes)
		return QR_OK;
	return qr_writer_left(output) == 0 ? QR_TOO_LARGE : QR_MALFORMED;
}

static enum qr_error unzstd(struct qr_span input, struct qr_writer *output)
{
	size_t result =
		loaded.zstd(output->at, qr_writer_left(output), input.data, input.size_bytes);
	ZSTD_ErrorCode code = loaded.zstd_error(result);

	if (code != ZSTD_error_no_error)
		return code == ZSTD_error_dstSize_tooSmall ? QR_TOO_LARGE : QR_MALFORMED;
	output->at += result;
	return QR_OK;
}

static struct {
	const char *file;
	enum qr_error (*decompress)(struct qr_span input, struct qr_writer *output);
	void *library; /* NULL: the library or one of its functions is missing */
} formats[DP_KAFKA_COMPRESSION + 1] = {
	[DP_KAFKA_GZIP] = {.file = "libz.so.1", .decompress = gunzip},
	[DP_KAFKA_SNAPPY] = {.file = "libsnappy.so.1", .decompress = unsnap},
	[DP_KAFKA_LZ4] = {.file = "liblz4.so.1", .decompress = unlz4},
	[DP_KAFKA_ZSTD] = {.file = "libzstd.so.1", .decompress = unzstd},
};

static void find(unsigned format, void *ret_function, const char *name)
{
	if (formats[format].library != NULL &&
	    !dp_loaded_find(formats[format].library, ret_function, name))
		formats[format].library = NULL;
}

static void load(void)
{
	for (unsigned format = DP_KAFKA_GZIP; format <= DP_KAFKA_ZSTD; format++)
		formats[format].library = dlopen(formats[format].file, RTLD_NOW | RTLD_LOCAL);
#define FIND(format, name, function) find(DP_KAFKA_##format, &loaded.name, #function);
	FUNCTIONS(FIND)
#undef FIND
}

enum qr_error dp_kafka_decompress(unsigned format, struct qr_span input, struct qr_writer *output)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, load);
	if (format == DP_GZIP_MEMBERS && formats[DP_KAFKA_GZIP].library != NULL)
		return inflate_members(input, output, true);
	if (format > DP_KAFKA_COMPRESSION || formats[format].library == NULL)
		return QR_UNSUPPORTED;
	return formats[format].decompress(input, output);
}

#endif
