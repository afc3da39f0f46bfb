kafka_coordinator_test = {'deps': [ctl_kafka_coordinator_dep], 'sources': files('rig.c')}
kafka_consumer_test = {'deps': [ctl_kafka_dep], 'sources': files('consumer_rig.c', 'rig.c')}
kafka_journal_test = {'deps': [ctl_kafka_dep], 'sources': files('disk.c', 'rig.c')}

unit_tests += {
  'kafka/coordinator/assignment': kafka_coordinator_test,
  'kafka/coordinator/brokers': {'deps': [ctl_kafka_coordinator_dep]},
  'kafka/coordinator/classic': kafka_coordinator_test,
  'kafka/coordinator/classic_model': kafka_journal_test,
  'kafka/coordinator/consumer': kafka_consumer_test,
  'kafka/coordinator/consumer_model': kafka_consumer_test,
  'kafka/coordinator/coordinator': kafka_coordinator_test,
  'kafka/coordinator/journal': kafka_journal_test,
  'kafka/coordinator/positions': kafka_journal_test,
  'kafka/coordinator/takeover': {'deps': [ctl_kafka_dep], 'sources': files('consumer_rig.c', 'disk.c', 'rig.c')},
  'kafka/coordinator/tenure': {
    'deps': [ctl_gateway_dep, declare_dependency(
      link_args: '-Wl,--wrap=dp_producer_error,--wrap=dp_producer_pending,--wrap=dp_producer_trouble,--wrap=dp_producer_append')],
    'sources': files('rig.c'),
  },
}
