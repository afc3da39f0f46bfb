# Users, clients, roles and what they were granted: a part of the control state.

ctl_identity_sources = files(
  'forms.c',
  'identity.c',
  'kinds.c',
  'logins.c',
  'losses.c',
  'password.c',
  'record.c',
  'revocations.c',
  'rights.c',
  'snapshot.c',
  'things.c',
)
ctl_identity_libraries = [dependency('libargon2'), threads_dep]
