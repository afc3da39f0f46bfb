# Kafka's messages and groups. The gateway serves the groups, and the daemon shows their members.

ctl_kafka_sources = files('journal/image.c', 'journal/journal.c')
subdir('protocol')
subdir('coordinator')
