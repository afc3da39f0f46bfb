unit_tests += {'kafka/protocol/fetch_session': {'deps': [ctl_kafka_dep]}}
