# A round of archiving: copies a node's new entries to the bucket, and checks what that holds.

ctl_recovery_sources += files('audit.c', 'marks.c', 'owner.c', 'pace.c', 'round.c', 'scan.c', 'source.c', 'upload.c', 'writer.c')
