# Alerts for a cluster that Prometheus scrapes as the job "gregor". See docs/monitoring.md.
groups:
  - name: gregor
    rules:
      - alert: NodeDown
        expr: up{job="gregor"} == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} does not answer. Read its log, and start it again."
      - alert: NoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        annotations:
          summary: "No leader can be elected. Start the controllers, or ZooKeeper."
      - alert: OfflinePartitions
        expr: kafka_controller_kafkacontroller_offlinepartitionscount > 0
        for: 30s
        annotations:
          summary: "Partitions have no leader. gregor doctor names them."
      - alert: UnderMinIsrPartitions
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 30s
        annotations:
          summary: "Partitions refuse acks=all. gregor doctor names them."
      - alert: UnderReplicatedPartitions
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 5m
        annotations:
          summary: "Replicas are behind. Restart no broker until they have caught up."
      - alert: OfflineLogDirectory
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 0s
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed. Replace it."
      - alert: DiskAlmostFull
        expr: gregor_log_dir_free_bytes / gregor_log_dir_total_bytes < 0.1
        for: 5m
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is almost full. Lower the retention, or move partitions."
      - alert: GroupFallsBehind
        expr: max by (job, consumergroup) (kafka_consumergroup_lag_seconds) > 600
        for: 5m
        annotations:
          summary: "Records wait for {{ $labels.consumergroup }} for over ten minutes. Check its consumers."
