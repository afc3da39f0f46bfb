# The archive's objects, and the catalog of its timelines.

ctl_recovery_sources += files('catalog.c', 'gaps.c', 'losses.c', 'point.c', 'sealed.c', 'timeline.c', 'volume.c')
