ctl_kafka_sources += files('topics.c')
