/*
 * Converts a group to its image, and back. protocol/messages/images.inc has the fields.
 */
#ifndef CTL_KAFKA_GROUPS_IMAGE_H
#define CTL_KAFKA_GROUPS_IMAGE_H

#include "control/shared/kafka/coordinator/classic.h"

#define KAFKA_IMAGE_VERSION 0

/** Append the group's image. The image of a vacant group deletes that group. */
void kafka_image_save(const struct kafka_group *group, struct kafka_buffer *buffer);
/**
 * Replace a group of a loading home with what an image holds. Returns false if the image is invalid
 * or finds no room; the group may then be missing, and its members join again.
 */
bool kafka_image_restore(struct kafka_coordinator *coordinator, const struct kafka_home *home,
			 struct qr_span bytes);

#endif
