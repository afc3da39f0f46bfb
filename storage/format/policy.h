/*
 * The file in which a node remembers its policy (docs/formats/log.md). The node writes it
 * (storage/io/policy.h); programs of its machine look there for the mode, the text's first word.
 */
#ifndef QR_STORE_FORMAT_POLICY_H
#define QR_STORE_FORMAT_POLICY_H

#define STORE_POLICY_FILE "policy" /* in the data directory */
#define STORE_POLICY_TEXT_AT 24	   /* behind the header */
/* An empty file. A restore leaves it if only the control log knows the mode. */
#define STORE_POLICY_AWAITED_FILE "policy-awaited"

#endif
