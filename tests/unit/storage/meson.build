# The storage tests share a simulated disk (disk.c), a log over it (rig.c), and a log over real files (io/files.c).

store_rig = files('disk.c', 'rig.c')
store_files = files('io/files.c')
store_no_uring = files('io/no_uring.c')

foreach name : ['chunk', 'configuration', 'entry', 'frame', 'roster', 'session', 'slot', 'snapshot']
  unit_tests += {'storage/format' / name: {'deps': [qr_store_format_dep]}}
endforeach
foreach name : ['compare', 'index', 'layout', 'pack', 'place', 'reader', 'recover', 'repair', 'reuse', 'segments', 'slots', 'snapshot', 'start', 'tail', 'window', 'wipe', 'write', 'zeros']
  unit_tests += {'storage/engine' / name: {'deps': [qr_store_engine_dep], 'sources': store_rig}}
endforeach
unit_tests += {
  'storage/engine/crash': {'deps': [qr_store_engine_dep], 'sources': store_rig, 'timeout': 300, 'gate': true},
  'storage/engine/timestamps': {'deps': [qr_store_engine_dep], 'sources': store_rig},
  'storage/journal/frames': {'deps': [qr_store_journal_dep]},
  'storage/journal/cost': {'deps': [qr_store_journal_dep]},
  'storage/journal/replay': {'deps': [qr_store_journal_dep], 'timeout': 300},
  'storage/io/copies': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/device': {'deps': [qr_store_io_dep]},
  'storage/io/directory': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/journal': {'deps': [qr_store_io_dep], 'sources': store_files, 'timeout': 300, 'gate': true},
  'storage/io/lag': {'deps': [qr_store_io_dep, declare_dependency(link_args: '-Wl,--wrap=nanosleep')], 'sources': store_files},
  'storage/io/nodes': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/roster': {'deps': [qr_store_io_dep], 'sources': store_files, 'timeout': 120},
  'storage/io/starts': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/witness': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/ring': {'deps': [qr_store_io_dep], 'sources': store_files, 'timeout': 120},
  'storage/io/fresh': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/bulk': {'deps': [qr_store_io_dep], 'sources': store_files},
  'storage/io/space': {
    'deps': [qr_store_io_dep, declare_dependency(link_args: '-Wl,--wrap=io_uring_submit,--wrap=io_threads_sqe,--wrap=io_threads_submit')],
    'sources': store_files,
  },
  'storage/io/threads': {
    'deps': [qr_store_io_dep, declare_dependency(link_args: '-Wl,--wrap=pwritev64v2,--wrap=pread64,--wrap=fsync,--wrap=fdatasync,--wrap=fallocate64')],
    'sources': store_files + store_no_uring,
    'tsan': true,
  },
  'storage/format/backup': {'deps': [qr_store_format_dep], 'sources': files('backup_sample.c')},
}

# The same tests again, with threads in the place of io_uring.
foreach name : ['journal', 'ring', 'space']
  both = unit_tests['storage/io' / name] + {'main': false, 'sources': files('io' / name + '_test.c') + store_files}
  unit_tests += {
    'storage/io' / name: both,
    'storage/io' / name + '_threads': both + {'sources': both['sources'] + store_no_uring, 'tsan': true},
  }
endforeach
