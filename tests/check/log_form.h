/*
 * What the forms of a log's appends (log_append_form.c) and reads (log_read_form.c) share.
 */
#ifndef CHECK_LOG_FORM_H
#define CHECK_LOG_FORM_H

#include "tests/check/forms.h"

/** What one operation shows of an epoch: the offsets [first, end) were appended under it. */
struct check_reign {
	uint64_t epoch;
	uint64_t first;
	uint64_t end;
	uint64_t name;
	bool is_fence; /* the epoch begins at `first` */
};

struct check_log_former {
	const struct check_history *history;
	const struct check_log_forms *forms;
	struct check_values *values;
	struct check_log *log;
	struct check_mistake *mistake;
	uint64_t start;
	check_value offset_key;
	check_value values_key;
	check_value value_key;
	check_value count_key;
	check_value tail_key;
	check_value expect_key;
	check_value conflict_key;
	check_value epoch_key;
	struct check_reign *reigns; /* log_fence_form.c */
	size_t reign_count;
	size_t reign_capacity;
	uint64_t *room; /* for values */
	size_t room_capacity;
};

static inline enum check_value_kind check_form_kind(const struct check_log_former *form,
						    check_value value)
{
	return check_value_kind(form->values, value);
}

static inline bool check_form_is_nothing(const struct check_log_former *form, check_value value)
{
	enum check_value_kind kind = check_value_kind(form->values, value);

	return kind == CHECK_VALUE_ABSENT || kind == CHECK_VALUE_NULL;
}

static inline check_value check_form_member(const struct check_log_former *form, check_value object,
					    check_value key)
{
	return check_value_member(form->values, object, key);
}

/** "WHAT, not with VALUE". @return false. */
bool check_form_refuse(const struct check_log_former *form, uint32_t line, const char *what,
		       check_value value);
struct check_when check_form_when(const struct check_log_former *form,
				  const struct check_operation *operation);
/** Items as the model's values; good until the next call. */
uint64_t *check_form_widen(struct check_log_former *form, const check_value *items, size_t count);

/** Give an operation to the log. @return false: some value cannot be understood. */
QR_MUST_USE bool check_form_append(struct check_log_former *form,
				   const struct check_operation *operation);
QR_MUST_USE bool check_form_read(struct check_log_former *form,
				 const struct check_operation *operation);
QR_MUST_USE bool check_form_fence(struct check_log_former *form,
				  const struct check_operation *operation);
/**
 * Take an append's condition and epoch into account, and give the append to the log unless a
 * conflict refused it. @return false: some value cannot be understood.
 */
QR_MUST_USE bool check_form_guarded(struct check_log_former *form,
				    const struct check_operation *operation,
				    struct check_append *append);
/** After all operations: reject the log if its epochs are out of order. */
void check_form_order_epochs(struct check_log_former *form);

#endif
