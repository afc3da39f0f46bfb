/*
 * The watch's thread. Owns the newest picture, and the older ones that somebody still looks at: a
 * picture goes with its last reference. Pictures are filled by the thread before anybody sees them,
 * and only their count of references changes afterwards, under the lock.
 *
 * A node that is away makes a picture take as long as is waited for it; the interval counts from
 * beginning to beginning. A picture costs each node some work for each partition, so with many of
 * them it is taken seldom while nobody looks. Nothing is on the disk.
 */
#include "control/daemon/watch/watch.h"
#include "control/daemon/state/state.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/cluster/verdict.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>

#define INTERVAL (500 * QR_MS)
#define PER_PARTITION (2 * QR_MS) /* more: the nodes have to tell of each of them */
#define INTERVAL_MAX (3000 * QR_MS)
#define ATTENTION (10000 * QR_MS) /* how long the watch counts as attended after a request */
#define UNATTENDED_PER_PARTITION (20 * QR_MS)
#define UNATTENDED_MAX (25000 * QR_MS)
#define PATIENCE (400 * QR_MS) /* for a node that neither answers nor refuses */
#define DOUBTFUL_MAX 8u	       /* pictures that such a node may miss before it counts as gone */

struct ctl_watch {
	uint32_t missed[QR_NODE_MAX + 1]; /* pictures in a row, by node; of the watch's thread */
	enum ctl_verdict verdict;	  /* on the reported node, as last printed; likewise */
	_Atomic qr_node reported;
	struct ctl_cluster *configured; /* what the configuration says: each picture begins so */
	pthread_mutex_t more_lock;	/* over the two behind it, and while they are called */
	ctl_watch_more more;
	void *more_context;
	struct ctl_thread thread; /* its lock guards the fields below */
	struct ctl_picture *newest;
	uint64_t begun;	  /* number of the picture that was begun last */
	uint64_t wanted;  /* somebody waits for this one */
	uint64_t overdue; /* those before it are too old to be shown */
	qr_ns attended_until;
};

/* ---- pictures ---- */

static struct ctl_cluster *copy_of(const struct ctl_cluster *configured)
{
	struct ctl_cluster *cluster = ctl_cluster_create();

	memcpy(cluster->name, configured->name, sizeof(cluster->name));
	memcpy(cluster->run_dir, configured->run_dir, sizeof(cluster->run_dir));
	cluster->cores = configured->cores;
	cluster->member_count = configured->member_count;
	for (uint32_t i = 0; i < configured->member_count; i++)
		cluster->members[i].endpoint = configured->members[i].endpoint;
	for (uint32_t i = 0; i < configured->partition_count; i++)
		ctl_cluster_add(cluster, &configured->partitions[i]);
	return cluster;
}

static void destroy_picture(struct ctl_picture *picture)
{
	ctl_findings_fini(&picture->problems);
	ctl_findings_fini(&picture->warnings);
	ctl_member_views_fini(&picture->members);
	ctl_cluster_destroy(picture->cluster);
	free(picture);
}

static void note_answers(struct ctl_watch *watch, struct ctl_picture *picture)
{
	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		const struct ctl_member *member = &picture->cluster->members[i];
		uint32_t *missed = &watch->missed[member->endpoint.node];

		if (ctl_cluster_present(member) != 0) {
			*missed = 0;
		} else if (!member->cores[0].refused && *missed < DOUBTFUL_MAX) {
			++*missed;
			picture->is_doubtful = true;
		}
	}
}

/* The earliest time counts, because a node that has just started may know of no leap. */
static void take_time(const struct ctl_cluster *cluster)
{
	uint64_t settled_ns = UINT64_MAX;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		if (member->has_health && member->health.settled_ns != 0)
			settled_ns = qr_earlier(settled_ns, member->health.settled_ns);
	}
	if (settled_ns != UINT64_MAX)
		ctl_clock_set_cluster_time(settled_ns);
}

/* NULL: there is no socket to ask with, which has been told. */
static struct ctl_picture *take_picture(struct ctl_watch *watch, uint64_t number)
{
	struct ctl_picture *picture = ctl_heap_take(1, sizeof(*picture));

	*picture = (struct ctl_picture){
		.number = number,
		.taken_ns = ctl_clock_now(), /* nothing in it is older */
		.cluster = copy_of(watch->configured),
		.references = 1,
	};
	(void)pthread_mutex_lock(&watch->more_lock);
	if (watch->more != NULL)
		watch->more(watch->more_context, picture->cluster);
	(void)pthread_mutex_unlock(&watch->more_lock);
	if (watch->newest != NULL)
		ctl_cluster_continue(picture->cluster, watch->newest->cluster);
	if (ctl_member_view_look(picture->cluster, NULL, CTL_CHANGE_ALL, PATIENCE,
				 &picture->members) != CTL_EXIT_OK) {
		destroy_picture(picture);
		return NULL;
	}
	if (watch->newest == NULL)
		ctl_cluster_doubt_followers(picture->cluster);
	note_answers(watch, picture);
	take_time(picture->cluster);
	picture->taken_ms = ctl_clock_wall_ms();
	ctl_health_problems(picture->cluster, &picture->problems);
	ctl_health_warnings(picture->cluster, &picture->warnings);
	return picture;
}

