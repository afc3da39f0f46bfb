/*
 * Hashes of passwords. Owns the turnstile in front of argon2id: it is one for the
 * process, since so are the memory and the processors that it protects.
 */
#include "control/daemon/identity/password.h"

#include "consensus/base/assert.h"

#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include <argon2.h>

/* OWASP's Password Storage Cheat Sheet recommends these. A hash names its own, so they can rise. */
#define PASSES 2
#define MEMORY_KIB 19456
#define LANES 1
#define SALT_BYTES 16
#define HASH_BYTES 32

#define WORKING_MAX 2
#define WAITING_MAX 16

static struct {
	pthread_mutex_t lock;
	pthread_cond_t freed;
	unsigned working;
	unsigned waiting;
} turnstile = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0, 0};

static bool enter(void)
{
	bool admitted;

	(void)pthread_mutex_lock(&turnstile.lock);
	admitted = turnstile.waiting < WAITING_MAX;
	if (admitted) {
		turnstile.waiting++;
		while (turnstile.working == WORKING_MAX)
			(void)pthread_cond_wait(&turnstile.freed, &turnstile.lock);
		turnstile.waiting--;
		turnstile.working++;
	}
	(void)pthread_mutex_unlock(&turnstile.lock);
	return admitted;
}

static void leave(void)
{
	(void)pthread_mutex_lock(&turnstile.lock);
	turnstile.working--;
	(void)pthread_cond_signal(&turnstile.freed);
	(void)pthread_mutex_unlock(&turnstile.lock);
}

enum qr_error ctl_password_hash(const char *password, struct ctl_password_hash *ret_hash)
{
	struct ctl_password_hash hash;
	uint8_t salt[SALT_BYTES];
	int result = getentropy(salt, sizeof(salt));

	QR_ASSERT(result == 0);
	if (!enter())
		return QR_BUSY;
	result = argon2id_hash_encoded(PASSES, MEMORY_KIB, LANES, password, strlen(password), salt,
				       sizeof(salt), HASH_BYTES, hash.text, sizeof(hash.text));
	leave();
	if (result != ARGON2_OK)
		return QR_NO_MEMORY;
	*ret_hash = hash;
	return QR_OK;
}

enum qr_error ctl_password_check(const char *password, const char *hash)
{
	struct ctl_password_hash unused;
	int result;

	if (hash == NULL || hash[0] == '\0')
		return ctl_password_hash(password, &unused) == QR_BUSY ? QR_BUSY : QR_DENIED;
	if (!enter())
		return QR_BUSY;
	result = argon2id_verify(hash, password, strlen(password));
	leave();
	return result == ARGON2_OK ? QR_OK : QR_DENIED;
}
