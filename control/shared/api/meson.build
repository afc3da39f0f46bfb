# The actions of the HTTP API that have a command, with the bodies of their requests.

ctl_actions_sources = files('actions.c', 'bodies.c', 'identity.c')
