ctl_gateway_sources += files('home.c', 'listing.c', 'offsets.c', 'producers.c', 'requests.c', 'transaction.c')
