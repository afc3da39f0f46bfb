kafka_coordinator_test = {'deps': [ctl_kafka_coordinator_dep], 'sources': files('rig.c')}

unit_tests += {
  'kafka/coordinator/brokers': {'deps': [ctl_kafka_coordinator_dep]},
  'kafka/coordinator/classic': kafka_coordinator_test,
  'kafka/coordinator/classic_model': kafka_coordinator_test,
  'kafka/coordinator/coordinator': kafka_coordinator_test,
}
