/* The members of requests, each with the option that sets it on a command line. */
#include "control/shared/api/bodies.h"
#include "control/shared/base/change.h"
#include "control/shared/base/limits.h"
#include "control/shared/cluster/status_json.h"
#include "control/shared/registry/instance.h"

#include "consensus/base/configuration.h"

#define NODE(kind, name, ...) CTL_FIELD(kind, #name, struct ctl_node_request, name, ##__VA_ARGS__)
static const struct ctl_field addresses[] = {
	NODE(ADDRESS, host, .needed = true,
	     .about = "Address and port for clients, as 10.0.0.4:7100",
	     CTL_OPTION(NULL, "HOST:PORT", "give the node's address and port for clients")),
	NODE(ADDRESS, control, .about = "Of its control daemon; by default the client port + 80",
	     CTL_OPTION("control", "ADDRESS:PORT")),
	NODE(IP, link, .about = "IP address on the network between the nodes, where they have one",
	     CTL_OPTION("link", "IP")),
	{0}};
const struct ctl_resource ctl_api_addresses = {
	.name = "NodeAddresses", .fields = addresses, .is_body = true};

const struct ctl_resource ctl_api_balance = {
	.name = "Balance",
	.is_body = true,
	.fields = (const struct ctl_field[]){{"on", CTL_FIELD_FLAG, .needed = true, .unread = true,
					      CTL_OPTION(NULL, "on|off", "give 'on' or 'off'")},
					     {0}}};

const struct ctl_resource ctl_api_rebalance = {
	.name = "Rebalance",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		{.name = "replicas",
		 .kind = CTL_FIELD_WHOLE,
		 .size_bytes = sizeof(unsigned),
		 .max = QR_VOTERS_MAX,
		 .about = "Raise every partition to so many voters; default: keep their number",
		 CTL_OPTION("replicas", "N", .max = INT64_MAX,
			    .what = "a number: use only digits")},
		{0}}};

