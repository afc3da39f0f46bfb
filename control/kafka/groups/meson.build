ctl_kafka_sources += files('commits.c', 'group_list.c', 'image.c', 'journal.c', 'lease.c', 'members.c', 'store.c', 'tenure.c')
