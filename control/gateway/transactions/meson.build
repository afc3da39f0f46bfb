ctl_gateway_sources += files('home.c', 'listing.c', 'offsets.c', 'requests.c', 'transaction.c')
