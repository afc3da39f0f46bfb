# Reading the directory needs no daemon, so `quorate config check` uses it too.
ctl_folder_sources = files(
  'document.c',
  'folder.c',
  'plan.c',
)

ctl_files_sources = files('files.c')
