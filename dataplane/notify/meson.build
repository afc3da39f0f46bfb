# Reports a server's state to its service manager.

qr_notify_sources = files('notify.c')
