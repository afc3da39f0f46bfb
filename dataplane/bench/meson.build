# quorate-bench: the benchmark harness behind `quorate bench`.

# What needs neither a cluster nor a disk; unit tests link it.
quorate_bench_pure_sources = files(
  'content.c',
  'latency.c',
  'ledger.c',
  'limit.c',
  'plan.c',
  'report.c',
  'schedule.c',
  'step.c',
  'verify.c',
)

quorate_bench_lane_sources = files('lane.c')

quorate_bench_sources = quorate_bench_pure_sources + quorate_bench_lane_sources + files(
  'bypass.c',
  'device.c',
  'embedded.c',
  'fabric.c',
  'find.c',
  'follow.c',
  'load.c',
  'main.c',
  'options.c',
  'progress.c',
  'readback.c',
  'remote.c',
  'run.c',
  'socket.c',
  'workdir.c',
)

# The commit that the binary reports.
quorate_bench_sources += vcs_tag(
  command: ['git', 'describe', '--always', '--dirty', '--abbrev=12'],
  fallback: meson.project_version(),
  input: 'git.c.in',
  output: 'git.c',
)
