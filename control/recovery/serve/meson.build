# Answers a node's reads of offloaded records.

ctl_recovery_sources += files('cache.c', 'serve.c')
