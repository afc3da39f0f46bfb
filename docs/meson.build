# The manual, and the man pages: docs/man/NAME.SECTION.scd, listed as 'NAME.SECTION'.
man_pages = [
  'libquorate.3',
  'quorate-bench.1',
  'quorate-controld.8',
  'quorate-kafka.8',
  'quorate-log.1',
  'quorate.1',
  'quorated.8',
]
if with_tests
  man_pages += ['quorate-check.1', 'quorate-record.1', 'quorate-sim.1']
endif

man_targets = []
scdoc = find_program('scdoc', required: get_option('man'))
if scdoc.found()
  foreach page : man_pages
    man_targets += custom_target(page.underscorify(),
      input: 'man' / page + '.scd',
      output: page,
      # The sources name the paths of the Debian packages.
      command: ['sh', '-c', 'sed "s|/usr/share/|$1/|g" | "$2"', 'sh', get_option('prefix') / get_option('datadir'), scdoc],
      feed: true,
      capture: true,
      install: true,
      install_dir: get_option('mandir') / 'man' + page.split('.')[-1],
    )
  endforeach
  man_targets += custom_target('quorate_ini_5',
    input: 'reference/configuration.md',
    output: 'quorate.ini.5',
    command: [find_program('../scripts/installed/ini_page.py'), '@INPUT@', docdir, meson.project_version()],
    capture: true,
    install: true,
    install_dir: get_option('mandir') / 'man5',
  )
endif

custom_target('manual',
  output: 'quorate',
  depfile: 'manual.d',
  command: [find_program('../scripts/installed/manual.py'), meson.project_source_root(), '@OUTPUT@', '@DEPFILE@'],
  install: true,
  install_dir: get_option('datadir') / 'doc',
)
