/*
 * All that is wrong with a configuration. The parser stops at the first problem; here the line that
 * has it is taken out and the rest is read again, so that a person mends a file in one go.
 */
#ifndef CTL_CLI_CONFIG_PROBLEMS_H
#define CTL_CLI_CONFIG_PROBLEMS_H

#include "dataplane/config/config.h"

#include <jansson.h>

#define CTL_CONFIG_PROBLEMS_MAX 20

/**
 * Read `text` into `ret_config`, which is worth something when there is no problem.
 * @param name  of the file, in the problems.
 * @return up to CTL_CONFIG_PROBLEMS_MAX, each with its `text` and its `line`, or null where it is
 * about several of them: a new reference.
 */
json_t *ctl_config_problems_find(const char *text, const char *name, struct dp_config *ret_config);

/** Whether `device` is a PCI address or a VMBus UUID, and not the name of an interface. */
bool ctl_config_is_bus_address(const char *device);
/** Report the devices that the profile cannot open. */
void ctl_config_problems_add_devices(const struct dp_config *config, json_t *problems);

/** Why the key file cannot be used, to free. NULL: it is sound, or this user cannot read it. */
char *ctl_config_find_key_problem(const struct dp_config *config);
/** Report that problem. Only a secured node refuses to start, so others get a warning. */
void ctl_config_problems_add_key(const struct dp_config *config, json_t *problems);

/** Report the nodes that would be open to other machines, although the file does not say so. */
void ctl_config_problems_add_exposure(struct dp_config *config, json_t *problems);

/** Warn if one of several machines would hold a majority of a log of the file. */
void ctl_config_problems_warn_of_machines(const struct dp_config *config);

/** Add the problems of the files in `[services] directory`, as a daemon would report them. */
void ctl_config_problems_add_services(const struct dp_config *config, json_t *problems);

#endif
