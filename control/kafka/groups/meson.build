ctl_kafka_sources += files('commits.c', 'group_list.c', 'image.c', 'members.c')
