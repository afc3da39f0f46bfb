"""Judges the errors that librdkafka's consumers report beside their records."""

from tap import check

# A broker or a coordinator is away or slow. librdkafka retries after these errors, but reports them if its assignment has changed meanwhile.
OUTAGES = {"_TRANSPORT", "_TIMED_OUT", "_TIMED_OUT_QUEUE", "_WAIT_COORD", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"}


def records(messages):
  """Return the messages that are records. Any error but an outage fails the test."""
  for error in filter(None, (message.error() for message in messages)):
    check(error.name() in OUTAGES, f"no fault explains the consumer's error {error}")
  return [message for message in messages if not message.error()]
