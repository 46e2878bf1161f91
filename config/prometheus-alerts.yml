# Alerts for clusters that Prometheus scrapes as one job each, whose name begins with "gregor". See docs/operate/monitoring.md.
# The annotation "manual" names the section of gregor's manual that says what to do.
groups:
  - name: gregor
    rules:
      - alert: NodeDown
        expr: up{job=~"gregor.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Read its log, and start it again."
          manual: docs/operate/alerts.md#nodedown
      - alert: NoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No leader can be elected. Start the controllers, or ZooKeeper."
          manual: docs/operate/alerts.md#noactivecontroller
      - alert: OfflinePartitions
        expr: kafka_controller_kafkacontroller_offlinepartitionscount > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Partitions have no leader. gregor doctor names them."
          manual: docs/operate/alerts.md#offlinepartitions
      - alert: UnderMinIsrPartitions
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Partitions refuse acks=all. gregor doctor names them."
          manual: docs/operate/alerts.md#underminisrpartitions
      - alert: UnderReplicatedPartitions
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replicas are behind. Restart no broker until they have caught up."
          manual: docs/operate/alerts.md#underreplicatedpartitions
      - alert: OfflineLogDirectory
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed. Replace it."
          manual: docs/operate/alerts.md#offlinelogdirectory
      - alert: DiskAlmostFull
        expr: gregor_log_dir_free_bytes / gregor_log_dir_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is almost full. Lower the retention, or run gregor balance."
          manual: docs/operate/alerts.md#diskalmostfull
      - alert: GroupFallsBehind
        # The last value bridges the scrapes that lack the series while a coordinator or a leader moves.
        expr: max by (job, consumergroup) (last_over_time(kafka_consumergroup_lag_seconds[2m])) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Records wait for {{ $labels.consumergroup }} for over ten minutes. Check its consumers."
          manual: docs/operate/alerts.md#groupfallsbehind
      - alert: GroupHasNotCommitted
        # A Java consumer that hangs leaves its group after five minutes, and without a commit its lag ends then.
        # So this alert comes sooner than the one above, and outlasts the series.
        expr: >-
          max by (job, consumergroup, topic) (max_over_time(kafka_consumergroup_lag_seconds[30m])) > 180
          unless on (job, consumergroup, topic) last_over_time(kafka_consumergroup_current_offset_sum[30m])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} wait for {{ $labels.consumergroup }}, which has never committed there. Check its consumers."
          manual: docs/operate/alerts.md#grouphasnotcommitted
      - alert: BrokerDown
        expr: kafka_controller_kafkacontroller_fencedbrokercount > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} is down or cut off. Start it, or remove it with gregor decommission."
          manual: docs/operate/alerts.md#brokerdown
      - alert: UncleanLeaderElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m]) > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "A replica that was not in sync has become a leader, so records may be lost. The log of {{ $labels.instance }} names the partition."
          manual: docs/operate/alerts.md#uncleanleaderelection
      - alert: RequestsFail
        expr: rate(kafka_network_requestmetrics_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps answering {{ $labels.request }} with {{ $labels.error }}. Read its log."
          manual: docs/operate/alerts.md#requestsfail
      - alert: HangingTransaction
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction that never ends stops read_committed consumers at {{ $labels.instance }}. kafka-transactions find-hanging names it."
          manual: docs/operate/alerts.md#hangingtransaction
      - alert: GroupKeepsRebalancing
        expr: max by (job, consumergroup) (changes(gregor_group_epoch[5m])) >= 3
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} has been rebalancing again and again for half an hour. The log of its coordinator has the reasons."
          manual: docs/operate/alerts.md#groupkeepsrebalancing
      - alert: MirrorFallsBehind
        # Set the limit to the time whose records you can afford to lose. A pause has the alert MirrorPaused.
        expr: >-
          max by (job, mirror) (last_over_time(gregor_mirror_max_lag_seconds[2m])) > 300
          unless on (job, mirror) last_over_time(gregor_mirror_info{state="paused"}[2m])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is over five minutes behind its source, and a failover would lose that. gregor mirror status names the topics."
          manual: docs/operate/alerts.md#mirrorfallsbehind
      - alert: MirroredOffsetsAreOld
        expr: max by (job, mirror) (gregor_mirror_group_offsets_age_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not copy the offsets of all groups, so they would read records again after a failover. gregor mirror status says why."
          manual: docs/operate/alerts.md#mirroredoffsetsareold
      - alert: FileDescriptorsRunOut
        expr: process_open_fds{job=~"gregor.*"} / (process_max_fds > 0) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has almost no file descriptors left. Raise the limit (ulimit -n, LimitNOFILE)."
          manual: docs/operate/alerts.md#filedescriptorsrunout
      - alert: MetricsAreDropped
        expr: gregor_metrics_dropped_series > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} leaves out metrics of topics, groups or partitions. Raise metrics.max.series."
          manual: docs/operate/alerts.md#metricsaredropped
      - alert: MetricsAreHidden
        expr: gregor_metrics_hidden_series > 0 and kafka_server_replicamanager_leadercount
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hides the metrics of topics and groups. Give Prometheus a user with Describe on the cluster."
          manual: docs/operate/alerts.md#metricsarehidden
  # One alert for each kind of problem. The rest of this file is generated from the program.
  - name: gregor-problems
    rules:
      - alert: DamagedRecords
        expr: gregor_problems{kind="damaged_records"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Records are damaged on disk, and have not been repaired."
          description: "The broker repairs them as soon as another replica is in sync, so start the other replicas. If there is none, stop the broker and put the file back from a backup, or give the records up with kafka-delete-records. Check the disk."
          manual: docs/reference/problems.md#damaged_records
      - alert: LogDirOffline
        expr: gregor_problems{kind="log_dir_offline"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A log directory has failed, and its replicas are offline."
          description: "Repair or replace the disk, and restart the broker."
          manual: docs/reference/problems.md#log_dir_offline
      - alert: LogDirHung
        expr: gregor_problems{kind="log_dir_hung"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The disk of a log directory does not answer, and its replicas are out of service."
          description: "Check the disk, its connection and the kernel's log. The replicas return by themselves when the disk answers."
          manual: docs/reference/problems.md#log_dir_hung
      - alert: DiskFull
        expr: gregor_problems{kind="disk_full"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A disk is full, and records are refused."
          description: "Delete topics, lower their retention, enlarge the disk, or move replicas with gregor balance. For a tiered topic, lower only local.retention.ms or local.retention.bytes, and repair the store if copies fail: its total retention deletes the remote records first."
          manual: docs/reference/problems.md#disk_full
      - alert: FileOperationFailed
        expr: gregor_problems{kind="file_operation_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Files in a log directory cannot be written or removed."
          description: "Look at the error. If there are too many open files, raise the limit (ulimit -n, LimitNOFILE). Otherwise check the owner and the permissions of the files."
          manual: docs/reference/problems.md#file_operation_failed
      - alert: SetAsideData
        expr: gregor_problems{kind="set_aside_data"} > 0
        for: 0s
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: Stray or set-aside data takes disk space, and is not served."
          description: "On that node, gregor recover --config FILE --remove-set-aside lists it with the reasons. Add --execute to remove it."
          manual: docs/reference/problems.md#set_aside_data
      - alert: CompactionFailed
        expr: gregor_problems{kind="compaction_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A log cannot be compacted, so it grows."
          description: "Remove the cause that the error names. The broker tries again when the log is repaired, when its start moves, or when a setting of the cleaner changes."
          manual: docs/reference/problems.md#compaction_failed
      - alert: RetentionFailed
        expr: gregor_problems{kind="retention_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Old segments of a log cannot be deleted, so it grows."
          description: "Remove the cause that the error names. The broker tries again every log.retention.check.interval.ms."
          manual: docs/reference/problems.md#retention_failed
      - alert: FutureTimestamp
        expr: gregor_problems{kind="future_timestamp"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A record with a timestamp in the future blocks retention or compaction, so the log grows."
          description: "Correct the clock or the timestamps of the producer, and set message.timestamp.after.max.ms for the topic. To free the space, set retention.bytes, or delete the records up to the end of that segment with kafka-delete-records."
          manual: docs/reference/problems.md#future_timestamp
      - alert: ScrubOverdue
        expr: gregor_problems{kind="scrub_overdue"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The scrub has not read all records for twice its interval, so damage may go unnoticed."
          description: "Raise log.scrub.io.max.bytes.per.second, or log.scrub.interval.ms."
          manual: docs/reference/problems.md#scrub_overdue
      - alert: MetadataFilesFailed
        expr: gregor_problems{kind="metadata_files_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A snapshot of the metadata cannot be written, or other nodes cannot get the metadata log from this one."
          description: "Look at the error, and check the space and the state of the disk of metadata.log.dir, or of ZooKeeper."
          manual: docs/reference/problems.md#metadata_files_failed
      - alert: ReplicaOffline
        expr: gregor_problems{kind="replica_offline"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A replica is offline although its disk works."
          description: "Remove the cause that the error names. After a full disk or too many open files the broker opens the log again by itself."
          manual: docs/reference/problems.md#replica_offline
      - alert: ReplicaLost
        expr: gregor_problems{kind="replica_lost"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The log of a replica, or a part of it, is gone, and no other replica has filled it again."
          description: "Start the other replicas. Or mount the disk, put the files back, and restart the broker. If the records are gone for good, see gregor recover --bootstrap-server HOST:PORT."
          manual: docs/reference/problems.md#replica_lost
      - alert: ReplicationFailed
        expr: gregor_problems{kind="replication_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A follower cannot fetch from its leader."
          description: "Look at the error. Check that this broker reaches the leader's listener between brokers and may log in there, and that its own disk has room."
          manual: docs/reference/problems.md#replication_failed
      - alert: ControllerRefuses
        expr: gregor_problems{kind="controller_refuses"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The controller keeps refusing this broker's requests for changes of ISRs, log directories or producer ids, so producers may wait."
          description: "Look at the error and at the log of the active controller. The broker's user needs the permission ClusterAction."
          manual: docs/reference/problems.md#controller_refuses
      - alert: LogMoveFailed
        expr: gregor_problems{kind="log_move_failed"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A replica cannot be moved to another log directory."
          description: "Make room in the new directory, or remove the cause that the error names. To cancel the move, move the replica to the directory that has it now."
          manual: docs/reference/problems.md#log_move_failed
      - alert: InvalidTopicConfig
        expr: gregor_problems{kind="invalid_topic_config"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The settings of a topic are invalid on this broker, so nothing is deleted from its logs."
          description: "Correct the topic's settings, or the broker's defaults, with kafka-configs."
          manual: docs/reference/problems.md#invalid_topic_config
      - alert: CoordinatorFailed
        expr: gregor_problems{kind="coordinator_failed"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A coordinator cannot load or write its partition, so its groups or transactions stand still."
          description: "Look at the error. Start the missing replicas of that partition, make room on the disk, or repair the log."
          manual: docs/reference/problems.md#coordinator_failed
      - alert: InternalTopicMissing
        expr: gregor_problems{kind="internal_topic_missing"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The topic of a coordinator cannot be created, so clients cannot use groups or transactions."
          description: "Start as many brokers as its replication factor needs, or correct its settings."
          manual: docs/reference/problems.md#internal_topic_missing
      - alert: GroupBlocked
        expr: gregor_problems{kind="group_blocked"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The members of a group do not get all their partitions or records."
          description: "Remove the cause that the error names. If something does not fit into a record, raise max.message.bytes of __consumer_offsets."
          manual: docs/reference/problems.md#group_blocked
      - alert: TransactionUnfinished
        expr: gregor_problems{kind="transaction_unfinished"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The markers that end transactions cannot be written to a partition, so its read_committed consumers stand still."
          description: "Give the partition a leader and enough replicas in sync. Check that this broker reaches that leader. Check the partitions of __transaction_state too."
          manual: docs/reference/problems.md#transaction_unfinished
      - alert: TieringMismatch
        expr: gregor_problems{kind="tiering_mismatch"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A log has tiered storage, but its topic or its broker has not. Its remote records are kept but may not be served, and its local ones are not deleted."
          description: "Configure tiered storage on the broker, and set remote.storage.enable=true for the topic. To give up the remote records instead, set remote.storage.enable=false and remote.log.delete.on.disable=true."
          manual: docs/reference/problems.md#tiering_mismatch
      - alert: NodeWaiting
        expr: gregor_problems{kind="node_waiting"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A node waits for other nodes, and serves no clients until then."
          description: "Start a majority of the controllers, or ZooKeeper. If they run, check the addresses, certificates and logins with which this node connects to them."
          manual: docs/reference/problems.md#node_waiting
      - alert: StandingBy
        expr: gregor_problems{kind="standing_by"} > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: A broker waits to take over from Apache Kafka, and serves no clients until then."
          description: "Finish the migration with gregor migrate zookeeper, or roll it back."
          manual: docs/reference/problems.md#standing_by
      - alert: BrokerFenced
        expr: gregor_problems{kind="broker_fenced"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A broker runs, but the controller has fenced it, so it leads no partitions."
          description: "Check its connections to the controllers or to ZooKeeper. It comes back by itself when they work."
          manual: docs/reference/problems.md#broker_fenced
      - alert: ControllerUnreachable
        expr: gregor_problems{kind="controller_unreachable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: No active controller accepts the heartbeats of a broker, so the broker is fenced or cannot change its partitions."
          description: "Start a majority of the controllers. If they run, check the network, the certificates and the logins between the nodes."
          manual: docs/reference/problems.md#controller_unreachable
      - alert: NoMetadataLeader
        expr: gregor_problems{kind="no_metadata_leader"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A node follows no leader of the metadata log, so it learns of no new topics and leaders."
          description: "Start a majority of the controllers, and check that this node reaches them. Only if most have lost their disks for good, run gregor recover."
          manual: docs/reference/problems.md#no_metadata_leader
      - alert: MetadataLogDiffers
        expr: gregor_problems{kind="metadata_log_differs"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Two nodes have different metadata logs: one was restored from an old copy, or formatted again."
          description: "Delete nothing. Put the newest directories of the controllers back. If they are lost for good, run gregor recover."
          manual: docs/reference/problems.md#metadata_log_differs
      - alert: MetadataStalled
        expr: gregor_problems{kind="metadata_stalled"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A node cannot store or apply changes of the metadata, because a disk is full or hangs. The node steps back until the disk works."
          description: "Make room on the disk, or repair it. The node returns by itself. Stop no controller meanwhile."
          manual: docs/reference/problems.md#metadata_stalled
      - alert: QuorumDegraded
        expr: gregor_problems{kind="quorum_degraded"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A controller that should vote does not, so the quorum survives fewer failures."
          description: "Stop no other controller. Correct the settings of that one, or add it again with gregor metadata-quorum add-controller."
          manual: docs/reference/problems.md#quorum_degraded
      - alert: NodeStateNotStored
        expr: gregor_problems{kind="node_state_not_stored"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A node cannot store what it knows of the metadata, which protects it against the loss of the controllers or of ZooKeeper."
          description: "Make room in the directory, or correct its permissions. If its disk has failed, replace the disk."
          manual: docs/reference/problems.md#node_state_not_stored
      - alert: ClockSkew
        expr: gregor_problems{kind="clock_skew"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The clocks of two nodes differ by more than a minute, so records get wrong timestamps and are deleted too early or too late."
          description: "Synchronize the clocks with NTP."
          manual: docs/reference/problems.md#clock_skew
      - alert: ZookeeperUnreachable
        expr: gregor_problems{kind="zookeeper_unreachable"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A broker has no connection to ZooKeeper. Without ZooKeeper no topic can change and no leader is elected."
          description: "Start ZooKeeper. If it runs, check zookeeper.connect, the network, and the broker's certificate and login."
          manual: docs/reference/problems.md#zookeeper_unreachable
      - alert: ZookeeperOutdated
        expr: gregor_problems{kind="zookeeper_outdated"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: ZooKeeper has lost its data, or is older than what the brokers have seen. No topic can change and no leader is elected."
          description: "Stop ZooKeeper, and start it with its newest dataDir and dataLogDir. If those are lost for good, stop the brokers and run gregor recover."
          manual: docs/reference/problems.md#zookeeper_outdated
      - alert: ZookeeperRequestsFail
        expr: gregor_problems{kind="zookeeper_requests_fail"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: ZooKeeper refuses requests of a broker, so znodes are outdated or the changes of tools are not applied."
          description: "Check the ACLs of the znode, and that no other process has the same broker.id. Delete the znode of a request that is stuck."
          manual: docs/reference/problems.md#zookeeper_requests_fail
      - alert: ZookeeperUnprotected
        expr: gregor_problems{kind="zookeeper_unprotected"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Others than the brokers can change the metadata in ZooKeeper, although the brokers check permissions or should protect it."
          description: "Give all brokers the same login or certificate name for ZooKeeper, set zookeeper.set.acl=true, and start them all."
          manual: docs/reference/problems.md#zookeeper_unprotected
      - alert: ZookeeperStorageFaulty
        expr: gregor_problems{kind="zookeeper_storage_faulty"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A ZooKeeper server cannot write snapshots or remove old files, or has loaded other data than it wrote."
          description: "Make room in dataDir and dataLogDir, or correct their permissions. If the digests differ, compare the data with a backup."
          manual: docs/reference/problems.md#zookeeper_storage_faulty
      - alert: CertificateExpiring
        expr: gregor_problems{kind="certificate_expiring"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A certificate or an authority expires within 30 days."
          description: "Renew it, or remove it from the trust store if nobody needs it. Running nodes read changed key stores and trust stores by themselves. Those of gregor secure are renewed with gregor secure --renew."
          manual: docs/reference/problems.md#certificate_expiring
      - alert: CertificateExpiryImminent
        expr: gregor_problems{kind="certificate_expiry_imminent"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A certificate or an authority has expired, or expires within 7 days. From then on new connections fail."
          description: "Renew it now. Running nodes read changed key stores and trust stores by themselves. Those of gregor secure are renewed with gregor secure --renew."
          manual: docs/reference/problems.md#certificate_expiry_imminent
      - alert: TlsNotReloaded
        expr: gregor_problems{kind="tls_not_reloaded"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Changed TLS settings or stores cannot be used. The old ones stay in force, but the next start may fail."
          description: "Correct the store or its password, or put the old file back."
          manual: docs/reference/problems.md#tls_not_reloaded
      - alert: RevocationCheckFailing
        expr: gregor_problems{kind="revocation_check_failing"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A revocation list is outdated or cannot be read, so valid certificates may be refused, or revoked ones accepted."
          description: "Replace the list, or repair the way to the server that has the lists or answers OCSP."
          manual: docs/reference/problems.md#revocation_check_failing
      - alert: LoginKeysStale
        expr: gregor_problems{kind="login_keys_stale"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The keys of an identity provider or a keytab cannot be read again. Logins with new keys are refused."
          description: "Check the identity provider and sasl.oauthbearer.jwks.endpoint.url, or the keytab."
          manual: docs/reference/problems.md#login_keys_stale
      - alert: LoginUnavailable
        expr: gregor_problems{kind="login_unavailable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A listener has no keys to check logins with, so it refuses all logins of a mechanism."
          description: "Check the identity provider and sasl.oauthbearer.jwks.endpoint.url, or the keytab."
          manual: docs/reference/problems.md#login_unavailable
      - alert: AuditLogFailing
        expr: gregor_problems{kind="audit_log_failing"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The audit log cannot be written or rotated. Events wait in memory, and are dropped when the queue is full."
          description: "Make room for audit.log.file and check its permissions, or bring the partitions of audit.log.topic back."
          manual: docs/reference/problems.md#audit_log_failing
      - alert: ListenerUnavailable
        expr: gregor_problems{kind="listener_unavailable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A listener accepts no connections, or clients cannot find it."
          description: "Remove the cause: a port in use, the limit of open files, an invalid stored setting, or a setting whose provider has no value."
          manual: docs/reference/problems.md#listener_unavailable
      - alert: ConnectionsLimited
        expr: gregor_problems{kind="connections_limited"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A listener has reached its limit of connections, so new clients wait or are refused."
          description: "Find the clients that hold many connections, or raise the limit."
          manual: docs/reference/problems.md#connections_limited
      - alert: SettingNotApplied
        expr: gregor_problems{kind="setting_not_applied"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A setting is stored, but is not in force as it is stored."
          description: "Correct or delete it with gregor configs."
          manual: docs/reference/problems.md#setting_not_applied
      - alert: DoubtfulSetting
        expr: gregor_problems{kind="doubtful_setting"} > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: A node has found something in its settings that is probably a mistake."
          description: "Correct the setting, unless it is intended."
          manual: docs/reference/problems.md#doubtful_setting
      - alert: Imbalance
        expr: gregor_problems{kind="imbalance"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The brokers have very different shares of the work."
          description: "gregor balance --bootstrap-server HOST:PORT shows how to even that out, and does it with --execute."
          manual: docs/reference/problems.md#imbalance
      - alert: MoveStalled
        expr: gregor_problems{kind="move_stalled"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A reassignment makes no progress: its new replicas do not get closer to their leaders."
          description: "Start the brokers of the new replicas. If they run, raise the throttle above the rate of the producers. gregor balance --cancel stops the moves that it has started, and kafka-reassign-partitions --cancel any others."
          manual: docs/reference/problems.md#move_stalled
      - alert: SettingsDiffer
        expr: gregor_problems{kind="settings_differ"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A broker differs from the others in how it keeps records, in its store, or in security or audit."
          description: "Give all brokers the same value, in their files or with kafka-configs. Until then a change of leader may delete records, and what a client may do depends on the broker that it asks."
          manual: docs/reference/problems.md#settings_differ
      - alert: AutomaticBalancingBlocked
        expr: gregor_problems{kind="automatic_balancing_blocked"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Automatic balancing is on, but cannot do its work."
          description: "Remove the cause that the detail names; the work is tried again by itself. gregor balance and gregor decommission show what they would do by hand. balance.auto.enable=false turns the mode off."
          manual: docs/reference/problems.md#automatic_balancing_blocked
      - alert: LogNotRotated
        expr: gregor_problems{kind="log_not_rotated"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The file with the server's messages cannot be rotated, so it grows without a limit."
          description: "Let the server's user create and rename files in LOG_DIR, and make room there. It tries again after a minute."
          manual: docs/reference/problems.md#log_not_rotated
      - alert: MemoryLow
        expr: gregor_problems{kind="memory_low"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A server needs nearly all the memory that it may use. It becomes slow, and the kernel may kill it."
          description: "Raise the memory limit of its container or unit, and GOMEMLIMIT if that is set. Then restart the server."
          manual: docs/reference/problems.md#memory_low
      - alert: RemoteStoreUnusable
        expr: gregor_problems{kind="remote_store_unusable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The remote store has not passed the check at the start of the broker."
          description: "Check the address of the store, the bucket and the credentials. They must allow to list, read, write and delete. The broker repeats the check by itself."
          manual: docs/reference/problems.md#remote_store_unusable
      - alert: RemotePrefixNotOwned
        expr: gregor_problems{kind="remote_prefix_not_owned"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The cluster does not own its prefix in the remote store, so the broker copies nothing and deletes nothing there."
          description: "Check that all brokers have the same store, and that no other cluster has it. If this cluster replaces another one, run gregor tiered restore. gregor tiered claim takes the prefix over without restoring anything."
          manual: docs/reference/problems.md#remote_prefix_not_owned
      - alert: RemoteClusterBehind
        expr: gregor_problems{kind="remote_cluster_behind"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: This cluster is a copy, or the remote store has gone on without it, so the broker only reads there, and keeps its local segments."
          description: "That is right for a copy of a cluster that is still in use. If the cluster has moved, an upgrade has skipped a release, a backup was put back, or __remote_log_metadata has lost records, stop all copies and run gregor tiered claim. It shows what a takeover costs, and the options for it."
          manual: docs/reference/problems.md#remote_cluster_behind
      - alert: RemoteBackupFailing
        expr: gregor_problems{kind="remote_backup_failing"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The settings of topics, the offsets of groups or the schemas are not saved in the remote store, so a restore would use older ones."
          description: "Check that the store can be reached, and that all partitions and group coordinators have leaders."
          manual: docs/reference/problems.md#remote_backup_failing
      - alert: RestoreUnfinished
        expr: gregor_problems{kind="restore_unfinished"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The restore of a topic has begun and has not ended, so retention does not work on it."
          description: "Run gregor backup restore or gregor tiered restore again, with --execute. It goes on where it has stopped."
          manual: docs/reference/problems.md#restore_unfinished
      - alert: LeaderWaitsForStore
        expr: gregor_problems{kind="leader_waits_for_store"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A partition serves nobody, because the remote store may have records that its new leader lacks."
          description: "Repair the store, and give all partitions of __remote_log_metadata leaders, with gregor recover if their disks are lost. To give up the remote records that cannot be read now, set remote.log.recovery.timeout.ms=0 for the topic, and remove that afterwards."
          manual: docs/reference/problems.md#leader_waits_for_store
      - alert: RemoteStartUnknown
        expr: gregor_problems{kind="remote_start_unknown"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The files of a replica do not prove where its log starts. Its remote records and its copies may have to wait until the store tells."
          description: "Repair the store, and give all partitions of __remote_log_metadata leaders. To give up the remote records, run kafka-delete-records with the earliest local offset."
          manual: docs/reference/problems.md#remote_start_unknown
      - alert: RemoteMetadataUnavailable
        expr: gregor_problems{kind="remote_metadata_unavailable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The broker cannot create or read __remote_log_metadata, so segments are not copied, and remote records may not be served."
          description: "Start as many brokers as the topic has replicas, and check that its partitions have leaders. With ACLs, allow the brokers' principal to read and write the topic."
          manual: docs/reference/problems.md#remote_metadata_unavailable
      - alert: RemoteMetadataDamaged
        expr: gregor_problems{kind="remote_metadata_damaged"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Records of __remote_log_metadata are lost or cannot be used, so the broker may not know all remote segments."
          description: "Run gregor tiered check. Let only brokers write to the topic: Apache Kafka stops reading it at a record that it cannot decode. A restart of the broker ends the report."
          manual: docs/reference/problems.md#remote_metadata_damaged
      - alert: RemoteReadFailed
        expr: gregor_problems{kind="remote_read_failed"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The broker cannot read from the remote store, so consumers of old records wait."
          description: "Check that the store is reachable from this broker, and that its credentials are valid. Reads continue by themselves."
          manual: docs/reference/problems.md#remote_read_failed
      - alert: RemoteRecordsUnreadable
        expr: gregor_problems{kind="remote_records_unreadable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Remote records are missing, damaged, or encrypted with a key that the broker lacks. Consumers cannot get past them."
          description: "Run gregor tiered check. Put the objects back from an older version or a copy of the bucket, or configure the key pair. If that is not possible, give the records up with kafka-delete-records."
          manual: docs/reference/problems.md#remote_records_unreadable
      - alert: RemoteCopyFailing
        expr: gregor_problems{kind="remote_copy_failing"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Segments cannot be copied to the remote store, so they stay on the local disks."
          description: "Check the store, its credentials, and that __remote_log_metadata has enough replicas in sync. Watch the free space on the disks."
          manual: docs/reference/problems.md#remote_copy_failing
      - alert: RemoteCopyBehind
        expr: gregor_problems{kind="remote_copy_behind"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The copies to the remote store do not catch up, so the local disks hold more than the local retention says."
          description: "This is normal for a while after tiering was switched on for a large topic. Otherwise raise remote.log.manager.copy.max.bytes.per.second or remote.log.manager.copier.thread.pool.size, or check the network to the store."
          manual: docs/reference/problems.md#remote_copy_behind
      - alert: RemoteCopiesNotFound
        expr: gregor_problems{kind="remote_copies_not_found"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A broker cannot read the remote copies of its local segments, so it keeps those on its disk."
          description: "Check that the store can be reached, and that all brokers have the same bucket, prefix and key pairs. A leader copies lost segments again, after gregor tiered claim --own-topics if the bucket was emptied. If only a follower has the records, make it the leader. If no replica has them, put the objects back, or give those records up with kafka-delete-records."
          manual: docs/reference/problems.md#remote_copies_not_found
      - alert: RemoteDeletionFailing
        expr: gregor_problems{kind="remote_deletion_failing"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Segments cannot be deleted from the remote store, so they outlast their retention or their topic."
          description: "Check the store, and that its credentials allow to delete objects. The broker retries by itself."
          manual: docs/reference/problems.md#remote_deletion_failing
      - alert: RemoteRecordsMissing
        expr: gregor_problems{kind="remote_records_missing"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Records of a log are neither local nor listed in __remote_log_metadata. Consumers and retention stop before them."
          description: "Find out with gregor tiered check whether the store still has them. Then a second cluster can read them after gregor tiered restore --read-only. If they are lost, give them up with kafka-delete-records."
          manual: docs/reference/problems.md#remote_records_missing
      - alert: RemoteOtherHistory
        expr: gregor_problems{kind="remote_other_history"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The remote store has records of a partition that its leader does not have, as after an unclean election."
          description: "Consumers do not see them. If you need them, save their objects before retention.ms has passed for them, or the log start has passed their offsets. Then they are deleted."
          manual: docs/reference/problems.md#remote_other_history
      - alert: RemoteEpochAhead
        expr: gregor_problems{kind="remote_epoch_ahead"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The remote store has records of a later leader epoch than the leader's, so the leader neither copies nor deletes."
          description: "Check that the broker reaches the controllers. If the metadata was restored from an older state, change the leader of the partition until its epoch is higher than that in the store."
          manual: docs/reference/problems.md#remote_epoch_ahead
      - alert: RemoteTopicUnknown
        expr: gregor_problems{kind="remote_topic_unknown"} > 0
        for: 0s
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: The remote store has segments of a topic that does not exist. They are kept, because no broker has seen its deletion."
          description: "Bring the topic back with gregor tiered restore, or look at its objects with gregor tiered check."
          manual: docs/reference/problems.md#remote_topic_unknown
      - alert: SchemasUnavailable
        expr: gregor_problems{kind="schemas_unavailable"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The broker cannot read the topic of the schema registry, so it serves only the schemas that it knows, and takes no new ones."
          description: "Check that the topic has a leader and enough in-sync replicas, and that this broker reaches the leader."
          manual: docs/reference/problems.md#schemas_unavailable
      - alert: SchemasTopicUnfit
        expr: gregor_problems{kind="schemas_topic_unfit"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Schemas are not safe in the topic of the schema registry, so the registry refuses changes."
          description: "The topic needs one partition, cleanup.policy=compact, and the same name on all brokers. Set the policy at once: retention deletes the oldest schemas."
          manual: docs/reference/problems.md#schemas_topic_unfit
      - alert: SchemasLost
        expr: gregor_problems{kind="schemas_lost"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The topic of the schema registry has lost records, so consumers may not find the schemas of their records."
          description: "Register the missing schemas under their old ids in mode IMPORT. Then restart the broker, which ends the report."
          manual: docs/reference/problems.md#schemas_lost
      - alert: SchemaRecordsSkipped
        expr: gregor_problems{kind="schema_records_skipped"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The topic of the schema registry has damaged or unknown records, which the registry skips."
          description: "Let only registries write to the topic. Write a tombstone for each such key; the report ends at the first start after compaction."
          manual: docs/reference/problems.md#schema_records_skipped
      - alert: OldClient
        expr: gregor_problems{kind="old_client"} > 0
        for: 0s
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: Clients use request versions that Apache Kafka 4 has removed."
          description: "They are served. Upgrade their libraries before you set old.clients.enable=false or add brokers of Apache Kafka 4."
          manual: docs/reference/problems.md#old_client
      - alert: OldClientRefused
        expr: gregor_problems{kind="old_client_refused"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Clients are refused because they use old request versions."
          description: "Upgrade their libraries, or set old.clients.enable=true."
          manual: docs/reference/problems.md#old_client_refused
      - alert: MirrorStalled
        expr: gregor_problems{kind="mirror_stalled"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A mirrored partition gets no records from its source, so a failover would lose more and more of them."
          description: "Remove the cause that the detail names; the mirror tries again by itself, and gregor mirror status shows all partitions. If the source is gone for good, gregor mirror failover opens the topics."
          manual: docs/reference/problems.md#mirror_stalled
      - alert: MirrorMissedRecords
        expr: gregor_problems{kind="mirror_missed_records"} > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Within the last hour, the source of a mirror has deleted records before they were copied."
          description: "The copy goes on after these records, which neither cluster has any more. Raise the retention at the source, or the rate of the mirror, and keep its pauses short."
          manual: docs/reference/problems.md#mirror_missed_records
      - alert: MirrorStopped
        expr: gregor_problems{kind="mirror_stopped"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A promotion or a failover has begun, but has not opened a topic."
          description: "Repeat gregor mirror promote or gregor mirror failover. To follow the source again instead, run gregor mirror resume."
          manual: docs/reference/problems.md#mirror_stopped
      - alert: MirrorIncomplete
        expr: gregor_problems{kind="mirror_incomplete"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A mirror cannot copy new topics, settings, ACLs, schemas or the offsets of groups."
          description: "Remove the cause that the detail names; the mirror tries again every few seconds."
          manual: docs/reference/problems.md#mirror_incomplete
      - alert: MirrorSkips
        expr: gregor_problems{kind="mirror_skips"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A mirror leaves out a topic, a group, a setting or the ACLs."
          description: "The detail says what is left out, and why. Correct that, or narrow the mirror with gregor mirror update."
          manual: docs/reference/problems.md#mirror_skips
      - alert: MirrorPaused
        expr: gregor_problems{kind="mirror_paused"} > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: A mirror is paused, so a failover would lose all that its source has received since."
          description: "Run gregor mirror resume before the retention of the source deletes records that are not copied."
          manual: docs/reference/problems.md#mirror_paused
      - alert: BackupTooOld
        expr: gregor_problems{kind="backup_too_old"} > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The newest complete backup is older than twice backup.interval.ms, or there is none."
          description: "Remove the cause that the detail of the coordinating broker names; the backup is tried again by itself. If there is no error, a backup takes longer than the interval: wait for the first one to end, or raise backup.interval.ms."
          manual: docs/reference/problems.md#backup_too_old
      - alert: BackupIncomplete
        expr: gregor_problems{kind="backup_incomplete"} > 0
        for: 3h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: The newest backup lacks something, such as the passwords of users."
          description: "The detail says what is missing, and why. Users and secret settings are saved only with rsm.config.encryption.enabled=true."
          manual: docs/reference/problems.md#backup_incomplete
