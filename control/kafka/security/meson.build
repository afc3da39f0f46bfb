ctl_kafka_sources += files('daemon.c', 'rights.c')
