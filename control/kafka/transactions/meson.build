ctl_kafka_sources += files('home.c', 'listing.c', 'offsets.c', 'requests.c', 'transaction.c')
