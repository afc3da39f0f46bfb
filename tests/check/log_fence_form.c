/*
 * Conditions and fences. An append that is called with an object may have two more members:
 *
 *   "expect": n   it is stored at n or not at all; the answer {"conflict": t} says that it is not
 *   "epoch": e    its writer holds the fence of this epoch
 *
 * A fence is answered with {"epoch": e, "tail": t}: the log had t records when the epoch began.
 */
#include "tests/check/log_form.h"
#include "tests/check/memory.h"

#include <stdlib.h>

/** An absent member is CHECK_UNTOLD. @return false: the member is no count. */
static bool read_count(const struct check_log_former *form, check_value object, check_value key,
		       uint64_t *ret_count)
{
	check_value member = CHECK_ABSENT;

	if (check_form_kind(form, object) == CHECK_VALUE_OBJECT)
		member = check_form_member(form, object, key);
	*ret_count = CHECK_UNTOLD;
	return check_form_is_nothing(form, member) ||
	       check_value_count(form->values, member, ret_count);
}

static void note_reign(struct check_log_former *form, struct check_reign reign)
{
	form->reigns = check_memory_grow(form->reigns, &form->reign_capacity, form->reign_count + 1,
					 sizeof(*form->reigns));
	form->reigns[form->reign_count++] = reign;
}

static void reject(const struct check_log_former *form, enum check_problem_kind kind,
		   uint64_t first, uint64_t second, uint64_t offset)
{
	check_log_reject(form->log,
			 &(struct check_problem){
				 .kind = kind, .first = first, .second = second, .offset = offset});
}

bool check_form_fence(struct check_log_former *form, const struct check_operation *operation)
{
	const struct check_when when = check_form_when(form, operation);
	check_value answer = operation->answered_with;
	uint64_t epoch;
	uint64_t tail;

	if (operation->outcome != CHECK_OK)
		return true;
	if (!read_count(form, answer, form->epoch_key, &epoch) || epoch == CHECK_UNTOLD ||
	    !read_count(form, answer, form->tail_key, &tail) || tail == CHECK_UNTOLD) {
		return check_form_refuse(form, operation->answered_line,
					 "a fence is answered with {\"epoch\": e, \"tail\": t}",
					 answer);
	}
	check_log_tail(form->log, &when, tail);
	note_reign(form, (struct check_reign){epoch, tail, tail, when.name, true});
	return true;
}

/** A deposed leader may name an old end, so an end above the expected offset is a lower bound. */
static void add_conflict(const struct check_log_former *form, const struct check_when *when,
			 uint64_t expected, uint64_t end)
{
	if (end == expected) {
		reject(form, CHECK_NO_CONFLICT, when->name, CHECK_NOBODY, end);
	} else if (end < expected) {
		check_log_tail(form->log, when, end);
	} else {
		check_log_read(form->log, &(struct check_read){.when = *when,
							       .offset = end - 1,
							       .count = 1,
							       .tail = CHECK_UNTOLD,
							       .at_most = CHECK_UNTOLD});
	}
}

bool check_form_guarded(struct check_log_former *form, const struct check_operation *operation,
			struct check_append *append)
{
	check_value called = operation->called_with;
	bool is_ok = operation->outcome == CHECK_OK;
	uint64_t conflict = CHECK_UNTOLD;
	uint64_t expected;
	uint64_t epoch;

	if (!read_count(form, called, form->expect_key, &expected) ||
	    !read_count(form, called, form->epoch_key, &epoch)) {
		return check_form_refuse(form, operation->called_line,
					 "\"expect\" and \"epoch\" go with a count", called);
	}
	if (is_ok && (!read_count(form, operation->answered_with, form->conflict_key, &conflict) ||
		      (conflict != CHECK_UNTOLD && expected == CHECK_UNTOLD))) {
		return check_form_refuse(
			form, operation->answered_line,
			"only an append with \"expect\" has a conflict, and with a count",
			operation->answered_with);
	}
	if (conflict != CHECK_UNTOLD) {
		add_conflict(form, &append->when, expected, conflict);
		return true;
	}
	if (is_ok && append->offset == CHECK_UNTOLD)
		append->offset = expected;
	if (is_ok && expected != CHECK_UNTOLD && append->offset != expected)
		reject(form, CHECK_MISPLACED, append->when.name, CHECK_NOBODY, append->offset);
	if (epoch != CHECK_UNTOLD && append->offset != CHECK_UNTOLD) {
		note_reign(form, (struct check_reign){epoch, append->offset,
						      append->offset + append->count,
						      append->when.name, false});
	}
	check_log_append(form->log, append);
	return true;
}

/** By epoch, and a fence before the appends of its epoch. */
static int by_epoch(const void *left, const void *right)
{
	const struct check_reign *a = left;
	const struct check_reign *b = right;

	if (a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	return b->is_fence - a->is_fence;
}

void check_form_order_epochs(struct check_log_former *form)
{
	const struct check_reign *furthest = NULL; /* of those so far */
	const struct check_reign *floor = NULL;	   /* what no later one may begin before */

	if (form->reign_count != 0)
		qsort(form->reigns, form->reign_count, sizeof(*form->reigns), by_epoch);
	for (size_t i = 0; i < form->reign_count; i++) {
		const struct check_reign *reign = &form->reigns[i];

		if (i != 0 && (reign[-1].epoch != reign->epoch || reign[-1].is_fence))
			floor = furthest;
		if (floor != NULL && reign->first < floor->end) {
			reject(form, CHECK_FENCE_PASSED, floor->name, reign->name, reign->first);
			return;
		}
		if (furthest == NULL || reign->end >= furthest->end)
			furthest = reign;
	}
}
