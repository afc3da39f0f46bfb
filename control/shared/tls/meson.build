# A server's certificate, and the authority that it trusts for clients.

ctl_tls_sources = files('authorities.c', 'certificate.c', 'client_ca.c', 'files.c')
ctl_tls_libraries = [dependency('gnutls', version: '>=3.7')]
