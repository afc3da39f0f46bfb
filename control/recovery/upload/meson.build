# A round of archiving: copies a node's new entries to the bucket.

ctl_recovery_sources += files('owner.c', 'round.c', 'scan.c', 'upload.c', 'writer.c')
