ctl_gateway_sources += files('certificates.c', 'daemon.c', 'rights.c', 'sasl.c', 'sasl_text.c', 'sessions.c', 'tls.c')
