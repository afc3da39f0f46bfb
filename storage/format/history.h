/*
 * The file in which a node keeps its history (docs/formats/log.md). The node writes it
 * (storage/io/history.h), and its control daemon and its gateway read it.
 */
#ifndef QR_STORE_FORMAT_HISTORY_H
#define QR_STORE_FORMAT_HISTORY_H

#include "consensus/base/history.h"

#define STORE_HISTORY_FILE "history" /* in the data directory */
#define STORE_HISTORY_AT 24	     /* after the header */
/* The path of a copy, from run_dir and the node, for programs that may not enter that directory. */
#define STORE_HISTORY_COPY "%s/history-%u"

/* The origin that a replaced control log records. No history has it, because it is even. */
#define STORE_ORIGIN_UNCLAIMED 2

#endif