/* ---- references ---- */

/* Under the lock. Returns it if that was the last one, for destroy_picture without the lock. */
static struct ctl_picture *drop(struct ctl_picture *picture)
{
	QR_ASSERT(picture->references > 0);
	return --picture->references == 0 ? picture : NULL;
}

/* Under the lock. */
static const struct ctl_picture *take_newest(struct ctl_watch *watch)
{
	watch->newest->references++;
	return watch->newest;
}

const struct ctl_picture *ctl_watch_peek(struct ctl_watch *watch)
{
	const struct ctl_picture *picture;

	(void)pthread_mutex_lock(&watch->thread.lock);
	picture = take_newest(watch);
	(void)pthread_mutex_unlock(&watch->thread.lock);
	return picture;
}

void ctl_watch_release(struct ctl_watch *watch, const struct ctl_picture *picture)
{
	struct ctl_picture *last;

	(void)pthread_mutex_lock(&watch->thread.lock);
	last = drop((struct ctl_picture *)picture); /* const for all but the watch */
	(void)pthread_mutex_unlock(&watch->thread.lock);
	if (last != NULL)
		destroy_picture(last);
}

/* ---- waiting ---- */

/* Under the lock. NULL: it has not come in time. */
static const struct ctl_picture *await_picture(struct ctl_watch *watch, uint64_t number,
					       qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout + ctl_watch_pause(watch->newest);

	while (watch->newest->number < number &&
	       ctl_clock_await(&watch->thread.changed, &watch->thread.lock, until))
		;
	return watch->newest->number >= number ? take_newest(watch) : NULL;
}

/* Under the lock. From the beginning of one look to that of the next, unless somebody asks. */
static qr_ns interval(const struct ctl_watch *watch, bool attended)
{
	qr_ns each = attended ? PER_PARTITION : UNATTENDED_PER_PARTITION;
	qr_ns max =
		attended ? qr_later(INTERVAL_MAX, ctl_watch_pause(watch->newest)) : UNATTENDED_MAX;
	qr_ns wanted = INTERVAL + watch->newest->cluster->partition_count * each;

	return wanted < max ? wanted : max;
}

/* Under the lock. Somebody looks: after a quiet time the next picture is due sooner, or at once. */
static void attend(struct ctl_watch *watch)
{
	qr_ns now = ctl_clock_now();

	if (watch->attended_until < now) {
		(void)pthread_cond_broadcast(&watch->thread.changed);
		if (now > watch->newest->taken_ns + interval(watch, true) + PATIENCE)
			watch->overdue = watch->newest->number + 1;
	}
	watch->attended_until = now + ATTENTION;
}

const struct ctl_picture *ctl_watch_next(struct ctl_watch *watch, qr_ns timeout)
{
	const struct ctl_picture *picture;
	uint64_t number;

	(void)pthread_mutex_lock(&watch->thread.lock);
	attend(watch);
	number = watch->begun + 1;
	if (watch->wanted < number) {
		watch->wanted = number;
		(void)pthread_cond_broadcast(&watch->thread.changed);
	}
	picture = await_picture(watch, number, timeout);
	(void)pthread_mutex_unlock(&watch->thread.lock);
	return picture;
}

const struct ctl_picture *ctl_watch_take(struct ctl_watch *watch)
{
	const struct ctl_picture *picture;

	(void)pthread_mutex_lock(&watch->thread.lock);
	attend(watch);
	picture = await_picture(watch, watch->overdue, INTERVAL_MAX);
	if (picture == NULL)
		picture = take_newest(watch);
	(void)pthread_mutex_unlock(&watch->thread.lock);
	return picture;
}

const struct ctl_picture *ctl_watch_settled(struct ctl_watch *watch, qr_ns timeout)
{
	const struct ctl_picture *picture = ctl_watch_next(watch, timeout);

	for (uint32_t i = 0; picture != NULL && picture->is_doubtful && i < DOUBTFUL_MAX; i++) {
		ctl_watch_release(watch, picture);
		picture = ctl_watch_next(watch, timeout);
	}
	return picture != NULL ? picture : ctl_watch_take(watch);
}

struct ctl_cluster *ctl_watch_survey(struct ctl_watch *watch, qr_ns timeout)
{
	const struct ctl_picture *picture = ctl_watch_next(watch, timeout);
	struct ctl_cluster *cluster;

