/* Any bytes as /proc/net/route. Whatever they are, a sound line after them still counts. */
#include "consensus/base/assert.h"
#include "control/gateway/server/nat.h"
#include "tests/fuzz/fuzz.h"

#define TEXT_MAX 4096

#define ZEROS "00000000000000000000000000000000"
#define OWN_ROUTE "fd000000000000000000000000000000 40 " ZEROS " 00 " ZEROS " 00000100"
#define DEFAULT_ROUTE ZEROS " 00 " ZEROS " 00 fd000000000000000000000000000001 00000400"

/** Judges the address by the input and one more line. */
static bool judge(struct qr_ip ip, struct qr_span input, const char *line)
{
	static char text[2 * TEXT_MAX];
	int added_bytes = snprintf(text + input.size_bytes, TEXT_MAX, "\n%s\n", line);
	FILE *routes;
	bool result;

	memcpy(text, input.data, input.size_bytes);
	routes = fmemopen(text, input.size_bytes + (size_t)added_bytes, "r");
	QR_ASSERT(routes != NULL);
	result = kafka_nat_is_on_link(routes, ip);
	(void)fclose(routes);
	return result;
}

static bool is_on_link(struct qr_span input, const char *line)
{
	return judge(qr_ip_of_v4(0xac110001), input, line);
}

static void check_ipv6(struct qr_span input)
{
	const struct qr_ip ip = {{0xfd, [15] = 1}};

	QR_ASSERT(!judge(ip, input, DEFAULT_ROUTE));
	QR_ASSERT(judge(ip, (struct qr_span){input.data, 0}, OWN_ROUTE));
	QR_ASSERT(!judge(ip, input, "") || judge(ip, input, OWN_ROUTE));
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	const struct qr_span input = {data, size_bytes};
	bool alone;

	if (size_bytes == 0 || size_bytes > TEXT_MAX)
		return 0;
	check_ipv6(input);
	alone = is_on_link(input, "");
	/* A router is no neighbour, and another network changes nothing. */
	QR_ASSERT(!is_on_link(input, "eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000"));
	QR_ASSERT(is_on_link(input, "eth0\t000012AC\t00000000\t0001\t0\t0\t0\t0000FFFF") == alone);
	/* Its own network makes it a neighbour, unless the input may name it as a router. */
	QR_ASSERT(is_on_link(input, "eth0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF") ||
		  memmem(data, size_bytes, "10011", 5) != NULL ||
		  memchr(data, '-', size_bytes) != NULL);
	return 0;
}