#define PILOT_TIME .unit = CTL_UNIT_MS, .min = 5000, .what = "a time from 5s to 30d, such as 15m"
#define PILOT(kind, name, ...)                                                                     \
	CTL_FIELD(kind, #name, struct ctl_autopilot_request, name, ##__VA_ARGS__)
static const struct ctl_field autopilot_fields[] = {
	PILOT(FLAG, on, .about = "Turning it off stops its running operation"),
	PILOT(WHOLE, dead_after_ms, .max = CTL_AUTOPILOT_TIME_MAX_MS,
	      .about = "At least 5,000; initially 15 minutes",
	      CTL_OPTION("dead-after", "TIME",
			 "a node that is missing for this long counts as dead (15 minutes)",
			 PILOT_TIME)),
	PILOT(WHOLE, pause_ms, .max = CTL_AUTOPILOT_TIME_MAX_MS,
	      .about = "Do nothing for this long, from now; 0 ends a pause",
	      CTL_OPTION("for", "TIME", "how long the pause lasts (4 hours)", PILOT_TIME)),
	{0}};
const struct ctl_resource ctl_api_autopilot_change = {
	.name = "AutopilotChange", .fields = autopilot_fields, .is_body = true};

/* Every later log gets higher group numbers, so a chosen number must leave enough of them. */
#define FIRST_GROUP_MAX 4000000000u

#define VALUE_WORD(help) "WORD", help
#define VALUE_NUMBER(help) "N", help
#define VALUE_SIZE(help) "SIZE", help "; a size such as 10G"
#define VALUE_DURATION(help) "TIME", help "; a time such as 7d or 12h"
#define TYPED_WORD NULL
#define TYPED_NUMBER NULL
#define TYPED_SIZE "a number of bytes, or a size such as \"10 GiB\""
#define TYPED_DURATION "a number of milliseconds, or a time such as \"7 days\""
/* In a merge patch (RFC 7396) null removes a member, so it restores the default. */
#define SETTING(name, kind, choices, limit, version, key, flag, label, help)                       \
	CTL_FIELD(kind, #name, struct ctl_log_request, settings.name, .none = true,                \
		  .words = (choices), .max = (limit), .typed = TYPED_##kind, .title = (label),     \
		  .about = (help), CTL_OPTION(flag, VALUE_##kind(help), CTL_UNIT_SETTING)),
#define LOG(kind, name, ...) CTL_FIELD(kind, #name, struct ctl_log_request, name, ##__VA_ARGS__)
#define PROPERTIES_ABOUT "Texts by name that only read back, 4 KiB in all; null removes one"
#define PROPERTIES "properties", CTL_FIELD_OBJECT, .about = PROPERTIES_ABOUT, .unread = true
const struct ctl_resource ctl_api_log_change = {
	.name = "Retention",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		LOG(WHOLE, partitions, .max = CTL_STATE_GROWN_MAX,
		    .about = "Add partitions up to this number. Most keys then go to another "
			     "partition, and their older records stay where they are",
		    CTL_OPTION("partitions", "N", .min = 1)),
		LOG(NODES, nodes, .typed = CTL_API_TYPED_NODES,
		    .about = "Where the added partitions may be; default: any node. Each has as "
			     "many replicas as partition 0 has voters",
		    CTL_OPTION("nodes", "N,M,...")),
		{PROPERTIES},
		QR_LOG_SETTINGS(QR_SETTING_SKIP, QR_SETTING_SKIP, SETTING){0}}};

static const struct ctl_field new_log[] = {
	LOG(TEXT, log, .needed = true,
	    .about = "Its name. One that begins with '-' can only be adopted"),
	LOG(TEXT, durability, .words = CTL_WORDS("quorum")),
	LOG(WHOLE, partitions, .max = CTL_STATE_GROWN_MAX,
	    .about = "All logs together have at most 32768",
	    CTL_OPTION("partitions", "N",
		       "how many; default 1, or the cluster's default_partitions", .min = 1)),
	LOG(WHOLE, replicas, .max = QR_VOTERS_MAX,
	    .about = "Of each partition. Without it and 'nodes': 3, or as many as there are "
		     "nodes",
	    CTL_OPTION("replicas", "N", "of each partition; default 3, or all nodes if fewer",
		       .min = 1)),
	LOG(NODES, nodes, .typed = CTL_API_TYPED_NODES,
	    .about = "Also as a text, such as \"1-3\". Where replicas may be; without 'replicas' "
		     "on each of them",
	    CTL_OPTION("nodes", "N,M,...",
		       "the nodes that may host replicas; without --replicas on each of them")),
	LOG(FLAG, adopt,
	    .about = "Create nothing, and wait until the daemons have read the log back from the "
		     "nodes, after the control log was lost or restored. Use it with 'log' only",
	    CTL_OPTION("adopt", NULL, "wait until a log is read back from the nodes")),
	LOG(WHOLE, first_group, .max = FIRST_GROUP_MAX,
	    .about = "Use the files that 'quorate restore --log' has created for all of 'nodes'. "
		     "It needs the right to administer nodes",
	    CTL_OPTION("first-group", "N", .min = 1, .max = UINT32_MAX)),
	{PROPERTIES},
	QR_LOG_SETTINGS(QR_SETTING_SKIP, SETTING, SETTING){0}};
const struct ctl_resource ctl_api_new_log = {.name = "NewLog", .fields = new_log, .is_body = true};

#define TRIM(name, limit, text)                                                                    \
	CTL_FIELD(WHOLE, #name, struct ctl_trim_request, name, .max = (limit), .about = (text))
static const struct ctl_field trim_fields[] = {
	TRIM(before_offset, INT64_MAX,
	     "The first offset to keep, at most the end. A log with several partitions needs "
	     "'partition'"),
	TRIM(before_ns, INT64_MAX,
	     "Instead: the first append time to keep, in nanoseconds since 1970; not in the "
	     "future"),
	TRIM(partition, CTL_STATE_GROWN_MAX - 1, "Default: all"),
	{0}};
const struct ctl_resource ctl_api_trim = {.name = "Trim", .fields = trim_fields, .is_body = true};

#define RESTORE(kind, name, ...)                                                                   \
	CTL_FIELD(kind, #name, struct ctl_restore_request, name, ##__VA_ARGS__)
const struct ctl_resource ctl_api_restore = {
	.name = "LogRestore",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		RESTORE(WHOLE, at_ns,
			.about = "The time, since 1970. Default: the deletion of the last log of "
				 "this name, or else the newest time in the archive",
			CTL_OPTION("at", "TIME",
				   "the log as it was then, such as 10m or 2027-01-31T12:00Z",
				   CTL_UNIT_MOMENT)),
		RESTORE(TEXT, as, .about = "The name of the restored log; default: the old name",
			CTL_OPTION("as", "NEW")),
		RESTORE(FLAG, no_retention,
			.about = "Leave out the limit of size too, and not only that of age",
			CTL_OPTION("no-retention")),
		RESTORE(FLAG, keep_retention,
			.about = "Keep all limits, even if they delete restored records at once",
			CTL_OPTION("keep-retention")),
		{0}}};

/* Only the verb is read into a struct. The control state checks the other members. */
#define LATER(k, n, text, ...)                                                                     \
	{                                                                                          \
		.name = (n), .kind = CTL_FIELD_##k, .about = (text), .unread = true, ##__VA_ARGS__ \
	}
static const struct ctl_field change_fields[] = {
	{.name = "verb",
	 .kind = CTL_FIELD_TEXT,
	 .needed = true,
	 .words = ctl_change_verbs,
	 .about = "add: as learners, voters once they have kept up. promote: at once. replace: "
		  "'old' leaves when the new one is filled. transfer: leadership"},
	LATER(NODES, "nodes",
	      "Also as a text, such as \"1-3\". The nodes to change. transfer: the new leader; "
	      "without it, any other voter",
	      .typed = CTL_API_TYPED_NODES),
	LATER(NODE, "old", "replace: the voter that leaves"),
	LATER(WHOLE, "partition", "Null, or without it: all", .none = true),
	LATER(FLAG, "learner", "add: they stay learners"),
	LATER(REAL, "kept_up_s", "How long a node keeps up before it votes; default 3"),
	LATER(NODES, "force",
	      "Repeat all of 'nodes' (replace: or 'old') to force the change even if they are "
	      "unreachable or lack room; other numbers force nothing. The risk is in the plan"),
	{0}};
const struct ctl_resource ctl_api_change = {
	.name = "MemberChange", .fields = change_fields, .is_body = true};

#define DURATION .unit = CTL_UNIT_MS, .what = "a duration: give one such as 30s or 7d"
#define ARCHIVE(kind, name, ...)                                                                   \
	CTL_FIELD(kind, #name, struct ctl_archive_request, name, __VA_ARGS__)
const struct ctl_resource ctl_api_archive_settings = {
	.name = "ArchiveSettings",
	.about = "While the archive is on, an absent member keeps its value",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		ARCHIVE(TEXT, url, .needed = true, .about = "Of a bucket or a directory",
			CTL_OPTION(NULL, "URL", "name a bucket or a directory")),
		ARCHIVE(TEXT, key, .about = "The archive key: 64 hexadecimal digits"),
		ARCHIVE(WHOLE, interval_ms, .about = "Between rounds; at first 30 seconds",
			CTL_OPTION("interval", "TIME", DURATION)),
		ARCHIVE(WHOLE, window_ms, .about = "How far back restores reach; at first 7 days",
			CTL_OPTION("window", "TIME", DURATION)),
		ARCHIVE(FLAG, new_timeline,
			.about = "Upload everything again, as a new URL or key does",
			CTL_OPTION("new-timeline", NULL,
				   "upload everything again, if the archive is damaged; 'log "
				   "restore' then reaches no earlier time")),
		{0}}};

const struct ctl_resource ctl_api_mode = {
	.name = "Mode",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		CTL_FIELD(WORD, "mode", struct ctl_mode_request, mode, .needed = true,
			  .words = ctl_status_modes, .about = "It only rises",
			  CTL_OPTION("mode", "both|required", "how far to go; default required")),
		{0}}};

const struct ctl_resource ctl_api_new_token = {
	.name = "NewToken",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		CTL_FIELD(TEXT, "subject", struct ctl_token_request, subject,
			  .about = "user:NAME or client:NAME; by default the caller"),
		CTL_FIELD(WHOLE, "life_s", struct ctl_token_request, life_s,
			  .max = CTL_IDENTITY_TOKEN_LIFE_MS / 1000, .about = "By default a day",
			  CTL_OPTION("life", "TIME", "how long it is valid; default a day",
				     CTL_UNIT_SECONDS, .min = 1, .max = INT64_MAX,
				     .what = "a lifetime: give a time such as 10m or 30d")),
		{0}}};

const struct ctl_resource ctl_api_revocation = {
	.name = "Revocation",
	.about = "One of the three",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		CTL_FIELD(TEXT, "id", struct ctl_revocation_request, id,
			  .about = "The jti of a token of any issuer", CTL_OPTION("id", "ID")),
		CTL_FIELD(TEXT, "token", struct ctl_revocation_request, token,
			  .about = "An access token of ours"),
		CTL_FIELD(TEXT, "subject", struct ctl_revocation_request, subject,
			  .about = "All tokens, logins and tickets that it has now"),
		{0}}};

