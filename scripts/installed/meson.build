# What a machine needs besides the programs, the units and the manual.

install_data('quorate.ini', 'Move.java', install_dir: get_option('datadir') / 'quorate')
meson.add_install_script('first-configuration', files('quorate.ini'))
install_data('tmpfiles.conf', rename: 'quorate.conf', install_dir: get_option('prefix') / 'lib/tmpfiles.d')

custom_target('completion',
  output: 'quorate',
  command: [quorate_exe, 'completion', 'bash'],
  capture: true,
  install: true,
  install_dir: get_option('datadir') / 'bash-completion/completions',
)

# Debian's Python searches one directory for all versions below /usr, and one for each version elsewhere.
python_version = '3'
if get_option('prefix') != '/usr'
  python = find_program('/usr/bin/python3', 'python3') # the first one in the PATH is often not Debian's
  python_version = run_command(python, '-c', 'import sys; print("%d.%d" % sys.version_info[:2])', check: true).stdout().strip()
endif
install_subdir(meson.project_source_root() / 'dataplane/client/python/quorate',
  exclude_directories: '__pycache__',
  install_dir: get_option('prefix') / 'lib/python' + python_version / 'dist-packages',
)
