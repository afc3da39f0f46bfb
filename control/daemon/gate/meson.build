# Who asks the control daemon, what they may do, and the audit of it.

ctl_gate_sources = files(
  'audit.c',
  'backlog.c',
  'caller.c',
  'envoy.c',
  'gate.c',
  'guard.c',
  'guesses.c',
  'header.c',
  'quota.c',
  'reseal.c',
  'rights.c',
  'scram.c',
  'scribe.c',
  'sealed.c',
  'session.c',
  'throttle.c',
)
