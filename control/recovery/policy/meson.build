# Decides which objects of an archive may be deleted, and deletes them.

ctl_recovery_sources += files('pins.c', 'retire.c', 'rules.c', 'sweep.c')
