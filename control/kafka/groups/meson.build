ctl_kafka_sources += files('commits.c', 'group.c', 'group_list.c', 'members.c', 'positions.c')
