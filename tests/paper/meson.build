# One test function per cited rule of the Raft paper and thesis, and of the two papers on Paxos.
#
# name: {deps: [...]}; the fields are described in tests/meson.build.

# One group on a bench, and whole clusters in memory; also used by the suites scenario, sim and fuzz.
raft_harness = static_library('raft_harness', files(
    'harness/cluster.c',
    'harness/judge.c',
    'harness/rig.c',
    'harness/store.c',
  ),
  include_directories: qr_include,
  dependencies: [qr_raft_dep, cmocka_dep],
  build_by_default: false,
)
raft_harness_dep = declare_dependency(link_with: raft_harness, dependencies: [qr_raft_dep, qr_base_dep])

paper_tests = {
  'accept': {'deps': [raft_harness_dep]},
  'adoption': {'deps': [raft_harness_dep]},
  'commit': {'deps': [raft_harness_dep]},
  'doubt': {'deps': [raft_harness_dep]},
  'durability': {'deps': [raft_harness_dep]},
  'election': {'deps': [raft_harness_dep]},
  'flexible': {'deps': [raft_harness_dep]},
  'found': {'deps': [raft_harness_dep]},
  'gone': {'deps': [raft_harness_dep]},
  'liveness': {'deps': [raft_harness_dep]},
  'membership': {'deps': [raft_harness_dep]},
  'paxos': {'deps': [raft_harness_dep]},
  'read': {'deps': [raft_harness_dep]},
  'recall': {'deps': [raft_harness_dep]},
  'reconfiguration': {'deps': [raft_harness_dep]},
  'replication': {'deps': [raft_harness_dep]},
  'snapshot': {'deps': [raft_harness_dep]},
  'transfer': {'deps': [raft_harness_dep]},
}
