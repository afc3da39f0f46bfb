/* The commands of quorate-log, and what they print with. */
#ifndef CTL_RECOVERY_TOOL_H
#define CTL_RECOVERY_TOOL_H

#include "consensus/base/log_settings.h"
#include "consensus/seal/keyring.h"
#include "control/recovery/replica/replica.h"

#define TOOL_DIRECTORIES_MAX 16
#define TOOL_FIRST_GROUP_MAX 4000000000u /* the most that the API accepts for a restored log */
/* A running node notes a commit in its slots within a second, and the journal adds another. */
#define TOOL_LAG_NS (3 * QR_SECOND)
#define TOOL_RECENT_NS (300 * QR_SECOND) /* a restore asks before it cuts further back */

/** What a restore does for whole transactions. */
enum tool_cut {
	TOOL_CUT_DEFAULT,
	TOOL_CUT_WHOLE,	  /* cut as far back as necessary */
	TOOL_CUT_PARTIAL, /* cut as by default, and accept what stays torn */
	TOOL_CUT_NONE,
};

struct tool_options {
	const char *command;
	unsigned help; /* the flags of argp_help; 0 unless the user asks for help */
	uint32_t operand_count;
	const char *operands[TOOL_DIRECTORIES_MAX]; /* directories; of `restore` files and one */
	bool group_given;
	qr_group group;
	qr_index from;
	uint64_t count; /* dump: at most that many; 0: all */
	bool json;
	const char *output;   /* backup: NULL: standard output */
	bool majority_lost;   /* backup: take what nobody can say was committed, too */
	bool up_to_damage;    /* backup: likewise, and a log that nobody can mend ends there */
	bool local_only;      /* backup: leave out the offloaded records */
	qr_nodes known;	      /* restore: the nodes of the configuration file; none: any node */
	const char *survivor; /* restore: a data directory with the logs' names and their archive */
	qr_nodes members;     /* restore: the only voters from now on; none: those of the backup */
	qr_node node;	      /* restore: 0: not given */
	const char *cluster;  /* restore: NULL: that of the backup */
	bool check;	      /* restore: write nothing */
	bool copy;	      /* restore: bring the offloaded records to the disks */
	bool trial;	      /* restore: the cluster will not use the archive */
	enum tool_cut cut;
	uint64_t segment_bytes; /* restore-control: for a log without a backup */
	uint64_t stride_bytes;
	bool has_key;		  /* restore-control: the machine has the cluster's key file */
	struct seal_keyring keys; /* from --archive-key; empty without it */

	/* For reading an archive; NULL or 0: not given. */
	const char *archive;
	const char *credentials;
	const char *timeline;
	uint64_t at_ns;
	bool incomplete; /* partitions may end before that time, or lack offloaded records */
	const char *log; /* restore only this log, under new group numbers */
	qr_group first_group;
	bool yes;   /* archive retire: really delete */
	bool force; /* archive retire: even if the timeline may be in use */
};

/* Exit statuses of a command. */
#define TOOL_OK 0
#define TOOL_FAILED 1
#define TOOL_USAGE 2
#define TOOL_INCOMPLETE 3 /* the backup was written, but may lack acknowledged records */

int tool_verify(const struct tool_options *options);
int tool_diff(const struct tool_options *options);
int tool_dump(const struct tool_options *options);
int tool_list_nodes(const struct tool_options *options);
int tool_list_records(const struct tool_options *options);
int tool_backup(const struct tool_options *options);
int tool_restore(const struct tool_options *options);
int tool_restore_control(const struct tool_options *options);

/** Load an archive key file. Returns false after printing the reason. */
bool tool_keys_load(const char *path, struct seal_keyring *ret_ring);
int tool_create_key(const struct tool_options *options);

/** What the snapshot files of a group are worth to a start. */
struct tool_snapshots {
	uint32_t sound;
	uint32_t unfinished; /* what a crash leaves of a write, and a start does without */
	enum qr_error error; /* QR_OK: none is damaged */
	struct store_problem problem;
};

enum tool_snapshot_state {
	TOOL_SNAPSHOT_UNUSED,
	TOOL_SNAPSHOT_UNFINISHED,
	TOOL_SNAPSHOT_HEADER_ONLY,
	TOOL_SNAPSHOT_SOUND,
};

/** One of the files. */
struct tool_snapshot {
	enum tool_snapshot_state state;
	uint32_t number;	      /* of the file */
	struct store_snapshot header; /* HEADER_ONLY, SOUND */
};

/** What each file is by itself. Of a node that runs, an error may be a file that was being written.
 */
void tool_snapshots_read(const struct tool_replica *replica, uint64_t cluster,
			 struct tool_snapshot ret_files[STORE_SNAPSHOTS],
			 struct tool_snapshots *ret_snapshots);
/** @param replica  open; its slots and segments are known. */
void tool_snapshots_examine(const struct tool_replica *replica, uint64_t cluster,
			    struct tool_snapshots *ret_snapshots);

/** The latest snapshot at or below the log's start; NULL: the log begins with its first block. */
const struct tool_snapshot *tool_snapshots_find_beginning(const struct tool_replica *replica,
							  const struct tool_snapshot *files);
/** Read a sound snapshot's whole blocks. Returns false if the node has overwritten it meanwhile. */
bool tool_snapshot_load(const struct tool_replica *replica, const struct tool_snapshot *file,
			uint8_t *bytes);

/** TMPDIR, or else /var/tmp. */
const char *tool_temporary_folder(void);
/** Open a new file without a name. Returns -1 and sets errno if that fails. */
int tool_temporary_file(const char *folder);

/** A string of JSON with its quotes. */
void tool_print_string(const char *text);
/** Print a line on standard error, after the program's name. */
void tool_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Complain, and give the exit status of a failed command. */
#define TOOL_FAIL(...) (tool_complain(__VA_ARGS__), TOOL_FAILED)

#endif
