# Reads a directory of service files, and the URL of an instance.

ctl_folder_sources = files('document.c', 'folder.c', 'plan.c', 'url.c')
