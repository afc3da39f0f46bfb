# What docs/operations/alerts.yml says of made-up clusters: the names of all alerts that fire, and of no other.

rule_files:
  - ../../../docs/operations/alerts.yml

evaluation_interval: 30s

tests:
  - name: a cluster that is well raises no alarm
    interval: 30s
    input_series:
      - {series: 'up{job="quorate",instance="a:7180"}', values: '1x840'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '1x840'}
      - {series: 'quorate_group_voters{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '3x840'}
      - {series: 'quorate_group_leader{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '2x840'}
      - {series: 'quorate_group_durable{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '1x840'}
      - {series: 'quorate_group_voters{cluster="c",group="0",log="_control",partition="0",instance="a"}', values: '3x840'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="0",log="_control",partition="0",instance="a"}', values: '1x840'}
      - {series: 'quorate_node_up{cluster="c",node="1",instance="a"}', values: '1x840'}
      - {series: 'quorate_node_direct_io{cluster="c",node="1",instance="a"}', values: '1x840'}
      - {series: 'quorate_quorated_up{cluster="c",node="1"}', values: '1x840'}
      - {series: 'quorate_replica_role{cluster="c",node="1",group="1",log="events",partition="0"}', values: '3x840'}
      - {series: 'quorate_replica_elections_total{cluster="c",node="1",group="1",log="events",partition="0"}', values: '0 1x840'}
      - {series: 'quorate_failed_replicas{cluster="c",node="1",reason="poisoned"}', values: '0x840'}
      - {series: 'quorate_failed_replicas{cluster="c",node="1",reason="corrupt"}', values: '0x840'}
      - {series: 'quorate_failed_replicas{cluster="c",node="1",reason="no_space"}', values: '0x840'}
      - {series: 'quorate_follower_connected{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '1x840'}
      - {series: 'quorate_follower_lag_bytes{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '8388608 65536x840'}
      - {series: 'quorate_data_size_bytes{cluster="c",node="1"}', values: '1000x840'}
      - {series: 'quorate_data_free_bytes{cluster="c",node="1"}', values: '400x840'}
      - {series: 'quorate_device_write_duration_seconds_bucket{cluster="c",node="1",core="0",le="0.000098304"}', values: '0+3000x840'}
      - {series: 'quorate_device_write_duration_seconds_bucket{cluster="c",node="1",core="0",le="+Inf"}', values: '0+3000x840'}
      - {series: 'quorate_device_write_duration_seconds_count{cluster="c",node="1",core="0"}', values: '0+3000x840'}
      - {series: 'quorate_core_busy_seconds_total{cluster="c",node="1",core="0"}', values: '0+15x840'}
      - {series: 'quorate_busy_replies_total{cluster="c",node="1",core="0"}', values: '0+60x840'}
      - {series: 'quorate_acknowledged_chunks_total{cluster="c",node="1",core="0"}', values: '0+3000x840'}
      - {series: 'quorate_dropped_datagrams_total{cluster="c",node="1",core="0",reason="stale"}', values: '0+900x840'}
      - {series: 'quorate_dropped_datagrams_total{cluster="c",node="1",core="0",reason="checksum"}', values: '0x840'}
      - {series: 'quorate_damaged_entries_total{cluster="c",node="1",core="0"}', values: '0x840'}
      - {series: 'quorate_lost_entries_total{cluster="c",node="1",core="0"}', values: '0x840'}
      - {series: 'quorate_control_log_following{cluster="c",node="1"}', values: '1x840'}
      - {series: 'quorate_control_log_behind_records{cluster="c",node="1"}', values: '3x840'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 1h, exp_samples: []}
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 7h, exp_samples: []}

  - name: a node's disk stalls, and one daemon is cut off from a healthy node
    interval: 30s
    input_series:
      - {series: 'quorate_node_health{cluster="c",node="3",instance="a"}', values: '8x40'}
      - {series: 'quorate_node_health{cluster="c",node="2",instance="a"}', values: '12x40'}
      - {series: 'quorate_node_health{cluster="c",node="2",instance="b"}', values: '0x40'}
      - {series: 'quorate_node_health{cluster="c",node="4",instance="a"}', values: '1x40'}
      - {series: 'quorate_cluster_problems{cluster="c",instance="a"}', values: '1x40'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorateNodeUnhealthy"}', value: 1}
          - {labels: '{alertname="QuorateUnhealthy"}', value: 1}

  - name: one node of three is away, then two
    interval: 30s
    input_series:
      - {series: 'quorate_node_up{cluster="c",node="3",instance="a"}', values: '0x60'}
      - {series: 'quorate_node_up{cluster="c",node="3",instance="b"}', values: '0x60'}
      - {series: 'quorate_group_voters{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '3x60'}
      - {series: 'quorate_group_leader{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '1x30 0x30'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '0x30 -1x30'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0",instance="b"}', values: '-1x60'}
      - {series: 'quorate_follower_connected{cluster="c",node="1",group="1",log="events",partition="0",peer="3"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateNodeAway"}', value: 1}
          - {labels: '{alertname="QuorateQuorumAtRisk"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="QuorateNodeAway"}', value: 1}
          - {labels: '{alertname="QuorateNoQuorum"}', value: 1}
    alert_rule_test:
      - eval_time: 10m
        alertname: QuorateQuorumAtRisk
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, group: '1', log: events, partition: '0'}
            exp_annotations:
              summary: "events/0: the next node that fails stops appends"
              description: >-
                One voter fewer than that, and there is no quorum. Bring back the node that 'quorate status' names; if it will not
                return soon, put another in its place: 'quorate member replace events OLD-NODE NEW-NODE' (members.md). Restart
                nothing else until then.

  - name: who finds no quorum is sent to the right page
    interval: 30s
    input_series:
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0"}', values: '-1x10'}
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorateNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, group: '1', log: events, partition: '0'}
            exp_annotations:
              summary: "events/0 has no quorum: appends stop"
              description: >-
                Too few of its voters answer. Nothing that was acknowledged is lost. 'quorate status' names the unreachable nodes:
                start their quorated, or open the network to them. Should the disks of a majority be gone for good, the nodes that are
                left can continue without them: see lost-majority.md.

  - name: what has just begun has not lasted, and is no trend
    interval: 30s
    input_series:
      - {series: 'quorate_follower_lag_bytes{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '_x20 8388608x100'}
      - {series: 'quorate_data_size_bytes{cluster="c",node="1"}', values: '_x20 1000000x200'}
      - {series: 'quorate_data_free_bytes{cluster="c",node="1"}', values: '_x20 400000-1000x200'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="QuorateFollowerBehind"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFilling"}', value: 1}

  - name: damage that a node finds at its start, before anybody asks it for figures
    interval: 30s
    input_series:
      - {series: 'quorate_damaged_entries_total{cluster="c",node="2",core="0"}', values: '5x60'}
      - {series: 'quorate_lost_entries_total{cluster="c",node="2",core="0"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuorateEntriesDamaged"}', value: 1}
          - {labels: '{alertname="QuorateEntriesLost"}', value: 1}

  - name: a log of one or two replicas has none to spare, and is not at risk for that
    interval: 30s
    input_series:
      - {series: 'quorate_group_voters{cluster="c",group="1",log="events",partition="0"}', values: '1x60'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0"}', values: '0x60'}
      - {series: 'quorate_group_voters{cluster="c",group="2",log="pairs",partition="0"}', values: '2x60'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="2",log="pairs",partition="0"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 20m, exp_samples: []}

  - name: no leader with a quorum, elections, a closed link, a replica without its state
    interval: 30s
    input_series:
      - {series: 'quorate_group_voters{cluster="c",group="1",log="events",partition="0"}', values: '3x60'}
      - {series: 'quorate_group_leader{cluster="c",group="1",log="events",partition="0"}', values: '0x60'}
      - {series: 'quorate_group_spare_voters{cluster="c",group="1",log="events",partition="0"}', values: '1x60'}
      - {series: 'quorate_node_up{cluster="c",node="2"}', values: '1x60'}
      - {series: 'quorate_follower_connected{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '0x60'}
      - {series: 'quorate_replica_elections_total{cluster="c",node="1",group="1",log="events",partition="0"}', values: '0+1x60'}
      - {series: 'quorate_replica_role{cluster="c",node="2",group="1",log="events",partition="0"}', values: '4x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateNoLeader"}', value: 1}
          - {labels: '{alertname="QuorateElections"}', value: 1}
          - {labels: '{alertname="QuorateLinkDown"}', value: 1}
          - {labels: '{alertname="QuorateNonVoter"}', value: 1}

  - name: stores that failed, and what a disk forgot
    interval: 30s
    input_series:
      - {series: 'quorate_failed_replicas{cluster="c",node="1",reason="poisoned"}', values: '0x30 2x60'}
      - {series: 'quorate_failed_replicas{cluster="c",node="2",reason="corrupt"}', values: '0x30 1x60'}
      - {series: 'quorate_failed_replicas{cluster="c",node="3",reason="no_space"}', values: '0x30 1x60'}
      - {series: 'quorate_damaged_entries_total{cluster="c",node="2",core="0"}', values: '0x30 5x60'}
      - {series: 'quorate_lost_entries_total{cluster="c",node="2",core="0"}', values: '0x30 1x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 14m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateStorePoisoned"}', value: 1}
          - {labels: '{alertname="QuorateStoreDamaged"}', value: 1}
          - {labels: '{alertname="QuorateNoSpace"}', value: 1}
          - {labels: '{alertname="QuorateEntriesDamaged"}', value: 1}
          - {labels: '{alertname="QuorateEntriesLost"}', value: 1}

  - name: disks that are slow, full, or will be
    interval: 30s
    input_series:
      - {series: 'quorate_data_size_bytes{cluster="c",node="1"}', values: '1000x200'}
      - {series: 'quorate_data_free_bytes{cluster="c",node="1"}', values: '90x200'}
      - {series: 'quorate_data_size_bytes{cluster="c",node="2"}', values: '100000x200'}
      - {series: 'quorate_data_free_bytes{cluster="c",node="2"}', values: '40000-20x200'}
      - {series: 'quorate_data_size_bytes{cluster="c",node="3"}', values: '100000x200'}
      - {series: 'quorate_data_free_bytes{cluster="c",node="3"}', values: '40000-1x200'}
      - {series: 'quorate_device_write_duration_seconds_bucket{cluster="c",node="1",core="0",le="0.025165824"}', values: '0+900x200'}
      - {series: 'quorate_device_write_duration_seconds_bucket{cluster="c",node="1",core="0",le="0.050331648"}', values: '0+1000x200'}
      - {series: 'quorate_device_write_duration_seconds_bucket{cluster="c",node="1",core="0",le="+Inf"}', values: '0+1000x200'}
      - {series: 'quorate_device_write_duration_seconds_count{cluster="c",node="1",core="0"}', values: '0+1000x200'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFilling",node="1"}', value: 1}
          - {labels: '{alertname="QuorateDiskFilling",node="2"}', value: 1}
          - {labels: '{alertname="QuorateDiskSlow",node="1"}', value: 1}

  - name: a disk that will be full within the hour, and a follower that delays retention
    interval: 30s
    input_series:
      - {series: 'quorate_node_disk_full_seconds{cluster="c",node="1"}', values: '3000-30x60'}
      - {series: 'quorate_node_disk_full_seconds{cluster="c",node="2"}', values: '90000-30x60'}
      - {series: 'quorate_follower_delays_retention{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '1x10 0x50'}
      - {series: 'quorate_follower_delays_retention{cluster="c",node="1",group="1",log="events",partition="0",peer="3"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, node, peer) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateDiskFullSoon",node="1"}', value: 1}
          - {labels: '{alertname="QuorateRetentionDelayed",node="1",peer="3"}', value: 1}

  - name: a compaction that keeps failing, and one that recovers
    interval: 30s
    input_series:
      - {series: 'quorate_replica_compaction_fails{cluster="c",node="1",group="1",log="users",partition="0"}', values: '1x20'}
      - {series: 'quorate_replica_compaction_fails{cluster="c",node="2",group="2",log="users",partition="1"}', values: '1x4 stale'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorateCompactionFails",node="1"}', value: 1}

  - name: more load than there is room for, and datagrams of strangers
    interval: 30s
    input_series:
      - {series: 'quorate_core_busy_seconds_total{cluster="c",node="1",core="0"}', values: '0+29x100'}
      - {series: 'quorate_busy_replies_total{cluster="c",node="1",core="0"}', values: '0+900x100'}
      - {series: 'quorate_acknowledged_chunks_total{cluster="c",node="1",core="0"}', values: '0+3000x100'}
      - {series: 'quorate_dropped_datagrams_total{cluster="c",node="1",core="0",reason="foreign"}', values: '0+300x100'}
      - {series: 'quorate_follower_lag_bytes{cluster="c",node="1",group="1",log="events",partition="0",peer="2"}', values: '8388608x100'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateCoreSaturated"}', value: 1}
          - {labels: '{alertname="QuorateAppendsRefused"}', value: 1}
          - {labels: '{alertname="QuorateStrangeDatagrams"}', value: 1}
          - {labels: '{alertname="QuorateFollowerBehind"}', value: 1}

  - name: daemons that are away, see little, or lag; and promises that were switched off
    interval: 30s
    input_series:
      - {series: 'up{job="quorate",instance="b:7280"}', values: '0x100'}
      - {series: 'quorate_quorated_up{cluster="c",node="1"}', values: '0x100'}
      - {series: 'quorate_node_up{cluster="c",node="1"}', values: '1x100'}
      - {series: 'quorate_group_voters{cluster="c",group="0",log="_control",partition="0"}', values: '3x100'}
      - {series: 'quorate_control_log_following{cluster="c",node="1"}', values: '0x100'}
      - {series: 'quorate_control_log_following{cluster="without",node="1"}', values: '0x100'}
      - {series: 'quorate_control_log_behind_records{cluster="c",node="3"}', values: '5000x100'}
      - {series: 'quorate_group_durable{cluster="c",group="1",log="events",partition="0"}', values: '0x100'}
      - {series: 'quorate_node_direct_io{cluster="c",node="1"}', values: '0x100'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateDaemonAway"}', value: 1}
          - {labels: '{alertname="QuorateFiguresMissing"}', value: 1}
          - {labels: '{alertname="QuorateControlLogStopped"}', value: 2}
          - {labels: '{alertname="QuoratePromisesWeakened"}', value: 2}

  - name: a certificate within its warning period, and one before it
    interval: 30s
    input_series:
      - {series: 'quorate_control_certificate_expiry_time_seconds{cluster="c",node="1"}', values: '9000x60'}
      - {series: 'quorate_control_certificate_warning_time_seconds{cluster="c",node="1"}', values: '300x60'}
      - {series: 'quorate_control_certificate_expiry_time_seconds{cluster="c",node="2"}', values: '9000x60'}
      - {series: 'quorate_control_certificate_warning_time_seconds{cluster="c",node="2"}', values: '900x60'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateExpires",node="1"}', value: 1}

  - name: a daemon and a gateway that refuse their authorities
    interval: 30s
    input_series:
      - {series: 'quorate_control_client_ca_refused{cluster="c",node="1"}', values: '1x60'}
      - {series: 'quorate_control_client_ca_refused{cluster="c",node="2"}', values: '0x60'}
      - {series: 'quorate_kafka_client_ca_refused{cluster="c",node="2"}', values: '1x60'}
      - {series: 'quorate_kafka_client_ca_refused{cluster="c",node="3"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateClientCaRefused"}', value: 2}

  - name: replicas that are not what they should be
    interval: 30s
    input_series:
      - {series: 'quorate_node_up{cluster="c",node="4",instance="a"}', values: '0x60'}
      - {series: 'quorate_node_in_use{cluster="c",node="4",instance="a"}', values: '0x60'}
      - {series: 'quorate_follower_follows{cluster="c",node="1",group="1",log="events",partition="0",peer="3"}', values: '0x60'}
      - {series: 'quorate_group_diverged_replicas{cluster="c",group="1",log="events",partition="0",instance="a"}', values: '1x60'}
      - {series: 'quorate_node_clock_offset_seconds{cluster="c",node="2",instance="a"}', values: '-5x60'}
      - {series: 'quorate_node_deletion_paused{cluster="c",node="2",instance="a"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateClocksDiffer"}', value: 1}
          - {labels: '{alertname="QuorateLogDiverged"}', value: 1}
          - {labels: '{alertname="QuorateReplicaDoesNotFollow"}', value: 1}

  - name: a degraded bond and a deaf card
    interval: 30s
    input_series:
      - {series: 'quorate_node_network_state{cluster="c",node="1",instance="a"}', values: '0x60'}
      - {series: 'quorate_node_network_state{cluster="c",node="2",instance="a"}', values: '1x60'}
      - {series: 'quorate_node_network_state{cluster="c",node="3",instance="a"}', values: '3x60'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateBondDegraded",node="2"}', value: 1}
          - {labels: '{alertname="QuorateNodeCutOff",node="3"}', value: 1}

  - name: services that are well, empty, or ejected without calls raise no alarm
    interval: 30s
    input_series:
      - {series: 'quorate_service_usable_instances{cluster="c",node="1",service="orders"}', values: '1x60'}
      - {series: 'quorate_service_passing_instances{cluster="c",node="1",service="orders"}', values: '2x60'}
      - {series: 'quorate_service_critical_instances{cluster="c",node="1",service="orders"}', values: '0x60'}
      - {series: 'quorate_service_usable_instances{cluster="c",node="1",service="empty"}', values: '0x60'}
      - {series: 'quorate_service_passing_instances{cluster="c",node="1",service="empty"}', values: '0x60'}
      - {series: 'quorate_service_critical_instances{cluster="c",node="1",service="empty"}', values: '0x60'}
      - {series: 'quorate_service_requests_total{cluster="c",node="1",service="orders"}', values: '0+3000x60'}
      - {series: 'quorate_service_errors_total{cluster="c",node="1",service="orders"}', values: '0+30x60'}
      - {series: 'quorate_service_denied_retries_total{cluster="c",node="1",service="orders"}', values: '7x60'}
      - {series: 'quorate_instance_passing{cluster="c",node="1",service="orders",id="b"}', values: '1x60'}
      - {series: 'quorate_instance_breaker_state{cluster="c",node="1",service="orders",id="b"}', values: '1x60'}
      - {series: 'quorate_instance_errors_total{cluster="c",node="1",service="orders",id="b"}', values: '3x60'}
      - {series: 'quorate_registry_age_seconds{cluster="c",node="1"}', values: '1x60'}
      - {series: 'quorate_registry_used_ratio{cluster="c",node="1"}', values: '0.4x60'}
      - {series: 'quorate_health_check_delay_seconds{cluster="c",node="1"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: one instance of two turns critical, then the other
    interval: 30s
    input_series:
      - {series: 'quorate_service_usable_instances{cluster="c",node="1",service="orders"}', values: '1x30 0x30'}
      - {series: 'quorate_service_passing_instances{cluster="c",node="1",service="orders"}', values: '1x30 0x30'}
      - {series: 'quorate_service_critical_instances{cluster="c",node="1",service="orders"}', values: '1x30 2x30'}
      - {series: 'quorate_service_usable_instances{cluster="c",node="2",service="orders"}', values: '1x30 0x30'}
      - {series: 'quorate_service_passing_instances{cluster="c",node="2",service="orders"}', values: '1x30 0x30'}
      - {series: 'quorate_service_critical_instances{cluster="c",node="2",service="orders"}', values: '1x30 2x30'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateServiceInstancesCritical"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorateServiceDown"}', value: 1}

  - name: an instance fails its calls but not its check, then callers see errors
    interval: 30s
    input_series:
      - {series: 'quorate_instance_passing{cluster="c",node="1",service="orders",id="b"}', values: '1x60'}
      - {series: 'quorate_instance_breaker_state{cluster="c",node="1",service="orders",id="b"}', values: '1x10 2 1x50'}
      - {series: 'quorate_instance_errors_total{cluster="c",node="1",service="orders",id="b"}', values: '3+1x60'}
      - {series: 'quorate_service_requests_total{cluster="c",node="1",service="orders"}', values: '0+3000x60'}
      - {series: 'quorate_service_errors_total{cluster="c",node="1",service="orders"}', values: '0x30 0+600x30'}
      - {series: 'quorate_service_denied_retries_total{cluster="c",node="1",service="orders"}', values: '0x30 0+500x30'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateServiceBreakerOpen"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="QuorateServiceBreakerOpen"}', value: 1}
          - {labels: '{alertname="QuorateServiceErrors"}', value: 1}
          - {labels: '{alertname="QuorateServiceRetriesDenied"}', value: 1}

  - name: a registry that is stale and nearly full, with late checks and a broken file
    interval: 30s
    input_series:
      - {series: 'quorate_registry_age_seconds{cluster="c",node="1"}', values: '0+30x60'}
      - {series: 'quorate_registry_used_ratio{cluster="c",node="1"}', values: '0.95x60'}
      - {series: 'quorate_health_check_delay_seconds{cluster="c",node="1"}', values: '25x60'}
      - {series: 'quorate_service_file_problems{cluster="c",node="1"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateRegistryStale"}', value: 1}
          - {labels: '{alertname="QuorateRegistryNearlyFull"}', value: 1}
          - {labels: '{alertname="QuorateHealthChecksLate"}', value: 1}
          - {labels: '{alertname="QuorateServiceFileBroken"}', value: 1}

  - name: a consumer group stops, nears the retention, and is overtaken; another keeps up
    interval: 30s
    input_series:
      - {series: 'quorate_consumer_group_retention_used_ratio{cluster="c",log="orders",consumer_group="a"}', values: '0+0.025x60'}
      - {series: 'quorate_consumer_group_lost_records{cluster="c",log="orders",consumer_group="a"}', values: '0x45 500x15'}
      - {series: 'quorate_consumer_group_retention_used_ratio{cluster="c",log="orders",consumer_group="b"}', values: '0.1x60'}
      - {series: 'quorate_consumer_group_lost_records{cluster="c",log="orders",consumer_group="b"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="QuorateConsumerGroupNearRetention"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="QuorateConsumerGroupOvertaken"}', value: 1}

  - name: a state machine's outputs wait; an ordinary group may lag
    interval: 30s
    input_series:
      - {series: 'quorate_consumer_group_lag_seconds{cluster="c",log="book",consumer_group="quorate.outputs"}', values: '0+30x10'}
      - {series: 'quorate_consumer_group_lag_seconds{cluster="c",log="orders",consumer_group="a"}', values: '500x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuorateMachineOutputsWait"}', value: 1}

  - name: a state machine stays down; another is halted for a moment
    interval: 30s
    input_series:
      - {series: 'quorate_replica_machine_down{cluster="c",log="ledger",partition="1"}', values: '1x10'}
      - {series: 'quorate_replica_machine_down{cluster="c",log="book",partition="1"}', values: '0x6 1 0x3'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuorateMachineDown"}', value: 1}

  - name: a transaction stays undecided; those of a busy partition are always young
    interval: 30s
    input_series:
      - {series: 'quorate_undecided_transaction_age_seconds{cluster="c",log="orders",partition="0"}', values: '0+30x10'}
      - {series: 'quorate_undecided_transaction_age_seconds{cluster="c",log="orders",partition="1"}', values: '0.01x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuorateTransactionUndecided"}', value: 1}

  - name: the bucket of the archive fails after ten minutes
    interval: 30s
    input_series:
      - {series: 'quorate_archive_interval_seconds{cluster="c",node="1"}', values: '30x40'}
      - {series: 'quorate_archive_lag_seconds{cluster="c",node="1"}', values: '60x20 90+30x20'}
      - {series: 'quorate_archive_fails{cluster="c",node="1"}', values: '0x20 1x20'}
      - {series: 'quorate_archive_gap{cluster="c",node="1"}', values: '0x20 1x20'}
      - {series: 'quorate_archive_pinned{cluster="c",node="1"}', values: '0x20 1x20'}
      - {series: 'quorate_failed_recalls_total{cluster="c",node="1",core="0"}', values: '0 1x19 5+5x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="QuorateArchiveBehind"}', value: 1}
          - {labels: '{alertname="QuorateArchiveFails"}', value: 1}
          - {labels: '{alertname="QuorateArchiveGap"}', value: 1}
          - {labels: '{alertname="QuorateArchivePinned"}', value: 1}
          - {labels: '{alertname="QuorateArchiveUnreadable"}', value: 1}
