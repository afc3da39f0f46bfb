# quorate-kafka: Kafka's protocol in front of the client library. All but its main is an archive.

ctl_kafka_sources = files(
  'alias.c',
  'codec.c',
  'commits.c',
  'connection.c',
  'convert.c',
  'fetch.c',
  'gateway.c',
  'group.c',
  'group_list.c',
  'list_offsets.c',
  'members.c',
  'memory.c',
  'messages.c',
  'metadata.c',
  'names.c',
  'peers.c',
  'positions.c',
  'produce.c',
  'reader.c',
  'relay.c',
  'request.c',
  'sweep.c',
  'topics.c',
  'worker.c',
)

subdir('admin')
subdir('security')
subdir('transactions')

quorate_kafka_sources = files('main.c')
