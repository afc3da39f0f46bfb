ctl_kafka_coordinator_sources = files('assignment.c', 'brokers.c', 'classic.c', 'consumer.c', 'coordinator.c', 'homes.c', 'migration.c', 'positions.c')
