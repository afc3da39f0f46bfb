/*
 * What the commands for services share: their words, and lists that come in pages.
 */
#ifndef CTL_CLI_SERVICES_SERVICE_H
#define CTL_CLI_SERVICES_SERVICE_H

#include "control/cli/request.h"
#include "control/shared/base/units.h"

extern const struct ctl_usage_item ctl_takes_service[];
extern const struct ctl_usage_item ctl_takes_any_service[]; /* it may be missing */
extern const struct ctl_usage_item ctl_takes_local[];

/** Reads the name of a service or the id of an instance. */
ctl_usage_reader ctl_service_read_name;

/**
 * All services, or all instances of one, page after page.
 * @param service   NULL: the services.
 * @param query     "&tag=v2"; or "".
 * @param ret_list  the first page, with the items of all; a new reference.
 */
enum ctl_exit ctl_service_fetch(struct ctl_options *options, const char *service, const char *query,
				json_t **ret_list);
/** For completion: a new array of the first 1,000 names of services, or ids of one's instances. */
json_t *ctl_service_names(struct ctl_options *options, const char *service);

/** "10.0.0.7:8080", "[fd00::7]:8080", "https://host:443"; a new text. */
json_t *ctl_service_address(const json_t *instance);
/** A new row for a table: the instance, with its address, check and metadata as texts. */
json_t *ctl_service_row(const json_t *instance);

#endif
