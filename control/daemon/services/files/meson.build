ctl_files_sources = files('files.c')
