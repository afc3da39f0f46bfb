# Power cuts over recorded runs: quorate-crash records a real cluster on real files, and checks images of its disks.
#
# The recorder takes the place of these calls of storage/io (tap.c, tap_ring.c says why).
# open64: meson compiles everything with _FILE_OFFSET_BITS=64.

crash_wrapped = []
foreach call : [
  'close', 'fdatasync', 'fsync', 'mkdir', 'mkdirat', 'open64', 'openat64', 'pwrite64', 'renameat', 'unlinkat',
  'io_uring_peek_batch_cqe', 'io_uring_queue_init_params', 'io_uring_register_files_update', 'io_uring_submit',
  'io_threads_create', 'io_threads_peek', 'io_threads_sqe', 'io_threads_submit',
]
  crash_wrapped += '-Wl,--wrap=' + call
endforeach

crash_uses = [qr_node_dep, qr_client_dep, qr_store_io_dep]
crash_archive = static_library('crash',
  files(
    'check.c',
    'cluster.c',
    'folder.c',
    'judge.c',
    'load.c',
    'media.c',
    'media_image.c',
    'pick.c',
    'plan.c',
    'replay.c',
    'revive.c',
    'said.c',
    'saved.c',
    'story.c',
    'tap.c',
    'tap_ring.c',
    'tape.c',
    'tape_text.c',
    'truth.c',
    'truth_entry.c',
  ),
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: crash_uses,
)
crash_dep = declare_dependency(link_with: crash_archive, link_args: crash_wrapped, dependencies: crash_uses)

quorate_crash_exe = executable('quorate-crash', 'main.c',
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: crash_dep,
)

quorate_crash_threads_exe = executable('quorate-crash-threads', store_no_uring,
  objects: quorate_crash_exe.extract_objects('main.c'),
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: crash_dep,
)

sim_tests += {
  'crash/images': {'script': files('images.sh'), 'needs': [quorate_crash_exe], 'timeout': 180, 'gate': true},
  'crash/images_threads': {'script': files('images.sh'), 'args': ['quorate-crash-threads', '1000'], 'needs': [quorate_crash_threads_exe], 'timeout': 180, 'gate': true},
  'crash/checker': {'main': false, 'sources': files('checker_test.c'), 'deps': [crash_dep], 'timeout': 180},
  'crash/media': {'main': false, 'sources': files('media_test.c'), 'deps': [crash_dep]},
}
