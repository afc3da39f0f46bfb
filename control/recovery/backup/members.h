/* Follows a group's configuration and terms through its snapshots and entries. */
#ifndef CTL_RECOVERY_BACKUP_MEMBERS_H
#define CTL_RECOVERY_BACKUP_MEMBERS_H

#include "consensus/base/configuration.h"
#include "storage/format/entry.h"
#include "storage/format/snapshot.h"

/**
 * Replace `configuration` with the snapshot's, if it has one.
 * @return any session that is open at the snapshot's base; 0: none.
 */
uint64_t tool_members_read_snapshot(struct qr_configuration *configuration,
				    const struct store_snapshot *snapshot, const uint8_t *bytes);
/** The term of an entry up to the snapshot's base. Returns 0 if the snapshot no longer knows it. */
qr_term tool_members_read_term(const struct store_snapshot *snapshot, const uint8_t *bytes,
			       qr_index index);
/** Replace `configuration` with the entry's. Returns false if the entry has none. */
bool tool_members_read_entry(struct qr_configuration *configuration,
			     const struct store_entry *entry, const uint8_t *bytes);

#endif
