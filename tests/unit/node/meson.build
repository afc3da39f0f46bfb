# What a node is made of, part by part.

node_rig = files(
  '../../fuzz/node_check.c',
  '../../fuzz/node_forge.c',
  '../../fuzz/node_peer.c',
  '../../fuzz/node_rig.c',
  '../../fuzz/snapshot.c',
)

node_door = node_rig + files('door.c')

unit_tests += {
  'node/assign': {'deps': [qr_node_dep]},
  'node/backlog': {'deps': [qr_node_dep], 'sources': files('../storage/disk.c'), 'gate': true},
  'node/cache': {'deps': [qr_node_dep]},
  'node/cadence': {'deps': [qr_node_dep]},
  'node/base': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/marks': {'deps': [qr_node_dep]},
  'node/formats': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/chunks': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/cleaning': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/relayed': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/rights': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/crowd': {'deps': [qr_node_dep], 'sources': files('../storage/disk.c')},
  'node/pace': {'deps': [qr_node_dep], 'sources': files('../storage/disk.c')},
  'node/deadline': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/forecast': {'deps': [qr_node_dep]},
  'node/forget': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/founding': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/guard': {'deps': [qr_node_dep], 'sources': node_door, 'gate': true},
  'node/history': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/hostile': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/install': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/layout': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/parts': {'deps': [qr_node_dep]},
  'node/recent': {'deps': [qr_node_dep]},
  'node/slice': {'deps': [qr_node_dep]},
  'node/hosted': {'deps': [qr_node_dep], 'sources': files('hosted_world.c', '../storage/disk.c')},
  'node/wait': {'deps': [qr_node_dep], 'sources': node_rig},
  'node/pull': {'deps': [qr_node_dep]},
}
