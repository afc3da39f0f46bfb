# Text scripts with expected output.
#
# name: {deps: [...]}; the fields are described in tests/meson.build.

# scenario-raft --rewrite FILE... writes what came as what is expected.
raft_stories = files(
  'raft/competing-candidates.txt',
  'raft/conflict.txt',
  'raft/election.txt',
  'raft/failed-disk.txt',
  'raft/late-completion.txt',
  'raft/leader-disk.txt',
  'raft/read.txt',
  'raft/slow-follower.txt',
  'raft/stale-read.txt',
  'raft/term-at-a-time.txt',
  'raft/transfer.txt',
)

# etcd-replay PATH... replays etcd's own text scenarios; what differs on purpose is in the list.
etcd_deviations = files('etcd-deviations.txt')
etcd_replay_parser = files('replay/script.c')
if cmocka_dep.found()
  etcd_replay_exe = executable('etcd-replay', etcd_replay_parser + files(
      'replay/change.c',
      'replay/changer.c',
      'replay/commands.c',
      'replay/compare.c',
      'replay/interaction.c',
      'replay/known.c',
      'replay/list.c',
      'replay/main.c',
      'replay/network.c',
      'replay/operations.c',
      'replay/quorum.c',
      'replay/ready.c',
      'replay/tally.c',
      'replay/world.c',
    ),
    c_args: '-DETCD_REPLAY_LIST="@0@"'.format(meson.current_source_dir() / 'etcd-deviations.txt'),
    include_directories: qr_include,
    implicit_include_directories: false,
    dependencies: [raft_harness_dep, cmocka_dep],
  )
endif

scenario_tests = {
  'raft': {
    'main': false,
    'sources': files('raft_scenario.c'),
    'deps': [raft_harness_dep],
    'args': raft_stories,
  },
}
if cmocka_dep.found()
  scenario_tests += {'etcd-replay': {
    'script': files('etcd_replay.py'),
    'needs': [etcd_replay_exe],
    'tools': ['etcd'],
    'gate': true, # etcd's scenarios bring more than a hundred packages
    'env': {'PYTHONDONTWRITEBYTECODE': '1'},
    'timeout': 120,
  }}
endif
