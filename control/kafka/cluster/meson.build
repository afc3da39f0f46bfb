ctl_kafka_sources += files('peers.c', 'topics.c')
