# Reads a directory of service files.

ctl_folder_sources = files('document.c', 'folder.c', 'plan.c')
