# The cluster's authority, a server's certificate, and the authorities that it trusts for clients.

ctl_tls_sources = files('authorities.c', 'authority.c', 'certificate.c', 'client_ca.c', 'files.c', 'settings.c')
ctl_tls_libraries = [dependency('gnutls', version: '>=3.7'), dependency('hogweed'), cc.find_library('gmp')]
