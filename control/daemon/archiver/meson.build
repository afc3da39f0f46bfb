# Runs the archive's rounds, and reports on them.

ctl_archiver_sources = files('archiver.c', 'past.c', 'restorer.c', 'revoker.c', 'server.c', 'status.c', 'survey.c', 'tool.c')
