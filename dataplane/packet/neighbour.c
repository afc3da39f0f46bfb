/*
 * The neighbour table.
 *
 * Time: a request at once when somebody is wanted, then with doubling pauses from ASK_MIN to
 * ASK_MAX. A confirmed entry is asked for again after CONFIRM; after ASKED_MAX requests without an
 * answer it counts as unresolved, and asking goes on for as long as it is wanted. An entry nobody
 * wanted for FORGET is free again, unless it is expected: those are asked for from the beginning,
 * so that the first datagram to a peer that nothing was ever sent to, a request for its vote
 * perhaps, is not lost for want of an answer. When the table is full, a new neighbour takes the
 * place of the oldest that is unresolved, or that merely spoke to us: requests from forged
 * addresses cannot displace those that we send to.
 */
#include "dataplane/packet/neighbour.h"

#include "consensus/base/assert.h"

#include <rte_common.h>

#include <string.h>

#define ASK_MIN_NS (10 * QR_MS)
#define ASK_MAX_NS (1000 * QR_MS)
#define CONFIRM_NS (30000 * QR_MS)
#define FORGET_NS (120000 * QR_MS)
#define ASKED_MAX 3u
#define MASK (DP_NEIGHBOURS_MAX - 1)

_Static_assert((DP_NEIGHBOURS_MAX & MASK) == 0, "indexed by the low bits of an address");

static uint64_t mac_to_number(const struct rte_ether_addr *mac)
{
	uint64_t number = 0;

	memcpy(&number, mac->addr_bytes, RTE_ETHER_ADDR_LEN);
	return number;
}

/** The first place to look at: the low bits of an address tell neighbours apart. */
static uint32_t place_of(struct qr_ip ip)
{
	return ip.bytes[sizeof(ip.bytes) - 1];
}

/*
 * An address takes three words with its MAC, and other cores read them while the owner writes. The
 * version tells them whether what they read belongs together: it is odd while an entry passes from
 * one address to another, and even, and higher, afterwards.
 *
 * All stores after V1 are release, and their partners, the reader's loads, acquire: who reads a
 * word of the new address sees V1 as well, so that its second look at the version (V4) differs from
 * the first. Who reads an even version at V3 sees every word that stood before V2.
 *
 * A MAC that changes while the address stays needs none of that: it is one word.
 */
static void publish(struct dp_neighbour *entry, struct qr_ip ip, uint64_t mac)
{
	uint64_t words[2];

	memcpy(words, ip.bytes, sizeof(words));
	if (entry->ip[0] == words[0] && entry->ip[1] == words[1]) {
		__atomic_store_n(&entry->mac, mac, __ATOMIC_RELEASE);
		return;
	}
	__atomic_store_n(&entry->version, entry->version + 1, __ATOMIC_RELAXED); /* V1 */
	__atomic_store_n(&entry->ip[0], words[0], __ATOMIC_RELEASE);
	__atomic_store_n(&entry->ip[1], words[1], __ATOMIC_RELEASE);
	__atomic_store_n(&entry->mac, mac, __ATOMIC_RELEASE);
	__atomic_store_n(&entry->version, entry->version + 1, __ATOMIC_RELEASE); /* V2 */
}

/** The MAC of an entry if it is of this address; 0: unresolved, or another's. Any core. */
static bool read_entry(const struct dp_neighbour *entry, const uint64_t ip[2], uint64_t *ret_mac)
{
	uint32_t version = __atomic_load_n(&entry->version, __ATOMIC_ACQUIRE); /* V3 */

	if (__atomic_load_n(&entry->ip[0], __ATOMIC_ACQUIRE) != ip[0] ||
	    __atomic_load_n(&entry->ip[1], __ATOMIC_ACQUIRE) != ip[1])
		return false;
	*ret_mac = __atomic_load_n(&entry->mac, __ATOMIC_ACQUIRE);
	return (version & 1) == 0 &&
	       __atomic_load_n(&entry->version, __ATOMIC_RELAXED) == version; /* V4 */
}

