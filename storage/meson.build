subdir('format')
subdir('engine')
subdir('journal')
subdir('io')
subdir('archive')
subdir('tool')

# [archive, sources, what it may use]: one row per folder. The child's meson.build lists the sources.
foreach row : [
  ['qr_store_format', qr_store_format_sources, ['qr_base', 'isal', 'xxhash']],
  ['qr_store_engine', qr_store_engine_sources, ['qr_base', 'qr_store_format']],
  ['qr_store_journal', qr_store_journal_sources, ['qr_base', 'qr_store_format']],
  ['qr_store_io', qr_store_io_sources, ['qr_base', 'qr_store_format', 'qr_store_engine', 'qr_store_journal', 'uring', 'threads']],
  ['qr_archive', qr_archive_sources + qr_keys_sources, ['qr_base', 'qr_seal', 'qr_store_format', 'qr_store_io', 'curl', 'expat', 'jansson', 'nettle', 'zstd']],
]
  uses = []
  foreach use : row[2]
    uses += get_variable(use + '_dep')
  endforeach
  if row[1].length() > 0
    archive = static_library(row[0], row[1], include_directories: qr_include, dependencies: uses,
      implicit_include_directories: false)
    set_variable(row[0] + '_dep', declare_dependency(link_with: archive,
      include_directories: qr_include, dependencies: uses))
  else
    set_variable(row[0] + '_dep', declare_dependency(include_directories: qr_include, dependencies: uses))
  endif
endforeach

if quorate_log_sources.length() > 0
  quorate_log_exe = executable('quorate-log', quorate_log_sources,
    dependencies: [qr_base_dep, qr_wire_dep, qr_store_format_dep, qr_store_engine_dep, qr_store_io_dep,
      qr_archive_dep, jansson_dep, threads_dep],
    implicit_include_directories: false,
    install: true,
  )
endif
