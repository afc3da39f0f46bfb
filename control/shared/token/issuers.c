/*
 * The cache of what issuers publish. Owns a list of entries, one for each thing that is fetched,
 * under one lock, which nobody holds while fetching or verifying.
 *
 * There is no thread: the call that finds an entry wanting fetches it, and those that need the
 * result wait for that call. Whatever a fetch brought, also a failure or the lack of a key, stands
 * for a pause: that is the negative cache, and the bound on what strangers can make us ask. Nothing
 * is kept of a token, so tokens cannot make the cache grow.
 */
#include "control/shared/token/issuers.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/discovery.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/key.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct source {
	const char *what;
	json_t *(*fetch)(const json_t *issuer, char **ret_problem);
};

static const struct source of_keys = {"keys", ctl_discovery_keys};
static const struct source of_endpoints = {"endpoints", ctl_discovery_endpoints};

struct entry {
	struct entry *next;
	char *name; /* all that the value depends on */
	json_t *value;
	qr_ns fetched_at; /* the value */
	qr_ns quiet_until;
	bool failed; /* the last fetch */
	bool fetching;
	unsigned waiters;
};

struct ctl_issuers {
	qr_ns (*clock)(void);
	pthread_mutex_t lock;
	pthread_cond_t fetched;
	struct entry *entries;
};

struct ctl_issuers *ctl_issuers_create(qr_ns (*clock)(void))
{
	struct ctl_issuers *issuers = ctl_heap_take(1, sizeof(*issuers));

	issuers->clock = clock;
	(void)pthread_mutex_init(&issuers->lock, NULL);
	(void)pthread_cond_init(&issuers->fetched, NULL);
	return issuers;
}

static void drop(struct entry **link)
{
	struct entry *entry = *link;

	*link = entry->next;
	json_decref(entry->value);
	free(entry->name);
	free(entry);
}

void ctl_issuers_destroy(struct ctl_issuers *issuers)
{
	if (issuers == NULL)
		return;
	while (issuers->entries != NULL)
		drop(&issuers->entries);
	(void)pthread_cond_destroy(&issuers->fetched);
	(void)pthread_mutex_destroy(&issuers->lock);
	free(issuers);
}

/* Also forgets what is void and wanted by nobody, as that of an issuer which was removed. */
static struct entry *entry_of(struct ctl_issuers *issuers, const struct source *source,
			      const json_t *issuer)
{
	char *name =
		ctl_heap_print("%s\n%s\n%s\n%s\n%s", source->what, ctl_json_word(issuer, "url"),
			       ctl_json_word(issuer, "jwks_url"),
			       ctl_json_word(issuer, "algorithm"), ctl_json_word(issuer, "ca"));
	struct entry **link = &issuers->entries;
	qr_ns now = issuers->clock();

	while (*link != NULL) {
		const struct entry *entry = *link;

		if (!entry->fetching && entry->waiters == 0 &&
		    now > entry->quiet_until + QR_SECOND * CTL_ISSUERS_STALE_S) {
			drop(link);
		} else {
			link = &(*link)->next;
		}
	}
	link = &issuers->entries;
	while (*link != NULL && strcmp((*link)->name, name) != 0)
		link = &(*link)->next;
	if (*link == NULL) {
		*link = ctl_heap_take(1, sizeof(**link));
		(*link)->name = name;
	} else {
		free(name);
	}
	return *link;
}

static bool is_younger(const struct ctl_issuers *issuers, const struct entry *entry, qr_ns age_s)
{
	return entry->value != NULL && issuers->clock() - entry->fetched_at < age_s * QR_SECOND;
}

/* Called with the lock, which it gives up meanwhile. */
static void fetch(struct ctl_issuers *issuers, struct entry *entry, const struct source *source,
		  const json_t *issuer)
{
	const char *name = ctl_json_word(issuer, "name");
	char *problem = NULL;
	json_t *value;

	entry->fetching = true;
	(void)pthread_mutex_unlock(&issuers->lock);
	value = source->fetch(issuer, &problem);
	if (value == NULL) {
		ctl_complain("the %s of issuer %s cannot be fetched: %s", source->what, name,
			     problem);
	} else if (json_is_array(value) && json_array_size(value) == 0) {
		ctl_complain("issuer %s publishes no key for RS256, PS256, ES256 or EdDSA, so its "
			     "tokens are refused",
			     name);
	}
	free(problem);
	(void)pthread_mutex_lock(&issuers->lock);
	entry->fetching = false;
	entry->failed = value == NULL;
	entry->quiet_until = issuers->clock() + QR_SECOND * CTL_ISSUERS_PAUSE_S;
	if (value != NULL) {
		json_decref(entry->value);
		entry->value = value;
		entry->fetched_at = issuers->clock();
	}
	(void)pthread_cond_broadcast(&issuers->fetched);
}

