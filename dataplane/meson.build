subdir('host')
subdir('config')
subdir('keys')
subdir('lines')
subdir('transport')
subdir('partition')
subdir('node')
subdir('client')
subdir('packet')
subdir('port')
subdir('lcore')
subdir('notify')
subdir('bench')

# quorated/ has no meson.build, because its build directory would take the place of the program.
qr_admin_sources = files(
  'quorated/commands.c',
  'quorated/figures.c',
  'quorated/layout.c',
  'quorated/logs.c',
  'quorated/policy.c',
  'quorated/socket.c',
  'quorated/telemetry.c',
)
quorated_sources = files(
  'quorated/comparing.c',
  'quorated/filter.c',
  'quorated/health.c',
  'quorated/join.c',
  'quorated/keeper.c',
  'quorated/main.c',
  'quorated/options.c',
  'quorated/owner.c',
  'quorated/resolving.c',
  'quorated/sandbox.c',
  'quorated/sections.c',
  'quorated/witness.c',
)

node_uses = ['qr_base', 'qr_raft', 'qr_wire', 'qr_seal', 'qr_store_format', 'qr_store_engine', 'qr_transport']

# [archive, sources, what it may use]: one row per folder. The child's meson.build lists the sources.
foreach row : [
  ['qr_host', qr_host_sources, ['qr_base', 'threads', 'curl']],
  ['qr_config', qr_config_sources, ['qr_base', 'qr_wire', 'qr_seal', 'qr_host']],
  ['qr_keys', qr_keys_sources, ['qr_base', 'qr_seal', 'qr_host']],
  ['qr_lines', qr_lines_sources, ['qr_base', 'qr_seal', 'qr_config']],
  ['qr_transport', qr_transport_sources, ['qr_base', 'qr_wire']],
  ['qr_partition', qr_partition_sources, ['qr_base', 'qr_wire', 'qr_store_format']],
  ['qr_node', qr_node_sources, node_uses + ['qr_partition', 'zstd']],
  ['qr_client', qr_client_sources, ['qr_base', 'qr_wire', 'qr_seal', 'qr_store_format', 'qr_transport']],
  ['qr_client_socket', qr_client_socket_sources, ['qr_base', 'qr_wire', 'qr_host', 'qr_client', 'qr_config', 'qr_keys', 'compression']],
  ['qr_packet', qr_packet_sources, ['qr_base', 'dpdk']],
  ['qr_port', qr_port_sources, ['qr_base', 'qr_wire', 'qr_transport', 'qr_packet', 'dpdk']],
  ['qr_lcore', qr_lcore_sources, node_uses + ['qr_config', 'qr_keys', 'qr_lines', 'qr_node', 'qr_port', 'qr_store_io', 'dpdk', 'urcu', 'threads']],
  ['qr_notify', qr_notify_sources, []],
  ['qr_admin', qr_admin_sources, node_uses + ['qr_notify', 'qr_config', 'qr_lines', 'qr_node', 'qr_lcore', 'qr_store_io', 'dpdk', 'urcu']],
]
  uses = []
  foreach use : row[2]
    uses += get_variable(use + '_dep')
  endforeach
  if row[0].startswith('qr_client') or row[0] == 'qr_host' # libquorate has already compiled these sources
    archive = static_library(row[0], objects: libquorate_parts.extract_objects(row[1]), dependencies: uses)
  else
    archive = static_library(row[0], row[1], include_directories: qr_include, dependencies: uses,
      implicit_include_directories: false)
  endif
  set_variable(row[0] + '_archive', archive)
  set_variable(row[0] + '_dep', declare_dependency(link_with: archive,
    include_directories: qr_include, dependencies: uses))
endforeach

subdir('bypass')

quorated_exe = executable('quorated', quorated_sources,
  dependencies: [qr_admin_dep, qr_lcore_dep, qr_port_dep, qr_packet_dep, qr_node_dep, qr_store_io_dep, qr_base_dep,
    qr_client_socket_dep, dpdk_dep, seccomp_dep, urcu_dep, threads_dep],
  implicit_include_directories: false,
  install: true,
)

quorate_bench_exe = executable('quorate-bench', quorate_bench_sources,
  dependencies: [qr_admin_dep, qr_lcore_dep, qr_port_dep, qr_packet_dep, qr_node_dep, qr_client_dep, qr_client_socket_dep,
    qr_bypass_dep, qr_store_io_dep, qr_base_dep, dpdk_dep, urcu_dep, jansson_dep, threads_dep],
  implicit_include_directories: false,
  install: true,
)
