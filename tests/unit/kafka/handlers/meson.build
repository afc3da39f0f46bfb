unit_tests += {'kafka/handlers/sequences': {'deps': [ctl_kafka_dep]}}