/*
 * A copy of the value; NULL: there is none that is young enough.
 * @param again           the one that is kept did not help.
 * @param ret_is_current  the issuer was asked lately, and it answered.
 */
static json_t *obtain(struct ctl_issuers *issuers, const struct source *source,
		      const json_t *issuer, bool again, bool *ret_is_current)
{
	struct entry *entry;
	json_t *copy = NULL;

	(void)pthread_mutex_lock(&issuers->lock);
	entry = entry_of(issuers, source, issuer);
	if (!entry->fetching) {
		if ((again || !is_younger(issuers, entry, CTL_ISSUERS_FRESH_S)) &&
		    issuers->clock() >= entry->quiet_until)
			fetch(issuers, entry, source, issuer);
	} else if ((again || !is_younger(issuers, entry, CTL_ISSUERS_STALE_S)) &&
		   entry->waiters < CTL_ISSUERS_WAITERS_MAX) {
		entry->waiters++;
		while (entry->fetching)
			(void)pthread_cond_wait(&issuers->fetched, &issuers->lock);
		entry->waiters--;
	}
	if (is_younger(issuers, entry, CTL_ISSUERS_STALE_S))
		copy = json_deep_copy(entry->value);
	*ret_is_current = !entry->fetching && !entry->failed;
	(void)pthread_mutex_unlock(&issuers->lock);
	return copy;
}

/* Any failure may be a rotation: some issuers name no kid, or use one again. */
static enum ctl_token_verdict verify_by_published(struct ctl_issuers *issuers, const json_t *issuer,
						  const struct ctl_token *token)
{
	enum ctl_token_verdict verdict = CTL_TOKEN_NO_KEY;
	bool is_current = false;
	json_t *tried = NULL;

	for (int round = 0; round < 2 && verdict != CTL_TOKEN_GOOD; round++) {
		json_t *keys = obtain(issuers, &of_keys, issuer, round > 0, &is_current);

		if (keys == NULL) {
			verdict = CTL_TOKEN_UNAVAILABLE;
			break;
		}
		if (!json_equal(keys, tried))
			verdict = ctl_token_verify(token, keys);
		json_decref(tried);
		tried = keys;
	}
	json_decref(tried);
	return verdict == CTL_TOKEN_NO_KEY && !is_current ? CTL_TOKEN_UNAVAILABLE : verdict;
}

enum ctl_token_verdict ctl_issuers_accept(struct ctl_issuers *issuers, const json_t *issuer,
					  const struct ctl_token *token, uint64_t now_ms)
{
	const struct ctl_token_rules rules = {
		.issuer = ctl_json_word(issuer, "url"),
		.audience = ctl_json_word(issuer, "audience"),
		.type = ctl_json_word(issuer, "type"),
		.now_ms = now_ms,
	};
	const char *algorithm = ctl_json_word(token->header, "alg");
	json_t *keys = ctl_issuer_own_keys(issuer);
	enum ctl_token_verdict verdict;

	if (keys != NULL) {
		verdict = ctl_token_verify(token, keys);
	} else if (!ctl_jwk_is_algorithm(algorithm) || strcmp(algorithm, "HS256") == 0) {
		verdict = CTL_TOKEN_ALGORITHM; /* nothing that is published could help */
	} else {
		verdict = verify_by_published(issuers, issuer, token);
	}
	json_decref(keys);
	return verdict == CTL_TOKEN_GOOD ? ctl_token_check(token, &rules) : verdict;
}

json_t *ctl_issuers_endpoints(struct ctl_issuers *issuers, const json_t *issuer)
{
	bool is_current;

	return obtain(issuers, &of_endpoints, issuer, false, &is_current);
}
