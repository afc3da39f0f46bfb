/*
 * The files of the web page, embedded when the daemon is built.
 */
#ifndef CTL_WEB_ASSETS_H
#define CTL_WEB_ASSETS_H

#include <stddef.h>

struct ctl_asset {
	const char *path; /* "/", "/assets/page.js" */
	const char *type; /* "text/javascript" */
	const char *tag;  /* for ETag: names the content */
	const void *data;
	size_t size_bytes;
};

extern const struct ctl_asset ctl_assets[];
extern const size_t ctl_asset_count;

#endif
