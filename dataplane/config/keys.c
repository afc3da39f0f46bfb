/*
 * The table of keys and how a name is looked up in it. Constant: no state.
 *
 * Adding a key is one row here, one field in config.h and one row in
 * docs/reference/configuration.md (a test fails without it).
 */
#include "dataplane/config/keys.h"
#include "consensus/base/text.h"

#include <string.h>
#include <strings.h>

#define KIB ((uint64_t)1 << 10)
#define MIB ((uint64_t)1 << 20)
#define GIB ((uint64_t)1 << 30)
#define TIB ((uint64_t)1 << 40)

#define DISTANCE_MAX 3 /* edits between a mistyped name and the one that was meant */

static const char *const profile_words[] = {"dev", "lab", "bare-metal", NULL};
static const char *const idle_words[] = {"adaptive", "poll", "thrifty", NULL};
static const char *const link_words[] = {"ring",   "memif", "host", "af_packet",
					 "af_xdp", "pci",   NULL};
/* The default is empty, and so a node with one device prints no bond. */
static const char *const bond_words[] = {"", "active-backup", "lacp", NULL};
static const char *const speed_words[] = {"",	 "1G",	 "10G",	 "25G", "40G",
					  "50G", "100G", "200G", NULL};
static const char *const fec_words[] = {"", "off", "auto", "baser", "rs", NULL};
static const char *const mode_words[] = {"off", "both", "required", NULL};

_Static_assert(DP_PROFILE_BARE_METAL == 2 && DP_IDLE_THRIFTY == 2 && DP_LINK_PCI == 5 &&
		       WIRE_DURABLE_MEMORY == 1 && SEAL_MODE_REQUIRED == 2 && DP_BOND_LACP == 2 &&
		       DP_SPEED_200G == 7 && DP_FEC_RS == 4,
	       "words stand in the order of their enumerations");

#define FIELD(type, member)                                                                        \
	{                                                                                          \
		offsetof(struct type, member), sizeof(((struct type *)NULL)->member)               \
	}
#define PROCESS(section_name, key_name, kind_name, member)                                         \
	.section = (section_name), .name = (key_name), .scope = DP_SCOPE_PROCESS,                  \
	.kind = DP_KIND_##kind_name, .field = FIELD(dp_config, member)
#define NODE(key_name, kind_name, member)                                                          \
	.section = "node", .name = (key_name), .scope = DP_SCOPE_NODE,                             \
	.kind = DP_KIND_##kind_name, .field = FIELD(dp_node_config, member)
#define LOG(key_name, kind_name, member)                                                           \
	.section = "log", .name = (key_name), .scope = DP_SCOPE_LOG, .kind = DP_KIND_##kind_name,  \
	.field = FIELD(dp_log_config, member)
#define AT_MOST(max, bound) ((max) != 0 && (max) < (bound) ? (max) : (bound))
#define LIMITS_WORD(limit)
#define LIMITS_NUMBER(limit) .max = AT_MOST(limit, UINT32_MAX)
#define LIMITS_SIZE(limit) .max = AT_MOST(limit, 1024 * TIB), .multiple = 1
#define LIMITS_DURATION(limit)                                                                     \
	.max = AT_MOST(limit, 36500 * QR_DAY / QR_MS) * QR_MS, .multiple = QR_MS
