ctl_kafka_sources += files('alias.c', 'codec.c', 'memory.c', 'messages.c')
