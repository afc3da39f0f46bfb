/*
 * `quorate read --consumer-group`. A record is marked once write(2) has taken its last byte, and
 * the output is empty before each fetch, in which the library may hand a partition over. After a
 * crash the group repeats the records since the last commit, and skips none.
 *
 * The command never blocks in write(2), because it must renew its lease beside a slow reader. It
 * waits until a pipe has room, and then writes at most PIPE_BUF bytes of whole records. So members
 * that share a pipe do not mix their short lines.
 */
#include "control/cli/records/read_member.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"

#include "consensus/base/assert.h"
#include "dataplane/client/quorate_groups.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define TURN_MS 100
#define LEAVE_PATIENCE ((qr_ns)5000 * QR_MS) /* after a signal */

static void mark_written(struct ctl_read_member *member)
{
	while (member->marked_count < member->printed_count &&
	       member->end_bytes[member->marked_count] <= member->output->written_bytes) {
		const struct quorate_record *record = &member->records[member->marked_count++];

		/* This fails if the member has lost the partition, which a notice then reports. */
		(void)quorate_consumer_mark(member->consumer, record->partition,
					    record->offset + 1);
	}
}

/* Serve the client until standard output takes bytes. Returns false if a signal ended the wait. */
static bool await_room(const struct ctl_read_member *member, bool may_stop)
{
	struct quorate_client *client = member->connection->client;
	struct pollfd waits[] = {{.fd = STDOUT_FILENO, .events = POLLOUT},
				 {.fd = quorate_fd(client), .events = POLLIN}};

	do {
		int wait_ms = quorate_next_timeout(client);

		if (may_stop && ctl_interrupt_is_wanted())
			return false;
		(void)poll(waits, 2, wait_ms < 0 || wait_ms > TURN_MS ? TURN_MS : wait_ms);
		if (wait_ms == 0 || waits[1].revents != 0)
			(void)quorate_poll(client, 0);
	} while (waits[0].revents == 0);
	return true;
}

static size_t before_write(void *context)
{
	struct ctl_read_member *member = context;
	uint64_t written_bytes = member->output->written_bytes;
	size_t size_bytes = PIPE_BUF;
	size_t next;

	mark_written(member);
	next = member->marked_count;
	/* A signal stops the output only between two records. */
	if (!await_room(member, written_bytes == (next != 0 ? member->end_bytes[next - 1]
							    : member->start_bytes)))
		return 0;
	for (; next < member->printed_count && member->end_bytes[next] - written_bytes <= PIPE_BUF;
	     next++)
		size_bytes = (size_t)(member->end_bytes[next] - written_bytes);
	return member->is_file ? SIZE_MAX : size_bytes;
}

int ctl_read_member_join(struct ctl_read_member *member, const struct ctl_connection *connection,
			 struct ctl_output *output, const char *setting, const char *value)
{
	const struct ctl_arguments *arguments = output->arguments;
	const struct ctl_read_choices *choices = &arguments->own->reading;
	struct stat status;
	char lease_ms[24] = "";
	char log_id[24];

	*member = (struct ctl_read_member){
		.connection = connection,
		.output = output,
		.is_file = fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode),
	};
	output->before_write = before_write;
	output->context = member;
	if (choices->lease != 0) {
		(void)snprintf(lease_ms, sizeof(lease_ms), "%" PRIu64,
			       (uint64_t)(choices->lease / QR_MS));
	}
	(void)snprintf(log_id, sizeof(log_id), "%" PRIu64, choices->log_id);
	return quorate_consumer_open(connection->client, connection->log,
				     QUORATE_LIST("group", choices->group, "commit", "explicit",
						  "notices", "yes", "lease_ms", lease_ms, "follow",
						  arguments->own->follow ? "yes" : "no",
						  "isolation", ctl_choices_isolation(choices),
						  "log_id", log_id, setting, value),
				     &member->consumer);
}

bool ctl_read_member_print(struct ctl_read_member *member, const struct quorate_record *records,
			   size_t count)
{
	struct ctl_output *output = member->output;
	bool is_opaque = false;

	QR_ASSERT(count <= CTL_READ_MEMBER_RECORDS_MAX);
	ctl_output_flush(output); /* the header of CSV */
	member->records = records;
	member->start_bytes = output->written_bytes;
	for (size_t i = 0; i < count; i++) {
		if ((records[i].flags & QUORATE_NOTICE_LOST) != 0) {
			ctl_complain("this member has lost partition %u, so the group may get some "
				     "records again; if that "
				     "happens often, raise --lease",
				     records[i].partition);
		}
		if ((records[i].flags & QUORATE_NOTICES) != 0)
			continue;
		is_opaque = ctl_output_records(output, &records[i], 1) == 0;
		if (is_opaque || output->closed) /* a closed output drops bytes */
			break;
		member->end_bytes[member->printed_count++] =
			output->written_bytes + output->used_bytes;
	}
	ctl_output_flush(output);
	mark_written(member);
	member->printed_count = member->marked_count = 0;
	return !is_opaque;
}

void ctl_read_member_mark_skipped(const struct ctl_read_member *member)
{
	struct quorate_position at = {.size = sizeof(at)};

	for (size_t i = 0; i < quorate_consumer_partitions(member->consumer); i++) {
		if (quorate_consumer_position(member->consumer, i, &at) == QUORATE_OK &&
		    at.error == QUORATE_OK)
			(void)quorate_consumer_mark(member->consumer, at.partition, at.next);
	}
}

int ctl_read_member_leave(struct ctl_read_member *member)
{
	qr_ns until = UINT64_MAX;
	int error;

	do {
		if (until == UINT64_MAX && ctl_interrupt_is_wanted())
			until = ctl_clock_now() + LEAVE_PATIENCE;
		error = quorate_consumer_leave(member->consumer, TURN_MS);
	} while (ctl_connection_is_passing(error) && ctl_clock_now() < until);
	return error;
}
