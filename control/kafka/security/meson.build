ctl_kafka_sources += files()