#define NEW_CHECK(X)                                                                               \
	X(WORD, kind, "", , .needed = true, .words = CTL_WORDS("ttl", "http", "tcp"))              \
	X(WHOLE, ttl_ms,                                                                           \
	  "ttl: critical after this long without a renewal. Durations may be texts such as "       \
	  "\"10s\"",                                                                               \
	  , .typed = "a duration")                                                                 \
	X(TEXT, ttl, "For ttl_ms, as \"10s\"", )                                                   \
	X(TEXT, interval, "For interval_ms", )                                                     \
	X(TEXT, timeout, "For timeout_ms", )                                                       \
	X(TEXT, path, "http: what the daemon GETs at the instance's address; \"/\"", )             \
	X(WHOLE, interval_ms, "http, tcp: 10 s", , .typed = "a duration")                          \
	X(WHOLE, timeout_ms, "http, tcp: 2 s, and at most the interval", , .typed = "a duration")  \
	X(WHOLE, failures, "http, tcp: this many in a row make the instance critical; default 3",  \
	  , .max = CTL_CHECK_STREAK_MAX)                                                           \
	X(WHOLE, passes, "http, tcp: this many in a row make it pass; default 1", ,                \
	  .max = CTL_CHECK_STREAK_MAX)
static const struct ctl_resource new_check = CTL_RESOURCE("NewCheck", NEW_CHECK, .is_body = true);

