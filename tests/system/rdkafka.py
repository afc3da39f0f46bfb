"""Judges the errors that librdkafka's consumers report beside their records."""

from tap import check

# A broker or a coordinator is away or slow. librdkafka retries after these errors, but reports them if its assignment has changed meanwhile.
OUTAGES = {"_TRANSPORT", "_TIMED_OUT", "_TIMED_OUT_QUEUE", "_WAIT_COORD", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"}


def records(messages):
  """Return the messages that are records. Any error but an outage fails the test."""
  for error in filter(None, (message.error() for message in messages)):
    # When it fetches offsets, the gateway gives librdkafka a storage error in place of two of those.
    is_outage = error.name() in OUTAGES or (error.name() == "KAFKA_STORAGE_ERROR" and "committed offsets" in error.str())
    check(is_outage, f"no fault explains the consumer's error {error}")
  return [message for message in messages if not message.error()]