#define SETTING(name, kind, choices, limit, version, key, option, title, text)                     \
	{LOG(key, kind, settings.name), .words = (choices), .help = (text), LIMITS_##kind(limit)},

static const struct dp_config_key keys[] = {
	{PROCESS("cluster", "name", NAME, cluster), .fallback = "quorate",
	 .help = "the cluster's name; datagrams and data directories of another one are refused"},
	{PROCESS("cluster", "profile", WORD, profile), .words = profile_words, .fallback = "dev",
	 .help = "dev: no privileges, processes of one machine; lab: a kernel interface; "
		 "bare-metal: a NIC of its own"},
	{PROCESS("cluster", "removed", NODES, removed),
	 .help = "nodes that 'quorate node remove' has removed: the file may name them without a "
		 "section"},

	{PROCESS("dataplane", "idle", WORD, idle), .second = FIELD(dp_config, idle_is_set),
	 .words = idle_words,
	 .help = "what an idle core does: poll briefly and then sleep, keep polling, or sleep at "
		 "once"},
	{PROCESS("dataplane", "link", WORD, link), .second = FIELD(dp_config, link_is_set),
	 .words = link_words, .help = "what carries datagrams between nodes"},
	{PROCESS("dataplane", "cores", NUMBER, cores), .min = 1, .max = 16, .fallback = "1",
	 .help = "replication cores of a node; a group runs on core (group modulo cores)"},
	{PROCESS("dataplane", "lcores", NUMBER, lcores), .max = 64, .fallback = "0",
	 .help = "polling threads of the process; 0: one for each replication core hosted"},
	{PROCESS("dataplane", "lcore_list", CPUS, lcore_list), .fallback = "",
	 .help = "CPUs that the polling threads are pinned to, in order; empty: not pinned"},
	{PROCESS("dataplane", "peer_port", NUMBER, peer_port), .min = 1024, .max = 65000,
	 .fallback = "7000", .help = "UDP port of core 0 between nodes; core c is at this + c"},
	{PROCESS("dataplane", "run_dir", PATH, run_dir), .max = DP_CONFIG_RUN_DIR_MAX,
	 .help = "directory of the sockets: memif, telemetry, administration"},
	{PROCESS("dataplane", "datagram_max", SIZE, datagram_max_bytes), .min = 0, .max = 16384,
	 .multiple = 1,
	 .help = "bytes of the largest datagram between nodes, UDP payload; from 1280"},
	{PROCESS("dataplane", "election_timeout_ms", NUMBER, election_timeout_ms), .min = 0,
	 .max = 60000, .help = "the least milliseconds without a leader before an election"},
	{PROCESS("dataplane", "heartbeat_ms", NUMBER, heartbeat_ms), .min = 0, .max = 20000,
	 .help = "milliseconds between heartbeats; at most a third of election_timeout_ms"},
	{PROCESS("dataplane", "family", TEXT, family), .fallback = "",
	 .help = "which address of a node's host name counts if it has both: ipv4, ipv6, or the "
		 "family of the address given here"},

	{PROCESS("storage", "direct_io", SWITCH, direct_io), .fallback = "on",
	 .help = "off: through the page cache, for file systems without O_DIRECT; durable, slower"},
	{PROCESS("storage", "segment", SIZE, segment_bytes), .min = MIB,
	 .max = DP_CONFIG_SEGMENT_MAX_BYTES, .multiple = QR_BLOCK_BYTES, .fallback = "64M",
	 .help = "bytes of a segment file; whole strides"},
	{PROCESS("storage", "stride", SIZE, stride_bytes), .min = 64 * KIB,
	 .max = DP_CONFIG_STRIDE_MAX_BYTES, .multiple = QR_BLOCK_BYTES, .fallback = "8M",
	 .help = "no entry crosses a multiple of this; holds entry_max + record_max + 8K"},
	{PROCESS("storage", "window", SIZE, window_bytes), .min = 128 * KIB, .max = 4 * GIB,
	 .multiple = QR_BLOCK_BYTES, .fallback = "16M",
	 .help = "memory of a group's log window; at least two whole strides"},
	{PROCESS("storage", "windows", NUMBER, windows), .min = 1, .max = 1024, .fallback = "16",
	 .help = "log windows of a core; when more of its partitions are written at a time, they "
		 "share them"},
	{PROCESS("storage", "segments_ahead", NUMBER, segments_ahead), .min = 1, .max = 64,
	 .fallback = "4",
	 .help = "segments that are allocated on the disk after the end of a busy partition"},
	{PROCESS("storage", "ready", SIZE, ready_bytes), .min = 256 * KIB, .max = 256 * GIB,
	 .multiple = QR_BLOCK_BYTES, .fallback = "256K",
	 .help = "bytes kept ready after the end of a partition that is hardly used: the disk "
		 "space of an empty one"},
	{PROCESS("storage", "pack", SWITCH, pack), .fallback = "on",
	 .help = "on: store small entries without their padding once they are committed"},
	{PROCESS("storage", "erase_expired", SWITCH, erase_expired), .fallback = "off",
	 .help = "on: zero the files of expired records before they are reused, which can double "
		 "the bytes written"},
	{PROCESS("storage", "journal", NUMBER, journal_partitions), .min = 0, .max = 4096,
	 .fallback = "8",
	 .help = "when so many partitions of a core are written within a second, their small "
		 "writes share its journal; 0: no journal"},
	{PROCESS("storage", "write_depth", NUMBER, write_depth), .min = 1, .max = 32,
	 .fallback = "4", .help = "disk writes in flight of a group"},
	{PROCESS("storage", "write_max", SIZE, write_max_bytes), .min = QR_BLOCK_BYTES,
	 .max = 64 * MIB, .multiple = QR_BLOCK_BYTES, .fallback = "1M",
	 .help = "bytes up to which neighbouring entries become one write"},
	{PROCESS("storage", "entry_max", SIZE, entry_max_bytes), .min = QR_BLOCK_BYTES,
	 .max = DP_CONFIG_ENTRY_MAX_BYTES, .multiple = 1, .fallback = "1M",
	 .help = "bytes at which an entry closes"},
	{PROCESS("storage", "record_max", SIZE, record_max_bytes), .min = 64,
	 .max = DP_CONFIG_ENTRY_MAX_BYTES, .multiple = 1, .fallback = "1M",
	 .help = "bytes of the largest record"},
	{PROCESS("storage", "sessions", NUMBER, sessions_max), .min = 16, .max = 65536,
	 .fallback = "4096",
	 .help = "producers' sessions of a group; a client that leaves frees its own; when none is "
		 "free, the one that was idle longest expires"},
	{PROCESS("storage", "snapshot", SIZE, snapshot_bytes), .min = MIB, .max = 64 * GIB,
	 .multiple = QR_BLOCK_BYTES, .fallback = "128M",
	 .help = "bytes of a partition's log between two snapshots; a start reads at most about as "
		 "much"},
	{PROCESS("storage", "fill", SIZE, fill_bytes), .min = 0, .max = 4 * GIB, .multiple = 1,
	 .fallback = "128M",
	 .help = "bytes a second that a core sends to replicas that lag far behind, on top of what "
		 "is newly appended; 0: no bound"},
	{PROCESS("storage", "scrub", SIZE, scrub_bytes), .min = 0, .max = GIB, .multiple = 1,
	 .fallback = "8M",
	 .help = "bytes a second of each core's logs that are read to find damage; 0: none"},

	{PROCESS("control", "nodes", NODES, control_nodes),
	 .help = "nodes that hold the control log, seven at most; the others host it on standby"},
	{PROCESS("control", "spare", NUMBER, spare), .second = FIELD(dp_config, spare_is_set),
	 .max = 1024,
	 .help = "partitions per core that you expect to create while the nodes run: a hint, and "
		 "no "
		 "limit"},
	{PROCESS("control", "default_partitions", NUMBER, default_partitions), .min = 1,
	 .max = 1024, .fallback = "1",
	 .help = "partitions of a new log whose creator names no number"},
	{PROCESS("control", "default_retention_bytes", SIZE, default_retention_bytes),
	 .max = 1024 * TIB, .multiple = 1, .fallback = "0",
	 .help = "retention_bytes of a new log whose creator names none"},
	{PROCESS("control", "default_retention_age", DURATION, default_retention_age_ms),
	 .max = 36500 * QR_DAY, .multiple = QR_MS, .fallback = "0",
	 .help = "retention_age of a new log whose creator names none"},
	{PROCESS("control", "archive_credentials", PATH, archive_credentials), .fallback = "",
	 .stays_relative = true,
	 .help = "the file with the credentials of the archive's bucket; by default "
		 "archive.credentials beside the configuration file, if that exists"},

	{PROCESS("security", "key", PATH, security_key_named), .fallback = "cluster.key",
	 .stays_relative = true,
	 .help = "the file of the cluster's keys; a relative path begins at the configuration "
		 "file"},
	{PROCESS("security", "mode", WORD, security_mode), .words = mode_words,
	 .help = "off: nodes serve any client; both: nodes encrypt, and still serve any client; "
		 "required: nodes serve only holders of the key or of a ticket"},
	{PROCESS("security", "ticket_life", DURATION, ticket_life_ms), .min = 1000 * QR_MS,
	 .max = 7 * QR_DAY, .multiple = QR_MS, .fallback = "1h",
	 .help = "how long a client's ticket lasts; the library renews it"},
	{PROCESS("security", "url", TEXT, security_url), .fallback = "",
	 .help = "the public address of the control daemons, which their tokens name as issuer"},

	{PROCESS("tls", "names", TEXT, tls_names), .fallback = "",
	 .help = "further host names and addresses of this machine's daemon and gateway, with "
		 "commas between"},
	{PROCESS("tls", "certificate", PATH, tls_certificate), .fallback = "",
	 .help = "PEM file with their certificate chain; empty: the cluster issues one"},
	{PROCESS("tls", "key", PATH, tls_key), .fallback = "",
	 .help = "PEM file with that certificate's private key"},
	{PROCESS("tls", "ca", PATH, tls_ca), .fallback = "",
	 .help = "PEM file with the authority of such certificates, by which the gateway trusts "
		 "other machines' daemons"},
	{PROCESS("tls", "client_ca", PATH, tls_client_ca), .fallback = "",
	 .help = "PEM file with the authorities of clients' certificates, and their revocation "
		 "lists"},

	{PROCESS("services", "allow", NETWORKS, services_allow),
	 .help = "networks that the control daemons may connect to, to check and call services"},
	{PROCESS("services", "ca", PATH, services_ca), .fallback = "",
	 .help = "PEM file of authorities that sign the certificates of https instances"},
	{PROCESS("services", "directory", PATH, services_directory), .fallback = "",
	 .help = "directory of JSON files with services that this machine's daemon registers"},

	{NODE("data", PATH, data), .second = FIELD(dp_node_config, data_anchor_bytes),
	 .fallback = NULL, .help = "the node's data directory"},
	{NODE("host", ENDPOINT, host_ip), .second = FIELD(dp_node_config, host_port),
	 .help = "address and port for clients (kernel UDP); core c is at the port + c"},
	{NODE("device", DEVICES, device), .fallback = "",
	 .help = "lab: the interface's name; bare-metal: the PCI address, as 0000:3b:00.0, and two "
		 "with a comma form a bond"},
	{NODE("bond", WORD, bond), .words = bond_words, .fallback = "",
	 .help = "how two devices work together; empty: active-backup"},
	{NODE("speed", WORD, speed), .words = speed_words, .fallback = "",
	 .help = "bare-metal: the link's fixed speed in bits a second; empty: negotiated"},
	{NODE("fec", WORD, fec), .words = fec_words, .fallback = "",
	 .help = "bare-metal: the link's forward error correction; empty: the card's own choice"},
	{NODE("device_args", TEXT, device_args), .fallback = "",
	 .help = "bare-metal: arguments for the card's DPDK driver, as KEY=VALUE,KEY=VALUE"},
	{NODE("address", NETWORK, ip), .second = FIELD(dp_node_config, prefix_bits), .fallback = "",
	 .help = "IP address and network on the device, as 10.0.0.1/24 or fd00::1/64"},
	{NODE("gateway", IP, gateway), .fallback = "",
	 .help = "router on that network, or its link-local address; empty: every address is on "
		 "the link"},
	{NODE("vlan", NUMBER, vlan), .max = 4094, .fallback = "0",
	 .help = "VLAN tag on the device; 0: untagged"},
	{NODE("priority", NUMBER, priority), .max = 100, .fallback = "50",
	 .help = "how readily this node leads, 0..100; a higher one stands for election earlier"},
	{NODE("control", ENDPOINT, control_ip), .second = FIELD(dp_node_config, control_port),
	 .help = "HTTP address of the node's control daemon"},
	{NODE("advertise", ENDPOINT, advertise.ip), .second = FIELD(dp_node_config, advertise.port),
	 .fallback = "",
	 .help = "where clients outside a NAT reach host; core c is at the port + c"},
	{NODE("advertise_control", ENDPOINT, advertise_control.ip),
	 .second = FIELD(dp_node_config, advertise_control.port), .fallback = "",
	 .help = "where those clients reach the control daemon; empty: advertise, its port + 80"},
	{NODE("dns", ENDPOINT, dns_ip), .second = FIELD(dp_node_config, dns_port), .fallback = "",
	 .help = "where that daemon answers DNS queries for services, from any client; empty: it "
		 "does not"},
	{NODE("kafka", ENDPOINT, kafka.ip), .second = FIELD(dp_node_config, kafka.port),
	 .fallback = "", .help = "where the node's Kafka gateway listens; empty: it has none"},
	{NODE("advertise_kafka", TEXT, advertise_kafka), .fallback = "",
	 .help = "the host name or address, and the port, at which Kafka's clients reach that "
		 "gateway; empty: kafka"},
	{NODE("zone", TEXT, zone), .fallback = "",
	 .help = "calls through that daemon prefer instances of this zone"},
	{NODE("rack", NAME, rack),
	 .help = "the rack or availability zone; a partition's replicas go to different ones"},
	{NODE("loopback", IP, loopback), .fallback = "",
	 .help = "a loopback address at which the node and its daemon listen too, on the ports of "
		 "host and control"},
	{NODE("generation", NUMBER, generation), .min = 1, .max = UINT32_MAX,
	 .help = "written by 'quorate node join' if the node's number had an earlier holder; never "
		 "change it"},
	{NODE("had_replicas", NUMBER, had_replicas), .min = 1, .max = UINT32_MAX,
	 .help = "written by 'quorate node join' for a node that joins again; its empty directory "
		 "then counts as lost"},

	{LOG("partitions", NUMBER, partitions), .min = 1, .max = 1024, .fallback = "1",
	 .help = "partitions; each is one consensus group with its own order"},
	{LOG("replicas", NODES, replicas),
	 .help = "nodes that hold the log when it is created; later, 'quorate member' changes "
		 "them"},
	{LOG("standby", NODES, standby),
	 .help = "nodes that can join the log later, with 'quorate member add'; until then they "
		 "hold none of it"},
	{LOG("renamed_from", NAME, renamed_from),
	 .help = "the section's previous name; the log keeps its records under the new one"},
	QR_LOG_SETTINGS(SETTING, SETTING, SETTING)};

#define KEY_COUNT (sizeof(keys) / sizeof(keys[0]))

_Static_assert(KEY_COUNT <= DP_CONFIG_KEYS_MAX, "the parser has a flag for each key");

const struct dp_config_key *dp_config_keys(uint32_t *ret_count)
{
	*ret_count = (uint32_t)KEY_COUNT;
	return keys;
}

const struct dp_config_key *dp_config_key_find(const char *section, const char *name)
{
	for (size_t i = 0; i < KEY_COUNT; i++) {
		if (strcmp(keys[i].section, section) == 0 && strcasecmp(keys[i].name, name) == 0)
			return &keys[i];
	}
	return NULL;
}

const char *dp_config_key_nearest(const char *section, const char *name)
{
	const char *nearest = NULL;
	unsigned best = DISTANCE_MAX + 1;

	for (size_t i = 0; i < KEY_COUNT; i++) {
		const char *candidate = section != NULL ? keys[i].name : keys[i].section;
		unsigned edits = qr_text_distance(candidate, name);

		if (edits < best && edits < strlen(candidate) &&
		    (section == NULL || strcmp(keys[i].section, section) == 0)) {
			best = edits;
			nearest = candidate;
		}
	}
	return nearest;
}
