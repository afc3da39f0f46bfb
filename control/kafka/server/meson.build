ctl_kafka_sources += files(
  'connection.c',
  'fanout.c',
  'names.c',
  'prefetch.c',
  'request.c',
  'worker.c',
)
