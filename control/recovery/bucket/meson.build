# Objects by name, in a directory or on an S3 server.

ctl_recovery_sources += files('bucket.c', 'buffer.c', 'credentials.c', 'directory.c', 'probe.c', 's3.c', 's3_parse.c')
