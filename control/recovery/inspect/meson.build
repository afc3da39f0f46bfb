# The commands verify, diff and dump.

ctl_recovery_sources += files('diff.c', 'dump.c', 'verify.c')