#define REGISTRATION(X)                                                                            \
	X(TEXT, address, "An IP address or a host name", , .needed = true)                         \
	X(WHOLE, port, "", , .needed = true, .max = UINT16_MAX)                                    \
	X(WORD, scheme, "http, if absent", , .words = ctl_instance_schemes)                        \
	X(WHOLE, weight, "Its share of the calls, from 1; default 1", ,                            \
	  .max = CTL_INSTANCE_WEIGHT_MAX,                                                          \
	  CTL_OPTION("weight", "N", .max = UINT32_MAX,                                             \
		     .what = "a weight: give a number such as 1 or 10"))                           \
	X(TEXT, zone, "", ,                                                                        \
	  CTL_OPTION("zone", "ZONE", "daemons prefer instances of their own zone"))                \
	X(LIST, tags, "64 at most, of 128 bytes each", ,                                           \
	  CTL_OPTION("tag", "TAG", "for lookups; may be repeated"))                                \
	X(OBJECT, metadata, "Texts: 64 at most, of 1024 bytes each", )                             \
	X(OBJECT, check, "Without one the instance always passes", , .of = &new_check)             \
	X(TEXT, remove_after, "For remove_after_ms, as \"10m\"", )                                 \
	X(WHOLE, remove_after_ms,                                                                  \
	  "Remove it after it has been critical this long; 0: never; default one hour", ,          \
	  .typed = "a duration")
const struct ctl_resource ctl_api_registration =
	CTL_RESOURCE("Registration", REGISTRATION, .is_body = true, .about = "8 KiB at most");
