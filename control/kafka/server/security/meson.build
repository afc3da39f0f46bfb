ctl_kafka_sources += files('daemon.c', 'rights.c', 'sasl.c', 'sasl_text.c', 'sessions.c', 'tls.c')
