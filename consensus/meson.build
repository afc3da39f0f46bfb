subdir('base')
subdir('raft')
subdir('paxos')
subdir('wire')
subdir('seal')

# [archive, sources, what it may use]: one row per folder. The child's meson.build lists the sources.
foreach row : [
  ['qr_base', qr_base_sources, ['isal']],
  ['qr_raft', qr_raft_sources + qr_paxos_sources, ['qr_base']],
  ['qr_wire', qr_wire_sources, ['qr_base']],
  ['qr_seal', qr_seal_sources, ['qr_base', 'qr_wire', 'ipsec_mb', 'nettle']],
]
  uses = []
  foreach use : row[2]
    uses += get_variable(use + '_dep')
  endforeach
  archive = static_library(row[0], row[1], include_directories: qr_include, dependencies: uses,
    implicit_include_directories: false)
  set_variable(row[0] + '_archive', archive)
  set_variable(row[0] + '_dep', declare_dependency(link_with: archive,
    include_directories: qr_include, dependencies: uses))
endforeach
