ctl_kafka_sources += files('alias.c', 'codec.c', 'fetch_session.c', 'memory.c', 'messages.c')
