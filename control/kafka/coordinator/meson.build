ctl_kafka_coordinator_sources = files('brokers.c', 'classic.c', 'coordinator.c', 'homes.c', 'positions.c')
