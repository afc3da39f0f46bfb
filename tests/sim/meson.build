# Whole nodes in a simulated world.
#
# quorate-sim is a binary of its own; the tests here run it, and stories over the same world.
# name: {deps: [...]}; the fields are described in tests/meson.build.

sim_sources = files(
  'archiver.c',
  'attributes.c',
  'audit.c',
  'bases.c',
  'calm.c',
  'changes.c',
  'cleaners.c',
  'client.c',
  'committed.c',
  'control.c',
  'cuts.c',
  'disk.c',
  'disk_rules.c',
  'faults.c',
  'forget.c',
  'heard.c',
  'history.c',
  'joins.c',
  'frames.c',
  'journal.c',
  'logs.c',
  'rows.c',
  'media.c',
  'members.c',
  'net.c',
  'node.c',
  'oracle.c',
  'plan.c',
  'points.c',
  'promises.c',
  'queue.c',
  'registry.c',
  'registry_judge.c',
  'report.c',
  'resolvers.c',
  'electors.c',
  'rivals.c',
  'runner.c',
  'security.c',
  'spills.c',
  'transactors.c',
  'verdicts.c',
  'waiting.c',
  'workers.c',
  'world.c',
)

# The commit that the binary reports.
sim_git_source = vcs_tag(
  command: ['git', 'describe', '--always', '--dirty', '--abbrev=12'],
  fallback: meson.project_version(),
  input: 'git.c.in',
  output: 'git.c',
)

sim_world = static_library('sim-world', sim_sources, files('../unit/control/requests.c'), registry_rig, cut_rig,
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: [qr_node_dep, qr_store_journal_dep, qr_client_dep, ctl_cut_dep, check_models_dep, ctl_compaction_dep, ctl_state_dep, ctl_registry_dep],
)
sim_world_dep = declare_dependency(link_with: sim_world,
  dependencies: [qr_node_dep, qr_store_journal_dep, qr_client_dep, ctl_cut_dep, check_models_dep, ctl_compaction_dep, ctl_state_dep, ctl_registry_dep])

quorate_sim_exe = executable('quorate-sim', files('main.c'), sim_git_source,
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: sim_world_dep,
  install: true,
)

# A run takes several times as long with a sanitizer.
sim_seeds = get_option('b_sanitize') == 'none' ? '1..200' : '1..24'

# The gateway's senders run on simulated clients.
sim_wrapped = []
foreach call : ['dp_producer_open', 'dp_producer_close', 'kafka_request_is_abandoned', 'kafka_request_may_wait']
  sim_wrapped += '-Wl,--wrap=' + call
endforeach

sim_machine_test = {
  'deps': [sim_world_dep, declare_dependency(link_args: '-Wl,--wrap=sim_client_turn')],
  'sources': files('callers.c', 'machines.c', 'programs.c', 'story.c'),
  'timeout': 300,
  'gate': true,
}

sim_tests = {
  'clocks': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300, 'gate': true, 'asan_by_name': true},
  'compaction': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'reuse': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'directory': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300},
  'congestion': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'contact': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'delays': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'disks': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'divergence': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300},
  'forget': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300, 'gate': true, 'asan_by_name': true},
  'gone': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'guests': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300},
  'packing': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300, 'gate': true},
  'journal': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'leaders': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'logs': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true, 'asan_by_name': true},
  'expiry': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300, 'gate': true},
  'machines': sim_machine_test,
  'careless': sim_machine_test,
  'mtu': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'network': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'passing': {
    'deps': [sim_world_dep, declare_dependency(link_args:
      '-Wl,--wrap=dp_steps_request,--wrap=dp_client_ask_step,--wrap=sim_verdicts_chunk,--wrap=sim_verdicts_cursor')],
    'sources': files('story.c'),
    'timeout': 300,
  },
  'paxos': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'registry': {'deps': [ctl_registry_dep], 'sources': files('registry.c', 'registry_judge.c') + registry_rig, 'timeout': 300, 'gate': true},
  'relayed': {'deps': [sim_world_dep, ctl_gateway_dep, declare_dependency(link_args: sim_wrapped)], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'repair': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300, 'gate': true, 'asan_by_name': true},
  'scrub': {'deps': [sim_world_dep], 'sources': files('rot.c', 'story.c'), 'timeout': 300},
  'retention': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true, 'asan_by_name': true},
  'windows': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'long': true, 'asan_by_name': true},
  'rest': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'security': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'spills': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300, 'gate': true},
  'tables': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'transactions': {'deps': [sim_world_dep], 'sources': files('story.c'), 'timeout': 300},
  'seeds': {'script': files('seeds.sh'), 'needs': [quorate_sim_exe], 'args': [sim_seeds], 'timeout': 900, 'gate': true},
  # the protocols of transactions and of elections alone, under spin
  'model': {'script': files('../model/check.py'), 'tools': ['spin'], 'asan': false, 'long': true, 'timeout': 600},
  # consensus alone, over the harness of tests/paper
  'raft': {'deps': [raft_harness_dep], 'timeout': 300, 'gate': true},
}
