# Figures, never a pass or fail by time. Run by `meson test --benchmark`, not by scripts/test.
#
# name: {deps: [...]}; the fields are described in tests/meson.build.

bench_tests = {
  'port': {'main': false, 'sources': files('port_bench.c', '../unit/port/eal.c'), 'deps': [qr_port_dep]},
  'node': {'main': false, 'sources': files('node_bench.c'), 'deps': [qr_node_dep, qr_client_dep]},
  'planning': {'main': false, 'sources': files('planning_bench.c'), 'deps': [ctl_operations_dep]},
  'raft_step': {'main': false, 'sources': files('raft_step_bench.c'), 'deps': [qr_raft_dep]},
  'seal': {'main': false, 'sources': files('seal_bench.c'), 'deps': [qr_seal_dep]},
  'store': {
    'main': false,
    'sources': files('store_bench.c') + store_files,
    'deps': [qr_store_io_dep],
  },
  'transport': {
    'main': false,
    'sources': files('transport_bench.c'),
    'deps': [qr_node_dep, qr_transport_dep],
  },
}

wire_exe = executable('wire', 'wire.c', dependencies: qr_base_dep) # for `scripts/bench network`
floor_exe = executable('floor', 'floor.c', dependencies: [qr_seal_dep, qr_store_format_dep]) # for `scripts/bench network`
bare_disk_exe = executable('bare_disk', 'bare_disk.c', dependencies: [qr_base_dep, uring_dep]) # for `scripts/bench tail`
calls_exe = executable('calls', 'calls.c', # for `scripts/bench callers`
  include_directories: include_directories('../../dataplane/client'),
  link_with: libquorate.get_shared_lib())
interfaces_load_exe = executable('interfaces_load', 'interfaces/load.c', # for `scripts/bench interfaces`
  include_directories: [qr_include, include_directories('../../dataplane/client')],
  link_with: libquorate.get_shared_lib())
packets_round_exe = executable('packets_round', # for `scripts/bench packets`
  packets_sources, files('packets/by_kernel.c', 'packets/main.c'),
  link_args: '-Wl,--allow-multiple-definition', # no_disk.c comes first, and replaces the disk ring
  dependencies: qr_lcore_dep)

packets_library_exe = executable('packets_library', # the same round, with libquorate as its client
  files('packets/library.c', 'packets/main.c', 'packets/no_disk.c', 'packets/nodes.c'),
  link_args: '-Wl,--allow-multiple-definition',
  link_with: libquorate.get_shared_lib(),
  dependencies: [qr_bypass_dep, qr_lcore_dep])

packets_stream_exe = executable('packets_stream', # for `scripts/bench counts`; the static libquorate shares the virtual clock
  files('packets/no_disk.c', 'packets/no_noise.c', 'packets/nodes.c', 'packets/stream.c', 'packets/turns.c'),
  link_args: '-Wl,--allow-multiple-definition',
  link_with: libquorate.get_static_lib(),
  dependencies: qr_lcore_dep)
