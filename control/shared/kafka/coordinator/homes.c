/*
 * Decides which groups this coordinator serves, and tracks which of their changes are durable.
 * A crash loses only changes that no response has revealed.
 */
#include "control/shared/kafka/coordinator/coordinator.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"

uint32_t kafka_home_index(struct qr_span name)
{
	return qr_crc32c(0, name.data, name.size_bytes) % KAFKA_GROUP_HOMES;
}

int16_t kafka_coordinator_check(const struct kafka_coordinator *coordinator, struct qr_span name)
{
	const struct kafka_brokers *brokers = coordinator->brokers;

	switch ((int)coordinator->homes[kafka_home_index(name)].state) {
	case KAFKA_HOME_ABSENT:
		return kafka_brokers_coordinator(brokers, name) == brokers->self
			       ? KAFKA_OK
			       : KAFKA_NOT_COORDINATOR;
	case KAFKA_HOME_LOADING:
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	case KAFKA_HOME_SERVING:
		return KAFKA_OK;
	default:
		return KAFKA_NOT_COORDINATOR;
	}
}

void kafka_group_changed(struct kafka_group *group)
{
	struct kafka_home *home = group->home;

	kafka_group_activate(group);
	if (home->state == KAFKA_HOME_ABSENT || home->state == KAFKA_HOME_LOADING)
		return;
	if (!group->is_dirty)
		LIST_INSERT_HEAD(&home->dirty, group, dirty_link);
	group->is_dirty = true;
}

bool kafka_group_is_durable(const struct kafka_group *group)
{
	return group->home->is_volatile ||
	       (!group->is_dirty && group->image <= group->home->durable_count);
}

struct kafka_group *kafka_home_take_dirty(struct kafka_home *home)
{
	struct kafka_group *group = LIST_FIRST(&home->dirty);

	if (group != NULL) {
		LIST_REMOVE(group, dirty_link);
		group->is_dirty = false;
		group->image = ++home->taken_count;
	}
	return group;
}

void kafka_home_written(struct kafka_coordinator *coordinator, struct kafka_home *home)
{
	QR_ASSERT(home->durable_count <= home->taken_count);
	home->durable_count = home->taken_count;
	kafka_coordinator_wake(coordinator);
}

static void end_wait(struct kafka_group *group, struct kafka_wait *wait)
{
	if (wait->total_ns != 0)
		kafka_group_changed(group);
	*wait = (struct kafka_wait){0};
}

void kafka_member_renew_session(struct kafka_member *member)
{
	member->heartbeat_ns = member->group->coordinator->now_ns;
	end_wait(member->group, &member->silence);
}

void kafka_member_end_stall(struct kafka_member *member)
{
	member->is_overdue = false;
	end_wait(member->group, &member->stall);
}

/** Members could not reach a coordinator for a while, so their timeouts begin again. */
static void resume(struct kafka_group *group)
{
	struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		member->heartbeat_ns = group->coordinator->now_ns;
		member->consumer.deadline_ns = 0;
		member->silence.is_counting = member->stall.is_counting = true;
	}
	group->count_ns = group->coordinator->now_ns + KAFKA_TAKEOVER_NS;
	kafka_group_renew_deadline(group);
}

void kafka_home_enter(struct kafka_coordinator *coordinator, struct kafka_home *home,
		      enum kafka_home_state state)
{
	struct kafka_group *next;

	if (home->state == state)
		return;
	home->state = state;
	home->entered_ns = coordinator->now_ns;
	for (struct kafka_group *group = LIST_FIRST(&coordinator->groups); group != NULL;
	     group = next) {
		next = LIST_NEXT(group, link);
		if (group->home != home || state == KAFKA_HOME_PAUSED)
			continue;
		if (state == KAFKA_HOME_SERVING) {
			resume(group);
		} else {
			kafka_group_destroy(group);
		}
	}
	kafka_coordinator_wake(coordinator);
}

void kafka_coordinator_sweep(struct kafka_coordinator *coordinator)
{
	struct kafka_group *next;

	if (coordinator->swept_version == coordinator->brokers->version)
		return;
	coordinator->swept_version = coordinator->brokers->version;
	for (struct kafka_group *group = LIST_FIRST(&coordinator->groups); group != NULL;
	     group = next) {
		next = LIST_NEXT(group, link);
		if (group->home->state == KAFKA_HOME_ABSENT &&
		    !kafka_coordinator_owns(coordinator, kafka_text(group->name)))
			kafka_group_destroy(group);
	}
}
