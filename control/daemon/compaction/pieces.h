/* Collects survivors, and cuts them into the pieces of a base. */
#ifndef CTL_COMPACTION_PIECES_H
#define CTL_COMPACTION_PIECES_H

#include "consensus/wire/base.h"

/* A piece exceeds record_max, or else its only record, by at most this much. */
#define CTL_PIECE_EXTRA_BYTES                                                                      \
	(WIRE_PIECE_HEADER_BYTES + WIRE_SURVIVOR_HEADER_BYTES + WIRE_RECORD_PREFIX_BYTES + 1)

enum ctl_packing { CTL_PACKING_NONE, CTL_PACKING_FAST, CTL_PACKING_THOROUGH };

/** The record's bytes in a plain piece. The arguments are those of ctl_visit_fn. */
size_t ctl_survivor_bytes(const struct wire_survivor *stored, const struct wire_record *record);

/** @param stretch_bytes  of the survivors that await their pieces, besides one of record_max. */
struct ctl_pieces *ctl_pieces_create(size_t stretch_bytes, uint32_t record_max_bytes);
void ctl_pieces_destroy(struct ctl_pieces *pieces);
/** The size of the survivors that are in no piece yet. */
size_t ctl_pieces_waiting_bytes(const struct ctl_pieces *pieces);
void ctl_pieces_clear(struct ctl_pieces *pieces);
void ctl_pieces_add(struct ctl_pieces *pieces, const struct wire_survivor *stored,
		    const struct wire_record *record);
/**
 * Cut the next piece. Returns its body, which is borrowed until the next call.
 * @param rest  the header of a piece with all remaining survivors; its `first` advances.
 */
struct qr_span ctl_pieces_cut(struct ctl_pieces *pieces, enum ctl_packing packing,
			      struct wire_base_piece *rest);

#endif
