/*
 * For /openapi.json: the bodies that the registry reads, and the answers that are written as text.
 * No code follows these rows, so their values are empty; the system tests hold every answer against
 * them.
 */
#include "control/daemon/services/routes/internal.h"
#include "control/shared/api/actions.h"

/* ---- bodies ---- */

#define NAMED(X)                                                                                   \
	X(TEXT, service, "", , .needed = true)                                                     \
	X(TEXT, id, "\"ADDRESS:PORT\", if absent", )
static const struct ctl_resource named =
	CTL_RESOURCE("NamedRegistration", NAMED, .is_body = true, .base = &ctl_api_registration);

#define REGISTRATIONS(X)                                                                           \
	X(LIST, instances, "1 to 1000", , .needed = true, .unread = true, .of = &named)
const struct ctl_resource ctl_services_registrations =
	CTL_RESOURCE("Registrations", REGISTRATIONS, .is_body = true);

#define RENEWAL(X)                                                                                 \
	X(TEXT, service, "", , .needed = true)                                                     \
	X(TEXT, id, "", , .needed = true)
static const struct ctl_resource renewal = CTL_RESOURCE("Renewal", RENEWAL, .is_body = true);

#define RENEWALS(X)                                                                                \
	X(LIST, instances, "1 to 1000", , .needed = true, .unread = true, .of = &renewal)
const struct ctl_resource ctl_services_renewals =
	CTL_RESOURCE("Renewals", RENEWALS, .is_body = true);

/* ---- answers ---- */

#define CHECK(X)                                                                                   \
	X(WORD, kind, "", , .words = CTL_WORDS("ttl", "http", "tcp"))                              \
	X(WHOLE, ttl_ms, "", , .optional = true)                                                   \
	X(TEXT, path, "", , .optional = true)                                                      \
	X(WHOLE, interval_ms, "", , .optional = true)                                              \
	X(WHOLE, timeout_ms, "", , .optional = true)                                               \
	X(WHOLE, failures, "", , .optional = true)                                                 \
	X(WHOLE, passes, "", , .optional = true)
static const struct ctl_resource check = CTL_RESOURCE("InstanceCheck", CHECK);

#define INSTANCE(X)                                                                                \
	X(TEXT, service, "", )                                                                     \
	X(TEXT, id, "", )                                                                          \
	X(TEXT, address, "An IP address without brackets, or a host name", )                       \
	X(WHOLE, port, "", , .max = UINT16_MAX)                                                    \
	X(WORD, scheme, "", , .words = ctl_instance_schemes)                                       \
	X(WHOLE, weight, "", )                                                                     \
	X(TEXT, zone, "\"\": none", )                                                              \
	X(LIST, tags, "Sorted", )                                                                  \
	X(OBJECT, metadata, "Texts", )                                                             \
	X(OBJECT, check, "", , .of = &check, .none = true)                                         \
	X(WHOLE, remove_after_ms, "Of being critical; 0: never", )                                 \
	X(TEXT, source, "Present if a daemon registered it from a file", , .optional = true)       \
	X(TEXT, owner, "Of its service", )                                                         \
	X(WHOLE, index, "Of its newest change", )                                                  \
	X(WHOLE, registered, "Index of the change that last set address, port, scheme or check", ) \
	X(WORD, health, "", , .words = ctl_instance_healths)                                       \
	X(TEXT, cause, "Of its health; \"\": none", )                                              \
	X(WHOLE, since_ms, "When it got this health, since 1970", )
static const struct ctl_resource instance = CTL_RESOURCE("Instance", INSTANCE);

#define TRANSITION(X)                                                                              \
	X(WORD, health, "", , .words = ctl_instance_healths)                                       \
	X(WHOLE, at_ms, "Since 1970", )                                                            \
	X(TEXT, cause, "", )
static const struct ctl_resource transition = CTL_RESOURCE("InstanceTransition", TRANSITION);

#define IN_FULL(X)                                                                                 \
	X(LIST, history, "Its last changes of health, the newest first", , .of = &transition)
const struct ctl_resource ctl_services_instance_in_full =
	CTL_RESOURCE("InstanceWithHistory", IN_FULL, .base = &instance);

#define INSTANCES(X)                                                                               \
	X(TEXT, service, "", )                                                                     \
	X(LIST, instances, "By id", , .of = &instance)                                             \
	CTL_SERVICES_PAGE(X)
const struct ctl_resource ctl_services_instances = CTL_RESOURCE("Instances", INSTANCES);

#define CHANGE(X)                                                                                  \
	X(WHOLE, index, "", )                                                                      \
	X(WORD, type,                                                                              \
	  "'expired': it stayed critical. 'deleted': the service, with all its instances. The "    \
	  "last three come in streams only",                                                       \
	  ,                                                                                        \
	  .words = CTL_WORDS("registered", "updated", "health", "deregistered", "expired",         \
			     "deleted", "reset", "present", "synced"))                             \
	X(WHOLE, time_ms, "Since 1970; informative", )                                             \
	X(TEXT, service, "", , .none = true)                                                       \
	X(TEXT, id, "", , .none = true)                                                            \
	X(OBJECT, instance, "As it became, or last was", , .of = &instance, .none = true)
static const struct ctl_resource change = CTL_RESOURCE("ServiceEvent", CHANGE);

#define CHANGES(X)                                                                                 \
	X(LIST, events, "", , .of = &change)                                                       \
	X(WHOLE, next, "'from' of the next page; not an index", )
const struct ctl_resource ctl_services_changes = CTL_RESOURCE("ServiceEvents", CHANGES);

#define TARGET(X)                                                                                  \
	X(LIST, targets, "One: ADDRESS:PORT", )                                                    \
	X(OBJECT, labels,                                                                          \
	  "__scheme__, and __meta_quorate_ with service, id, zone, health, weight, tags "          \
	  "(\",a,b,\") and metadata_KEY", )
static const struct ctl_resource target = CTL_RESOURCE("ServiceTarget", TARGET);
const struct ctl_resource ctl_services_targets = {.name = "ServiceTargets", .list = &target};
