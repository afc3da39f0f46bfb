/*
 * What stands behind the handles of quorate_service.h. Not for users.
 */
#ifndef DP_CLIENT_SERVICES_SERVICES_H
#define DP_CLIENT_SERVICES_SERVICES_H

#include "dataplane/client/daemons/daemons.h"

struct quorate_services {
	struct dp_daemons *daemons;
	qr_ns timeout_ns;
	pid_t process;				    /* that opened it */
	struct quorate_registration *registrations; /* under the lock of `daemons` */
};

/** Errors, with quorate_reason: QR_CONFIG  this process is a child of the one that opened it. */
QR_MUST_USE enum qr_error dp_services_check_process(const struct quorate_services *services);
/**
 * That check; then copy a caller's structure, which begins with its size and names a service.
 * @param ret_own  gets zeros for the members that the caller's version lacks.
 * Errors, with quorate_reason: QR_CONFIG, QR_UNSUPPORTED.
 */
QR_MUST_USE enum qr_error dp_services_take(const struct quorate_services *services,
					   const void *given, void *ret_own, size_t own_bytes);
/** quorate_service_deregister, within this time. */
enum qr_error dp_services_deregister(struct quorate_registration *registration, qr_ns timeout_ns);

#endif
