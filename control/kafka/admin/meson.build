ctl_kafka_sources += files(
  'acl.c',
  'acls.c',
  'configs.c',
  'credentials.c',
  'logs.c',
  'offsets.c',
  'principals.c',
  'reassignments.c',
  'replicas.c',
  'settings.c',
  'tasks.c',
  'topic_change.c',
)
