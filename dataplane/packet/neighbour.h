/*
 * Who is where on an Ethernet link: a bounded table, fed by ARP (arp.h) or NDP (ndp.h).
 *
 * What is believed: an answer to what we asked, and the sender of a request that is addressed to us
 * (it is about to talk to us, and says where it is). Announcements nobody asked for change nothing.
 *
 * Entries never vanish under traffic: one that is confirmed is asked for again after a while and
 * used meanwhile; only when several requests go unanswered it is unresolved again.
 *
 * Threads: the owner of queue 0 owns the table. Other cores may look up and want.
 */
#ifndef DP_PACKET_NEIGHBOUR_H
#define DP_PACKET_NEIGHBOUR_H

#include "consensus/base/ip.h"

#include <rte_ether.h>

#define DP_NEIGHBOURS_MAX 64
#define DP_NEIGHBOURS_CORES 16

struct dp_neighbour {
	/* Read by all cores: see `publish` for the order. */
	uint32_t version; /* odd: the address is being replaced */
	uint64_t ip[2];	  /* all zeros: free */
	uint64_t mac;	  /* 0: unresolved */
	/* The owner's. */
	qr_ns ask_at;	 /* when to send the next request */
	qr_ns wanted_at; /* last time a datagram was for it, or it spoke to us */
	uint8_t asked;	 /* requests without an answer */
	bool is_ours;	 /* a datagram of ours missed it once; not only somebody that spoke to us */
	bool is_expected; /* it is never given up */
};

/** An address that another core misses: it fills it and sets the flag, the next tick takes it. */
struct dp_neighbour_wish {
	bool is_set;
	struct qr_ip ip;
};

struct dp_neighbours {
	struct qr_ip ip; /* ours */
	uint8_t prefix_bits;
	struct qr_ip gateway; /* or none */
	struct dp_neighbour_wish wishes[DP_NEIGHBOURS_CORES];
	struct dp_neighbour entries[DP_NEIGHBOURS_MAX];
};

/** What a station says of itself, checked. */
struct dp_station {
	struct qr_ip ip; /* none: it wants to know whether our address is taken */
	struct rte_ether_addr mac;
	bool is_asking; /* for us; otherwise it answers */
};

/** @param gateway  or none. */
void dp_neighbours_init(struct dp_neighbours *neighbours, struct qr_ip ip, uint8_t prefix_bits,
			struct qr_ip gateway);

/** There will be datagrams for `ip`: ask before the first one. Before the first tick. */
void dp_neighbours_expect(struct dp_neighbours *neighbours, struct qr_ip ip);

/** Whether an address is on our network, or link-local (RFC 4291 §2.5.6). */
bool dp_neighbours_are_on_link(const struct dp_neighbours *neighbours, struct qr_ip ip);
/** Whom to hand a datagram for `ip`: itself or the gateway. */
struct qr_ip dp_neighbours_next_hop(const struct dp_neighbours *neighbours, struct qr_ip ip);
/** @return false when it is not known (yet). Any core. */
bool dp_neighbours_find(const struct dp_neighbours *neighbours, struct qr_ip next_hop,
			struct rte_ether_addr *ret_mac);
/** A datagram missed it: ask at the next tick. Any core, with its own number. */
void dp_neighbours_want(struct dp_neighbours *neighbours, uint8_t core, struct qr_ip next_hop);

/** Believe a station, if it may be believed. */
void dp_neighbours_learn(struct dp_neighbours *neighbours, const struct dp_station *station,
			 qr_ns now_ns);
/** Ask every neighbour at the next tick. What is known of them stays in use. */
void dp_neighbours_ask_again(struct dp_neighbours *neighbours);
/** Whom to ask now. @return how many of `ret_ask` were written. */
unsigned dp_neighbours_tick(struct dp_neighbours *neighbours, qr_ns now_ns, struct qr_ip *ret_ask,
			    unsigned max);

#endif
