/*
 * What the commands for services share: their words, and lists that come in pages.
 */
#ifndef CTL_CLI_SERVICES_SERVICE_H
#define CTL_CLI_SERVICES_SERVICE_H

#include "control/cli/command.h"
#include "control/shared/base/units.h"

extern const struct ctl_usage_item ctl_takes_service[];
extern const struct ctl_usage_item ctl_takes_any_service[]; /* it may be missing */
extern const struct ctl_usage_item ctl_takes_local[];

/** Reads the name of a service or the id of an instance. */
ctl_usage_reader ctl_service_read_name;
/**
 * From within a reader: a text as JSON, or the refusal of one that is not UTF-8 or has controls.
 */
json_t *ctl_service_text(const char *text, const struct argp_state *state);
/** A member of `*body`; both are made if they are missing. @param make  json_array, json_object. */
json_t *ctl_service_member(json_t **body, const char *key, json_t *(*make)(void));
/** Set a member of `*body`, which is made if it is missing. @param value  given up. */
void ctl_service_put(json_t **body, const char *key, json_t *value);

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
/** "10s", "1500ms": exact. */
struct ctl_text ctl_service_time(uint64_t time_ms);
/** A new row for a table: the instance, with its address, check and metadata as texts. */
json_t *ctl_service_row(const json_t *instance);
/** A line to stdout, with what a terminal would obey shown instead. */
void ctl_service_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
