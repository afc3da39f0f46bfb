ctl_gateway_sources += files('health.c', 'status_poller.c', 'topics.c')
