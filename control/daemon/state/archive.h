/* The archive's part of the control state (docs/formats/control.md). */
#ifndef CTL_STATE_ARCHIVE_H
#define CTL_STATE_ARCHIVE_H

#include "control/daemon/state/state.h"

#define CTL_ARCHIVE_ID_BYTES 17 /* 16 hexadecimal digits and a zero */
#define CTL_ARCHIVE_URL_BYTES 1024
#define CTL_ARCHIVE_PROBLEM_BYTES 768
#define CTL_ARCHIVE_KEY_PURPOSE "archive key" /* for ctl_gate_seal */

/** What a node's daemon has last reported in this timeline. */
struct ctl_archive_node {
	qr_node node;				 /* 0: it has not reported */
	char directory[CTL_ARCHIVE_ID_BYTES];	 /* the id of its data directory */
	bool is_admitted;			 /* that directory may write to the timeline */
	bool has_result;			 /* of a round since the last archive.enable */
	char problem[CTL_ARCHIVE_PROBLEM_BYTES]; /* empty: that round succeeded */
};

struct ctl_state_archive {
	char url[CTL_ARCHIVE_URL_BYTES];
	char cluster[WIRE_NAME_MAX + 1]; /* the name under which it was enabled */
	char timeline[CTL_ARCHIVE_ID_BYTES];
	char restored[CTL_ARCHIVE_ID_BYTES]; /* the last restore that began a timeline, or empty */
	char key[192];			     /* sealed under the cluster's key */
	uint32_t key_id;
	uint64_t interval_ms;
	uint64_t window_ms;
	uint64_t changed;   /* one past the last record that set the fields above */
	uint64_t begun_ms;  /* when the timeline began */
	uint64_t newest_ms; /* the latest restorable time in any report */
	struct ctl_archive_node nodes[QR_NODE_MAX + 1]; /* by number */
};

/** Returns NULL while the archive is off. */
const struct ctl_state_archive *ctl_state_archive(const struct ctl_state *state);
/** The timeline's id as a number; 0 while the archive is off. */
uint64_t ctl_state_archive_timeline(const struct ctl_state *state);
/** True for 16 lower-case hexadecimal digits. */
bool ctl_archive_is_id(const char *text);

#endif
