/*
 * Lone surrogates such as \ud83d, which JSON's grammar allows (RFC 8259 8.2) and jansson refuses.
 */
#ifndef CTL_BASE_SURROGATES_H
#define CTL_BASE_SURROGATES_H

#include "consensus/base/codec.h"

/**
 * If a JSON text has lone surrogates, point `text` to a copy that has U+FFFD in their place.
 * @return that copy, to free; NULL if the text needs none.
 */
uint8_t *ctl_json_replace_surrogates(struct qr_span *text);

#endif