	if (picture == NULL)
		return NULL;
	cluster = copy_of(picture->cluster);
	ctl_watch_release(watch, picture);
	if (ctl_cluster_ask(cluster, PATIENCE) == CTL_EXIT_OK &&
	    ctl_verdict_settle(cluster, PATIENCE) == CTL_EXIT_OK)
		return cluster;
	ctl_cluster_destroy(cluster);
	return NULL;
}

/* Until it is time for another one, or somebody wants it. False: the watch stops. */
static bool wait_for_turn(struct ctl_watch *watch, qr_ns last, uint64_t *ret_number)
{
	bool stop;

	(void)pthread_mutex_lock(&watch->thread.lock);
	while (!watch->thread.is_stopping && watch->wanted <= watch->begun &&
	       ctl_clock_await(&watch->thread.changed, &watch->thread.lock,
			       last + interval(watch, watch->attended_until > last)))
		;
	stop = watch->thread.is_stopping;
	*ret_number = ++watch->begun;
	(void)pthread_mutex_unlock(&watch->thread.lock);
	return !stop;
}

static void show(struct ctl_watch *watch, struct ctl_picture *picture)
{
	struct ctl_picture *last;

	(void)pthread_mutex_lock(&watch->thread.lock);
	QR_ASSERT(picture->number > watch->newest->number);
	QR_ASSERT(picture->references == 1);
	last = drop(watch->newest);
	watch->newest = picture;
	(void)pthread_cond_broadcast(&watch->thread.changed);
	(void)pthread_mutex_unlock(&watch->thread.lock);
	if (last != NULL)
		destroy_picture(last);
}

void ctl_watch_report(struct ctl_watch *watch, qr_node node)
{
	watch->reported = node;
}

static void report(struct ctl_watch *watch, const struct ctl_picture *picture)
{
	const struct ctl_member *member = ctl_cluster_member(picture->cluster, watch->reported);
	enum ctl_verdict verdict;

	if (member == NULL || picture->is_doubtful)
		return;
	verdict = ctl_verdict_node(picture->cluster, member);
	if (verdict == watch->verdict)
		return;
	(void)fprintf(stderr,
		      "quorate-controld: the health of node %u has changed from '%s' to '%s'\n",
		      member->endpoint.node, ctl_verdict_words[watch->verdict],
		      ctl_verdict_words[verdict]);
	watch->verdict = verdict;
}

static void *run(void *context)
{
	struct ctl_watch *watch = context;
	qr_ns last = ctl_clock_now();
	uint64_t number;

	while (wait_for_turn(watch, last, &number)) {
		struct ctl_picture *picture;

		last = ctl_clock_now();
		picture = take_picture(watch, number);
		if (picture != NULL) {
			report(watch, picture);
			show(watch, picture);
		}
		/* Large pictures without a pause would slow what their callers wait for. */
		(void)ctl_thread_sleep(&watch->thread,
				       qr_earlier(2 * (ctl_clock_now() - last),
						  ctl_watch_pause(watch->newest) / 4));
	}
	return NULL;
}

/* ---- the watch ---- */

void ctl_watch_add_logs(struct ctl_watch *watch, ctl_watch_more more, void *context)
{
	(void)pthread_mutex_lock(&watch->more_lock);
	watch->more = more;
	watch->more_context = context;
	(void)pthread_mutex_unlock(&watch->more_lock);
}

void ctl_watch_stop(struct ctl_watch *watch)
{
	if (watch == NULL)
		return;
	ctl_thread_stop(&watch->thread);
	if (watch->newest != NULL) {
		QR_ASSERT(watch->newest->references == 1);
		destroy_picture(watch->newest);
	}
	ctl_cluster_destroy(watch->configured);
	(void)pthread_mutex_destroy(&watch->more_lock);
	free(watch);
}

enum qr_error ctl_watch_start(const struct ctl_target *target, struct ctl_watch **ret_watch)
{
	struct ctl_watch *watch = ctl_heap_take(1, sizeof(*watch));

	(void)pthread_mutex_init(&watch->more_lock, NULL);
	watch->configured = ctl_cluster_create();
	watch->begun = 1;
	ctl_cluster_configure(watch->configured, target);
	watch->newest = take_picture(watch, watch->begun);
	if (watch->newest == NULL) {
		ctl_watch_stop(watch);
		return QR_IO;
	}
	if (!ctl_thread_start(&watch->thread, run, watch)) {
		ctl_complain("no thread can be started: raise the limit of tasks (TasksMax)");
		ctl_watch_stop(watch);
		return QR_NO_MEMORY;
	}
	*ret_watch = watch;
	return QR_OK;
}
