ctl_kafka_sources += files('health.c', 'survey.c', 'topics.c')
