/* Whether this process may use io_uring. The CLI asks too, and links nothing of storage/io. */
#ifndef QR_STORE_IO_URING_H
#define QR_STORE_IO_URING_H

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STORE_THREADS_NOTICE "io_uring is not available, so threads do the same durable writes"

/**
 * Returns 0, or the errno with which a seccomp filter, a sysctl or the kernel refuses one of the
 * three calls. The arguments are invalid, so a permitted call fails differently and has no effect.
 */
static inline int store_uring_refusal(void)
{
	static const long calls[] = {SYS_io_uring_setup, SYS_io_uring_enter, SYS_io_uring_register};

	for (unsigned i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
		if (syscall(calls[i], -1L, 0L, 0L, 0L, 0L, 0L) < 0 &&
		    (errno == EPERM || errno == ENOSYS || errno == EACCES))
			return errno;
	}
	return 0;
}

#endif