/** The position of an address, or -1. Close to where its low bits point. Any core. */
static int position_of(const struct dp_neighbours *neighbours, struct qr_ip ip, uint64_t *ret_mac)
{
	uint64_t words[2];
	uint32_t i;

	memcpy(words, ip.bytes, sizeof(words));
	for (i = 0; i < DP_NEIGHBOURS_MAX; i++) {
		uint32_t at = (place_of(ip) + i) & MASK;

		if (read_entry(&neighbours->entries[at], words, ret_mac))
			return (int)at;
	}
	return -1;
}

static struct qr_ip ip_of(const struct dp_neighbour *entry)
{
	struct qr_ip ip;

	memcpy(ip.bytes, entry->ip, sizeof(ip.bytes));
	return ip;
}

void dp_neighbours_init(struct dp_neighbours *neighbours, struct qr_ip ip, uint8_t prefix_bits,
			struct qr_ip gateway)
{
	QR_ASSERT(prefix_bits <= (qr_ip_is_v4(ip) ? 32 : 128));
	*neighbours = (struct dp_neighbours){
		.ip = ip,
		.prefix_bits = prefix_bits,
		.gateway = gateway,
	};
}

bool dp_neighbours_are_on_link(const struct dp_neighbours *neighbours, struct qr_ip ip)
{
	return qr_ip_shares_prefix(ip, neighbours->ip, neighbours->prefix_bits) ||
	       qr_ip_is_link_local(ip);
}

struct qr_ip dp_neighbours_next_hop(const struct dp_neighbours *neighbours, struct qr_ip ip)
{
	if (qr_ip_is_none(neighbours->gateway) || dp_neighbours_are_on_link(neighbours, ip))
		return ip;
	return neighbours->gateway;
}

bool dp_neighbours_find(const struct dp_neighbours *neighbours, struct qr_ip next_hop,
			struct rte_ether_addr *ret_mac)
{
	uint64_t mac = 0;

	if (qr_ip_is_none(next_hop) || position_of(neighbours, next_hop, &mac) < 0 || mac == 0)
		return false;
	memcpy(ret_mac->addr_bytes, &mac, RTE_ETHER_ADDR_LEN);
	return true;
}

void dp_neighbours_want(struct dp_neighbours *neighbours, uint8_t core, struct qr_ip next_hop)
{
	struct dp_neighbour_wish *wish = &neighbours->wishes[core];

	/* W1 pairs with W4, W2 with W3. One that waits is served first: the next comes again. */
	if (__atomic_load_n(&wish->is_set, __ATOMIC_ACQUIRE)) /* W1 */
		return;
	wish->ip = next_hop;
	__atomic_store_n(&wish->is_set, true, __ATOMIC_RELEASE); /* W2 */
}

static bool is_free(const struct dp_neighbour *entry)
{
	return (entry->ip[0] | entry->ip[1]) == 0;
}

/** A place for a new neighbour: a free one, else the oldest that may go, else NULL. */
static struct dp_neighbour *place_for(struct dp_neighbours *neighbours, struct qr_ip ip)
{
	struct dp_neighbour *oldest = NULL;
	uint32_t i;

	for (i = 0; i < DP_NEIGHBOURS_MAX; i++) {
		struct dp_neighbour *entry = &neighbours->entries[(place_of(ip) + i) & MASK];

		if (is_free(entry))
			return entry;
		if (!entry->is_expected && (entry->mac == 0 || !entry->is_ours) &&
		    (oldest == NULL || entry->wanted_at < oldest->wanted_at))
			oldest = entry;
	}
	return oldest;
}

/** The entry of an address, made if need be; NULL when there is no room. */
static struct dp_neighbour *entry_for(struct dp_neighbours *neighbours, struct qr_ip ip,
				      qr_ns now_ns)
{
	uint64_t mac;
	int at = position_of(neighbours, ip, &mac);
	struct dp_neighbour *entry;

	if (at >= 0)
		return &neighbours->entries[at];
	entry = place_for(neighbours, ip);
	if (entry == NULL)
		return NULL;
	publish(entry, ip, 0);
	entry->ask_at = now_ns;
	entry->wanted_at = now_ns;
	entry->asked = 0;
	entry->is_ours = false;
	entry->is_expected = false;
	return entry;
}

