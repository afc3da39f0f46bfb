ctl_kafka_sources += files('commits.c', 'consumers.c', 'group_list.c', 'image.c', 'journal.c', 'lease.c', 'members.c', 'regex.c', 'store.c', 'tenure.c', 'upkeep.c')
