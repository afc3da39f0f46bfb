# The writer and the consumer of a whole log: quorate_records.h.

qr_client_records_sources = files(
  'consumer.c',
  'consumer_group.c',
  'consumer_start.c',
  'election.c',
  'groups.c',
  'handle.c',
  'idempotency.c',
  'kafka_batch.c',
  'kafka_compression.c',
  'merge.c',
  'outcomes.c',
  'partitioner.c',
  'seek.c',
  'settings.c',
  'transaction.c',
  'transaction_parts.c',
  'writer.c',
  'writer_results.c',
  'writer_send.c',
)
