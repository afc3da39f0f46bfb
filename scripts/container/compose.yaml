# A secured cluster of three containers; docs/start/dev.md says how to use it. At the top of a checkout:
#   docker compose -f scripts/container/compose.yaml up --wait
name: quorate

x-node: &node
  build:
    context: ../..
    dockerfile: scripts/container/Containerfile
  user: "1000:1000"
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  read_only: true
  tmpfs: [/tmp]
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, sh, -c, "quorate user list | grep -qw dev"]
    interval: 5s
    start_period: 60s

# The ports are those of Kafka, of the page and the API, and of the library.
services:
  quorate1:
    <<: *node
    command: [--node=1, --hosts=quorate, --secrets=/secrets]
    volumes: ["data1:/data", "secrets:/secrets"]
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:7180:7180", "127.0.0.1:7100:7100/udp"]
  quorate2:
    <<: *node
    command: [--node=2, --hosts=quorate, --secrets=/secrets]
    volumes: ["data2:/data", "secrets:/secrets"]
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:7280:7180", "127.0.0.1:7200:7100/udp"]
  quorate3:
    <<: *node
    command: [--node=3, --hosts=quorate, --secrets=/secrets]
    volumes: ["data3:/data", "secrets:/secrets"]
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:7380:7180", "127.0.0.1:7300:7100/udp"]

volumes:
  data1:
  data2:
  data3:
  secrets: # the cluster's key and the password, which the first start creates
