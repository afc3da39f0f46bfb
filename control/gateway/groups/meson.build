ctl_gateway_sources += files('commits.c', 'consumers.c', 'group_list.c', 'lease.c', 'members.c', 'regex.c', 'store.c', 'tenure.c', 'upkeep.c')
