# The context that all parts of a control daemon share.

ctl_runtime_sources = files('daemon.c')
