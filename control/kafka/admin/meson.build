ctl_kafka_sources += files(
  'configs.c',
  'logs.c',
  'offsets.c',
  'replicas.c',
  'settings.c',
  'tasks.c',
  'topic_change.c',
)
