/*
 * The shape of each message in messages.inc.
 */
#include "control/shared/kafka/protocol/messages.h"

#include <stddef.h>

#define ON INT8_MAX
#define NEVER INT8_MAX

/* clang-format off */
#define SHAPE(name, bare)                                                                          \
	const struct kafka_shape *kafka_##name##_shape(void)                                       \
	{                                                                                          \
		typedef struct kafka_##name self;                                                  \
		enum { IS_BARE = (bare) };                                                         \
		static const struct kafka_field fields[] = {
#define STRUCT(name) SHAPE(name, false)
#define BARE(name) SHAPE(name, true)
#define END                                                                                        \
		};                                                                                 \
		static const struct kafka_shape shape = {                                          \
			fields, sizeof(fields) / sizeof(fields[0]), sizeof(self), IS_BARE};        \
		return &shape;                                                                     \
	}
#define ROW(type, name, first, last, value, element)                                               \
	{KAFKA_##type, first, last, offsetof(self, name), value, element},
#define INT(bits, name, first, last, fallback) ROW(INT##bits, name, first, last, fallback, NULL)
#define SPAN(type, name, first, last, null) ROW(type, name, first, last, null, NULL)
#define UUID(name, first, last) ROW(UUID, name, first, last, 0, NULL)
#define LIST_AS(element, like, name, first, last, null)                                            \
	ROW(LIST, name, first, last, null, kafka_##like##_shape)
#define FIXED(type, name, first, last, value) {KAFKA_##type, first, last, 0, value, NULL},
#include "control/shared/kafka/protocol/messages.inc"
/* clang-format on */
