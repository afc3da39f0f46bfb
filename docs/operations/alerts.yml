# Alert rules of a Quorate cluster, for Prometheus: name this file under rule_files. What each of them rests on, and what the
# metrics mean: monitoring.md. Severity critical: appends stop or records are in danger, page the operator; warning: today;
# info: know it.
#
# Every control daemon reports on the whole cluster, so rules about it take the best that any of them sees: one that is cut off
# itself raises no alarm about the others.
#
# What has to last is a matter of `for`. A range, such as [10m], has only what is there: of a series that is a minute old that is a
# minute. So a forecast wants an hour of figures, and a counter that is new has grown from 0.

groups:
  - name: quorate-safety
    rules:
      - alert: QuorateNoQuorum
        expr: max by (cluster, group, log, partition) (quorate_group_spare_voters) < 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }} has no quorum: appends stop"
          description: >-
            Too few of its voters answer. Nothing that was acknowledged is lost. 'quorate status' names the unreachable nodes:
            start their quorated, or open the network to them. Should the disks of a majority be gone for good, the nodes that are
            left can continue without them: see lost-majority.md.

      - alert: QuorateNoLeader
        expr: >-
          max by (cluster, group, log, partition) (quorate_group_leader) == 0
          and max by (cluster, group, log, partition) (quorate_group_spare_voters) >= 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }} has no leader though enough voters answer"
          description: >-
            An election takes less than a second, so something prevents it: links between nodes that are closed ('quorate link
            list'), disks that do not answer (QuorateDiskSlow), or overloaded cores (QuorateCoreSaturated). 'quorate status'
            shows how far terms have come: terms that grow mean that votes do not arrive.

      - alert: QuorateQuorumAtRisk
        expr: >-
          max by (cluster, group, log, partition) (quorate_group_spare_voters) == 0
          and max by (cluster, group, log, partition) (quorate_group_voters) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }}: the next node that fails stops appends"
          description: >-
            One voter fewer than that, and there is no quorum. Bring back the node that 'quorate status' names; if it will not
            return soon, put another in its place: 'quorate member replace {{ $labels.log }} OLD-NODE NEW-NODE' (members.md). Restart
            nothing else until then.

      - alert: QuorateStorePoisoned
        expr: quorate_failed_replicas{reason="poisoned"} > 0
        labels:
          severity: critical
        annotations:
          summary: "node {{ $labels.node }}: a write failed, {{ $value }} of its logs take no more"
          description: >-
            A device that failed a write is not trusted again before a restart. Look at its disk (dmesg, smartctl), then restart
            that node's quorated; if it happens again, replace the disk and start the node with an empty directory and
            'quorated --lost-data': see "A node has lost its disk" in recovery.md.

      - alert: QuorateStoreDamaged
        expr: quorate_failed_replicas{reason="corrupt"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "node {{ $labels.node }}: {{ $value }} of its logs are damaged and do not serve"
          description: >-
            Start the other nodes first: the node repairs itself from them. If the alert persists, stop this node and run
            'quorate verify' on its data directory: it names entry, segment and byte (scrub.md says how to put them back).

      - alert: QuorateEntriesLost
        expr: >-
          sum by (cluster, node) (increase(quorate_lost_entries_total[1h])) > 0
          or sum by (cluster, node) (quorate_lost_entries_total unless quorate_lost_entries_total offset 1h) > 0
        labels:
          severity: critical
        annotations:
          summary: "node {{ $labels.node }} has damaged entries that no other node could supply"
          description: >-
            Readers get an error there; appends continue. A node that was unreachable may have them: start all nodes and run 'quorate scrub'
            on node {{ $labels.node }}. If it still says LOST, a backup or an old disk may have the segment: see "When something
            is lost" in scrub.md.

      - alert: QuorateEntriesDamaged
        expr: >-
          sum by (cluster, node) (increase(quorate_damaged_entries_total[1d])) > 0
          or sum by (cluster, node) (quorate_damaged_entries_total unless quorate_damaged_entries_total offset 1d) > 0
        labels:
          severity: warning
        annotations:
          summary: "the disk of node {{ $labels.node }} altered or forgot what was written"
          description: >-
            The node fetches such entries from other nodes and rewrites them automatically. But a disk that forgets once does
            it again: run 'quorate scrub' there, look at smartctl and dmesg, and plan to replace it.

      - alert: QuorateNonVoter
        expr: quorate_replica_role == 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }} on node {{ $labels.node }} has lost its hard state and does not vote"
          description: >-
            It votes again once it is filled and has heard from all other members: check that all of them run. If one of
            them is gone for good, remove it from the log with 'quorate member remove' or 'replace'. If it is the only member, see
            "Without hard state" in lost-majority.md.

      - alert: QuoratePromisesWeakened
        expr: >-
          min by (cluster, log) (quorate_group_durable) == 0
          or min by (cluster, node) (quorate_node_direct_io) == 0
        for: 10m
        labels:
          severity: info
        annotations:
          summary: >-
            {{ if $labels.log }}{{ $labels.log }} is acknowledged from memory{{ else }}node {{ $labels.node }} writes through the
            page cache{{ end }}
          description: >-
            The configuration says so: durability = memory loses acknowledged records when power fails; direct_io = off makes
            latency that of the page cache. In production set them to quorum and on, and restart the nodes one by one.

  - name: quorate-nodes
    rules:
      - alert: QuorateUnhealthy
        expr: min by (cluster) (quorate_cluster_problems) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "cluster {{ $labels.cluster }} is unhealthy"
          description: >-
            'quorate status' names each problem, and the next step.

      - alert: QuorateNodeUnhealthy
        expr: min by (cluster, node) (quorate_node_health) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} is unhealthy"
          description: >-
            'quorate status' says why: see health.md. Stop no other node unless 'quorate node can-stop' agrees.

      - alert: QuorateLogDiverged
        expr: max by (cluster, log, partition) (quorate_group_diverged_replicas) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }}: a replica has other records than the rest"
          description: >-
            'quorate status' names the node and the first record. Keep a copy of its data directory, compare with 'quorate diff',
            and replace the wrong replica ('quorate member replace').

      - alert: QuorateReplicaDoesNotFollow
        expr: min by (cluster, log, partition, peer) (quorate_follower_follows) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }}: node {{ $labels.peer }} does not follow"
          description: >-
            The log can afford one failure less. 'quorate status' says why, and names the command that helps.

      - alert: QuorateClocksDiffer
        expr: >-
          max by (cluster, node) (abs(quorate_node_clock_offset_seconds)) > 1
          or max by (cluster, node) (quorate_node_deletion_paused) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the clock of node {{ $labels.node }} is off, or prevents retention from deleting old records"
          description: >-
            Set the clock (chronyc makestep), and check that a time service runs there. Records are kept meanwhile, so disks fill.

      - alert: QuorateNodeCutOff
        expr: max by (cluster, node) (quorate_node_network_state) > 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} runs, but does not reach the other nodes"
          description: >-
            Its card, its cable or the switch has failed. 'quorate doctor --network' names the cause and the fix.

      - alert: QuorateBondDegraded
        expr: max by (cluster, node) (quorate_node_network_state) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} has lost a port of its bond"
          description: >-
            The node still works, but one more failure cuts it off. Check its cables and the switch.

      - alert: QuorateNodeAway
        expr: >-
          max by (cluster, node) (quorate_node_up) == 0
          unless max by (cluster, node) (quorate_node_in_use) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} does not answer, or not on all of its cores"
          description: >-
            Is the machine up? 'quorate status' shows whether nothing listens there (start its quorated; its log says why it ended)
            or nothing comes back (a firewall, a wrong address).

      - alert: QuorateDaemonAway
        expr: up{job="quorate"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "the control daemon at {{ $labels.instance }} does not answer Prometheus"
          description: >-
            Appends and reads do not need it; alerts about that node's internals do. Start its quorate-controld: its log says why it
            ended. Any other node's daemon takes requests meanwhile.

      - alert: QuorateFiguresMissing
        expr: quorate_quorated_up == 0 and on (cluster, node) max by (cluster, node) (quorate_node_up) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} serves, but reports no metrics to its control daemon"
          description: >-
            Latencies, drops and damage of that node are not watched. The daemon must run as the same user as quorated, or as
            root, with the same [dataplane] run_dir.

      - alert: QuorateFollowerBehind
        expr: quorate_follower_lag_bytes > 4194304
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }}: node {{ $labels.peer }} has been behind for ten minutes"
          description: >-
            Until it has caught up, the log can afford one failure less. While quorate_filled_bytes_total of the leader's node grows it is
            being filled: raise [storage] fill if the disks have time. If it does not grow, look at the follower's disk
            (QuorateDiskSlow) and at the link between the two nodes.

      - alert: QuorateLinkDown
        expr: >-
          quorate_follower_connected == 0
          unless on (cluster, peer)
          label_replace(max by (cluster, node) (quorate_node_up) == 0, "peer", "$1", "node", "(.*)")
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "nodes {{ $labels.node }} and {{ $labels.peer }} do not hear each other, though both run"
          description: >-
            'quorate link list' on both machines shows links that were closed by hand; otherwise check the network between them:
            cable, VLAN, firewall for UDP from [dataplane] peer_port on.

      - alert: QuorateElections
        expr: sum by (cluster, group, log, partition) (increase(quorate_replica_elections_total[10m])) > 5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }} keeps electing new leaders"
          description: >-
            Each election costs some hundred milliseconds. Heartbeats come too late: overloaded cores (QuorateCoreSaturated,
            or other programs on their CPUs: 'quorate doctor'), or a network that loses datagrams.

  - name: quorate-disks
    rules:
      - alert: QuorateNoSpace
        expr: quorate_failed_replicas{reason="no_space"} > 0
        labels:
          severity: critical
        annotations:
          summary: "node {{ $labels.node }} has no space: {{ $value }} of its logs take no appends there"
          description: >-
            Leadership goes to nodes with room as long as a quorum has some; then appends are refused. Free space on its device, or
            lower the retention of a log. It resumes automatically; never delete files of its data directory.

      - alert: QuorateDiskFilling
        expr: >-
          quorate_data_free_bytes / quorate_data_size_bytes < 0.1
          or (quorate_data_free_bytes / quorate_data_size_bytes < 0.5
          and predict_linear(quorate_data_free_bytes[6h], 86400) < 0
          and quorate_data_free_bytes offset 1h)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "the disk of node {{ $labels.node }} is nearly full, or will be within a day"
          description: >-
            Bound what is kept ([log NAME] retention_bytes and retention_age; for logs that were created through the control plane:
            PATCH /v1/logs/NAME), move logs to other nodes ('quorate member replace'), or enlarge the file system.

      - alert: QuorateDiskFullSoon
        expr: min by (cluster, node) (quorate_node_disk_full_seconds) < 3600
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "the disk of node {{ $labels.node }} will be full in {{ $value | humanizeDuration }}"
          description: >-
            Appends stop when the disks of a majority are full. Lower a retention ('quorate log alter'), delete a log, or slow the
            producers down. 'quorate log list' shows the size of each log.

      - alert: QuorateRetentionDelayed
        expr: quorate_follower_delays_retention == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }}: node {{ $labels.peer }} is too slow for the log's retention"
          description: >-
            The other replicas keep up to twice as much for it. Then it must restart from a snapshot, so it may never catch up. Look at
            its disk (QuorateDiskSlow) and its network, or replace it ('quorate member replace').

      - alert: QuorateArchiveBehind
        expr: min by (cluster) (quorate_archive_lag_seconds) > 60 + 4 * max by (cluster) (quorate_archive_interval_seconds)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "a disaster would lose the last {{ $value | humanizeDuration }}"
          description: >-
            Until a disk fills, the nodes free nothing that is not archived. 'quorate archive status' names the cause. See "When it fails" in archive.md.

      - alert: QuorateArchiveFails
        expr: quorate_archive_fails == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} cannot upload to the archive"
          description: >-
            'quorate archive status' names the cause. See "When it fails" in archive.md.

      - alert: QuorateArchiveGap
        expr: max by (cluster) (quorate_archive_gap) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "some times of the archive's window cannot be restored"
          description: >-
            Full disks have freed expired records that were not archived. 'quorate archive status' names the times, and the alert ends when they
            leave the window. See "A long outage" in archive.md.

      - alert: QuorateArchivePinned
        expr: max by (cluster) (quorate_archive_pinned) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a silent timeline keeps expired records in the bucket"
          description: >-
            'quorate archive status' names the timeline. Retire it if it has ended. See "Timelines" in archive.md.

      - alert: QuorateArchiveUnreadable
        expr: sum by (cluster, node) (rate(quorate_failed_recalls_total[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} cannot read offloaded records"
          description: >-
            Their readers wait. Start the node's daemon, or find the cause in its log. See "When it fails" in archive.md.

      - alert: QuorateCompactionFails
        expr: quorate_replica_compaction_fails == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.log }}/{{ $labels.partition }} is not being compacted"
          description: >-
            The log grows until the disks are full. 'quorate status' names the cause and the next step.

      - alert: QuorateMachineDown
        expr: quorate_replica_machine_down > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the state machine {{ $labels.log }} applies no commands"
          description: >-
            It is halted, or has no instance. 'quorate machine describe' names the cause and the next step.

      - alert: QuorateDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, node, le) (rate(quorate_device_write_duration_seconds_bucket[5m]))) > 0.02
          and sum by (cluster, node) (rate(quorate_device_write_duration_seconds_count[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }}: one durable write in a hundred takes longer than {{ $value | humanizeDuration }}"
          description: >-
            Every append waits for a quorum of such writes. Does something else write to the device (iostat, a backup, a RAID that is being
            rebuilt)? 'quorate doctor' shows whether it has a volatile cache without FUA. A node that stays slow should not lead:
            'quorate member transfer'.

  - name: quorate-load
    rules:
      - alert: QuorateCoreSaturated
        expr: rate(quorate_core_busy_seconds_total[5m]) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "core {{ $labels.core }} of node {{ $labels.node }} has work {{ $value | humanizePercentage }} of the time"
          description: >-
            Latency grows from here on. Spread leaders over the nodes ('quorate member transfer', or balance in the control
            plane), send larger batches, or give the nodes more [dataplane] cores.

      - alert: QuorateAppendsRefused
        expr: >-
          sum by (cluster, node) (rate(quorate_busy_replies_total[5m]))
          > 0.1 * sum by (cluster, node) (rate(quorate_acknowledged_chunks_total[5m])) + 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} refuses {{ $value | humanize }} appends a second for the moment"
          description: >-
            Producers are faster than the slowest part, and retry automatically. The dashboard's stages say which part:
            disk and quorum (QuorateDiskSlow, QuorateFollowerBehind), or the core itself (QuorateCoreSaturated).

      - alert: QuorateStrangeDatagrams
        expr: >-
          sum by (cluster, node, reason)
          (rate(quorate_dropped_datagrams_total{reason=~"malformed|version|checksum|foreign|not_peer"}[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} drops datagrams: {{ $labels.reason }}"
          description: >-
            checksum, malformed: a network card or cable that alters bytes, or an attacker; foreign, not_peer: a client or
            node with another cluster's configuration; version: a node that was not upgraded. None of these harms the log.

      - alert: QuorateControlLogStopped
        expr: >-
          quorate_control_log_following == 0 and on (cluster) quorate_group_voters{group="0"}
          or quorate_control_log_behind_records > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the control daemon of node {{ $labels.node }} does not keep up with the control log"
          description: >-
            User logs do not need it. 'curl .../readyz?verbose=1' at that daemon names cause and next step; when no
            quorum of [control] nodes runs, no daemon can take changes.

      - alert: QuorateCertificateExpires
        expr: >-
          quorate_control_certificate_expiry_time_seconds - time()
          and quorate_control_certificate_warning_time_seconds <= time()
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "the certificate of the control daemon of node {{ $labels.node }} has {{ $value | humanizeDuration }} left"
          description: >-
            Clients get no tickets from a daemon whose certificate has expired. Renew the files; the daemon then reads them.

      - alert: QuorateClientCaRefused
        expr: quorate_control_client_ca_refused == 1 or quorate_kafka_client_ca_refused == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the control daemon or the Kafka gateway of node {{ $labels.node }} cannot use its file of --client-ca"
          description: >-
            It may admit revoked certificates. Its output says what to correct; see "Renewal" in certificates.md.

  - name: quorate-consumer-groups
    rules:
      - alert: QuorateConsumerGroupNearRetention
        expr: >-
          max by (cluster, log, consumer_group) (quorate_consumer_group_retention_used_ratio) > 0.75
          unless max by (cluster, log, consumer_group) (quorate_consumer_group_lost_records) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            the lag of consumer group {{ $labels.consumer_group }} is {{ $value | humanizePercentage }} of the retention of
            log {{ $labels.log }}
          description: >-
            From 100% on, the log may delete records that the group has not processed. 'quorate consumer-group describe' shows
            its members and partitions. Start or add members, or raise the retention with 'quorate log alter'. Delete a group
            that is no longer used.

      - alert: QuorateConsumerGroupOvertaken
        expr: max by (cluster, log, consumer_group) (quorate_consumer_group_lost_records) > 0
        labels:
          severity: critical
        annotations:
          summary: "log {{ $labels.log }} has deleted records before consumer group {{ $labels.consumer_group }} processed them: {{ $value }}"
          description: >-
            The group's members stop at the gap, unless they skip deleted records. See "When retention overtakes a group" in
            consumer-groups.md.

      - alert: QuorateMachineOutputsWait
        expr: max by (cluster, log) (quorate_consumer_group_lag_seconds{consumer_group="quorate.outputs"}) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "the state machine of log {{ $labels.log }} has published no outputs for {{ $value | humanizeDuration }}"
          description: >-
            'quorate log describe' names the elected instance, whose warnings give the cause. If there is none, start an instance.

  - name: quorate-transactions
    rules:
      - alert: QuorateTransactionUndecided
        expr: max by (cluster, log, partition) (quorate_undecided_transaction_age_seconds) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "a transaction in {{ $labels.log }}/{{ $labels.partition }} has been undecided for {{ $value | humanizeDuration }}"
          description: >-
            Readers of the partition wait for it. 'quorate transaction list' shows its state. An open transaction waits for its
            program, and a prepared one for a partition without a quorum. See "When a transaction stays undecided" in
            transactions.md.

  - name: quorate-services
    rules:
      - alert: QuorateServiceDown
        expr: >-
          max by (cluster, service) (quorate_service_usable_instances) == 0
          and max by (cluster, service) (quorate_service_passing_instances + quorate_service_critical_instances) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "every instance of service {{ $labels.service }} is critical or ejected"
          description: >-
            'quorate service top' names the instances, the time and the cause. Start them again, or correct their
            health check.

      - alert: QuorateServiceInstancesCritical
        expr: >-
          min by (cluster, service) (quorate_service_critical_instances) > 0
          and max by (cluster, service) (quorate_service_usable_instances) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "service {{ $labels.service }} has critical instances: {{ $value }}"
          description: >-
            Calls go to its other instances. 'quorate service describe' gives the cause for each. Repair the instance, or
            deregister it if it is not coming back.

      - alert: QuorateServiceErrors
        expr: >-
          sum by (cluster, service) (rate(quorate_service_errors_total[2m]))
          / sum by (cluster, service) (rate(quorate_service_requests_total[2m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to service {{ $labels.service }} fail"
          description: >-
            Callers get a status of 500 or more, from an instance or from the daemon. 'quorate service top' shows the last error.

      - alert: QuorateServiceBreakerOpen
        expr: >-
          quorate_instance_breaker_state > 0
          and quorate_instance_passing == 1
          and rate(quorate_instance_errors_total[2m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} has ejected instance {{ $labels.id }} of service {{ $labels.service }}"
          description: >-
            The instance counts as passing, but the calls that this daemon sends it keep failing. If only one node reports
            it, look at the network between the two. Otherwise the instance has no health check, or one that misses the fault.

      - alert: QuorateServiceRetriesDenied
        expr: sum by (cluster, service) (rate(quorate_service_denied_retries_total[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "calls to service {{ $labels.service }} need more retries than the budget allows"
          description: >-
            More than one try in six fails, so the daemons pass failures on to the callers. The instances may be
            overloaded: compare their errors and calls in flight on the dashboard.

      - alert: QuorateRegistryStale
        expr: quorate_registry_age_seconds > 30
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "the registry at node {{ $labels.node }} is {{ $value | humanizeDuration }} old"
          description: >-
            This daemon cannot confirm its copy with the log _services, so its calls and local lookups may use instances that
            are gone. 'quorate status' says whether that log has a quorum.

      - alert: QuorateRegistryNearlyFull
        expr: max by (cluster) (quorate_registry_used_ratio) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the registry is {{ $value | humanizePercentage }} full"
          description: >-
            At its limit it refuses new registrations. Delete services that are no longer used, and give instances a
            health check, so that the daemons remove dead ones.

      - alert: QuorateServiceFileBroken
        expr: quorate_service_file_problems > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.node }} cannot register all that its directory of services describes"
          description: >-
            The daemon keeps what a broken file last registered, and ignores its changes. The daemon's log names the file and
            the cause.

      - alert: QuorateHealthChecksLate
        expr: quorate_health_check_delay_seconds > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "health checks at node {{ $labels.node }} start {{ $value | humanizeDuration }} late"
          description: >-
            The daemon has more checks than it can run, so it notices dead instances late. Give the checks longer intervals
            or shorter timeouts, or use TTL checks.
