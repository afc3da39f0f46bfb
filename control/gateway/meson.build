# quorate-kafka: Kafka's protocol in front of the client library. All but its main is an archive.

ctl_gateway_sources = files('loop.c')

subdir('cluster')
subdir('server')
subdir('server/security')
subdir('groups')
subdir('transactions')
subdir('admin')
subdir('handlers')

quorate_kafka_sources = files('main.c')