void dp_neighbours_expect(struct dp_neighbours *neighbours, struct qr_ip ip)
{
	struct qr_ip next_hop = dp_neighbours_next_hop(neighbours, ip);
	struct dp_neighbour *entry =
		qr_ip_is_none(next_hop) ? NULL : entry_for(neighbours, next_hop, 0);

	if (entry == NULL)
		return;
	entry->is_ours = true;
	entry->is_expected = true;
}

void dp_neighbours_learn(struct dp_neighbours *neighbours, const struct dp_station *station,
			 qr_ns now_ns)
{
	uint64_t number = mac_to_number(&station->mac);
	struct dp_neighbour *entry;
	bool has_moved;

	if (qr_ip_is_none(station->ip))
		return;
	if (station->is_asking) {
		entry = entry_for(neighbours, station->ip, now_ns);
		if (entry != NULL)
			entry->wanted_at = now_ns;
	} else {
		uint64_t mac;
		int at = position_of(neighbours, station->ip, &mac);

		entry = at >= 0 ? &neighbours->entries[at] : NULL;
		if (entry != NULL && entry->asked == 0)
			entry = NULL; /* an answer that nobody asked for */
	}
	if (entry == NULL)
		return;
	/* Who asks may be mistaken or lie about itself: see at once who answers at the address. */
	has_moved = station->is_asking && entry->mac != 0 && entry->mac != number;
	publish(entry, station->ip, number);
	entry->asked = 0;
	entry->ask_at = has_moved ? now_ns : now_ns + CONFIRM_NS;
}

/** Datagrams of ours miss these. */
static void take_wishes(struct dp_neighbours *neighbours, qr_ns now_ns)
{
	for (size_t core = 0; core < RTE_DIM(neighbours->wishes); core++) {
		struct dp_neighbour_wish *wish = &neighbours->wishes[core];
		struct dp_neighbour *entry;
		struct qr_ip ip;

		if (!__atomic_load_n(&wish->is_set, __ATOMIC_ACQUIRE)) /* W3 */
			continue;
		ip = wish->ip;
		__atomic_store_n(&wish->is_set, false, __ATOMIC_RELEASE); /* W4 */
		entry = qr_ip_is_none(ip) ? NULL : entry_for(neighbours, ip, now_ns);
		if (entry == NULL)
			continue;
		entry->wanted_at = now_ns;
		entry->is_ours = true;
	}
}

/** One request more to this entry; it may have to give up what it knew. */
static void note_asked(struct dp_neighbour *entry, qr_ns now_ns)
{
	qr_ns pause = ASK_MIN_NS << RTE_MIN(entry->asked, 7u);

	if (entry->asked >= ASKED_MAX && entry->mac != 0)
		publish(entry, ip_of(entry), 0);
	if (entry->asked < UINT8_MAX)
		entry->asked++;
	/* A confirmed one is still in use: no hurry to doubt it. */
	if (entry->mac != 0 || pause > ASK_MAX_NS)
		pause = ASK_MAX_NS;
	entry->ask_at = now_ns + pause;
}

void dp_neighbours_ask_again(struct dp_neighbours *neighbours)
{
	for (size_t i = 0; i < DP_NEIGHBOURS_MAX; i++) {
		neighbours->entries[i].ask_at = 0;
		neighbours->entries[i].asked = 0;
	}
}

unsigned dp_neighbours_tick(struct dp_neighbours *neighbours, qr_ns now_ns, struct qr_ip *ret_ask,
			    unsigned max)
{
	unsigned count = 0;
	uint32_t i;

	take_wishes(neighbours, now_ns);
	for (i = 0; i < DP_NEIGHBOURS_MAX && count < max; i++) {
		struct dp_neighbour *entry = &neighbours->entries[i];

		if (is_free(entry) || now_ns < entry->ask_at)
			continue;
		if (entry->mac == 0 && !entry->is_expected &&
		    now_ns - entry->wanted_at > FORGET_NS) {
			publish(entry, (struct qr_ip){{0}}, 0);
			continue;
		}
		ret_ask[count++] = ip_of(entry);
		note_asked(entry, now_ns);
	}
	return count;
}
