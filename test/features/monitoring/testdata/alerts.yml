# Cases for the alerts of the group "gregor". promtool test rules runs this file as it is. alerts_test.go also runs it with the labels
# that the scrape configurations add. A value lasts one interval, and "1x4" is five of them.
rule_files: [../../../../config/prometheus-alerts.yml]
evaluation_interval: 15s
tests:
  # A sound cluster has no alert. Neither has another job, nor an old unclean election, nor errors that are the fault of a client.
  - interval: 1m
    input_series:
      - {series: 'up{job="gregor", instance="a"}', values: "1x40"}
      - {series: 'up{job="gregor", instance="b"}', values: "1x40"}
      - {series: 'up{job="other", instance="x"}', values: "0x40"}
      - {series: 'process_open_fds{job="other", instance="x"}', values: "99x40"}
      - {series: 'process_max_fds{job="other", instance="x"}', values: "100x40"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor-second", instance="y"}', values: "1x40"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: "1x40"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="b"}', values: "0x40"}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="gregor", instance="a"}', values: "2x40"}
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'kafka_server_replicamanager_partitionswithlatetransactionscount{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'kafka_log_logmanager_offlinelogdirectorycount{job="gregor", instance="a"}', values: "0x40"}
      - {series: 'gregor_log_dir_free_bytes{job="gregor", instance="a", dir="/d"}', values: "11x40"}
      - {series: 'gregor_log_dir_total_bytes{job="gregor", instance="a", dir="/d"}', values: "100x40"}
      - {series: 'kafka_consumergroup_lag_seconds{job="gregor", instance="a", consumergroup="g"}', values: "590x40"}
      - {series: 'kafka_consumergroup_current_offset_sum{job="gregor", instance="a", consumergroup="g"}', values: "5x40"}
      - {series: 'gregor_group_epoch{job="gregor", instance="a", consumergroup="g"}', values: "70x40"}
      - {series: 'kafka_network_requestmetrics_errors_total{job="gregor", instance="a", request="Metadata", error="UNKNOWN_TOPIC_OR_PARTITION"}', values: "0+50x40"}
      - {series: 'process_open_fds{job="gregor", instance="a"}', values: "89x40"}
      - {series: 'process_max_fds{job="gregor", instance="a"}', values: "100x40"}
      - {series: 'process_open_fds{job="gregor", instance="b"}', values: "89x40"}
      - {series: 'process_max_fds{job="gregor", instance="b"}', values: "0x40"}
      - {series: 'gregor_metrics_dropped_series{job="gregor", instance="a"}', values: "0x40"}
    promql_expr_test:
      - {eval_time: 40m, expr: 'count_over_time(ALERTS{alertstate="firing"}[40m])', exp_samples: []}

  # A rolling restart has no alert. Each node is away for 45 s, and in sync 45 s later. The next one stops 30 s after that.
  - interval: 15s
    input_series:
      - {series: 'up{job="gregor", instance="a"}', values: "1x7 0x2 1x68"}
      - {series: 'up{job="gregor", instance="b"}', values: "1x15 0x2 1x60"}
      - {series: 'up{job="gregor", instance="c"}', values: "1x23 0x2 1x52"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: "1x7 stale _x2 0x13 1x54"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="b"}', values: "0x8 1x6 stale _x2 0x60"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="c"}', values: "0x16 1x6 stale _x2 0x52"}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="gregor", instance="b"}', values: "0x8 1x2 0x3 stale _x2 0x60"}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="gregor", instance="b"}', values: "0x8 1 0x5 stale _x2 0x60"}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="gregor", instance="a"}', values: "0x7 stale _x2 0x4 40x5 0x1 40x5 0x49"}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="gregor", instance="c"}', values: "0x7 40x5 0x1 40x5 0x1 stale _x2 0x52"}
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="gregor", instance="c"}', values: "0x7 1 0x14 stale _x2 0x52"}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="gregor", instance="a"}', values: "2x7 stale _x2 0x68"}
      - {series: 'kafka_network_requestmetrics_errors_total{job="gregor", instance="c", request="Produce", error="NOT_LEADER_OR_FOLLOWER"}', values: "0x7 900x15 stale _x2 3x52"}
      - {series: 'kafka_network_requestmetrics_errors_total{job="gregor", instance="b", request="Fetch", error="UNKNOWN_SERVER_ERROR"}', values: "0x7 1x7 stale"}
      - {series: 'gregor_group_epoch{job="gregor", instance="c", consumergroup="g"}', values: "1x7 2+1x15 stale"}
      - {series: 'kafka_consumergroup_lag_seconds{job="gregor", instance="c", consumergroup="g"}', values: "0x7 0+15x5 0x9 stale"}
    promql_expr_test:
      - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', exp_samples: []}

  # Each of the other cases has one fault. Its alert fires after its waiting time, no other does, and it ends with the fault.
  - interval: 1m
    input_series:
      - {series: 'up{job="gregor", instance="a"}', values: "1 0x3 1"}
      - {series: 'up{job="gregor", instance="b"}', values: "1x5"}
    promql_expr_test:
      - {eval_time: 1m45s, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', exp_samples: []}
      - {eval_time: 2m, expr: *firing, exp_samples: [{labels: '{alertname="NodeDown"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # No node is the active controller.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: "1 0x3 0"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="b"}', values: "0 0x3 1"}
    promql_expr_test:
      - {eval_time: 1m45s, expr: *firing, exp_samples: []}
      - {eval_time: 2m, expr: *firing, exp_samples: [{labels: '{alertname="NoActiveController"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # Two nodes say that they are.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: "1 1x3 0"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="b"}', values: "0 1x3 1"}
    promql_expr_test:
      - {eval_time: 1m45s, expr: *firing, exp_samples: []}
      - {eval_time: 2m, expr: *firing, exp_samples: [{labels: '{alertname="NoActiveController"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # Partitions have no leader.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="gregor", instance="a"}', values: "0 3x3 0"}
    promql_expr_test:
      - {eval_time: 1m15s, expr: *firing, exp_samples: []}
      - {eval_time: 1m30s, expr: *firing, exp_samples: [{labels: '{alertname="OfflinePartitions"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # Partitions refuse acks=all.
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="gregor", instance="a"}', values: "0 3x3 0"}
    promql_expr_test:
      - {eval_time: 1m15s, expr: *firing, exp_samples: []}
      - {eval_time: 1m30s, expr: *firing, exp_samples: [{labels: '{alertname="UnderMinIsrPartitions"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # A replica stays behind.
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="gregor", instance="a"}', values: "0 1x6 0"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="UnderReplicatedPartitions"}', value: 1}]}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  # A disk fails.
  - interval: 1m
    input_series:
      - {series: 'kafka_log_logmanager_offlinelogdirectorycount{job="gregor", instance="a"}', values: "0 1x3 0"}
    promql_expr_test:
      - {eval_time: 45s, expr: *firing, exp_samples: []}
      - {eval_time: 1m, expr: *firing, exp_samples: [{labels: '{alertname="OfflineLogDirectory"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # One of two disks fills up.
  - interval: 1m
    input_series:
      - {series: 'gregor_log_dir_free_bytes{job="gregor", instance="a", dir="/d"}', values: "50 9x6 50"}
      - {series: 'gregor_log_dir_total_bytes{job="gregor", instance="a", dir="/d"}', values: "100x8"}
      - {series: 'gregor_log_dir_free_bytes{job="gregor", instance="a", dir="/e"}', values: "9x8"}
      - {series: 'gregor_log_dir_total_bytes{job="gregor", instance="a", dir="/e"}', values: "10x8"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="DiskAlmostFull"}', value: 1}]}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  # A group falls behind, and changes its coordinator meanwhile. One scrape lacks the series.
  - interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag_seconds{job="gregor", instance="a", consumergroup="g"}', values: "0 700x2 stale"}
      - {series: 'kafka_consumergroup_current_offset_sum{job="gregor", instance="a", consumergroup="g"}', values: "5x3 stale"}
      - {series: 'kafka_consumergroup_lag_seconds{job="gregor", instance="b", consumergroup="g"}', values: "_x5 700x2 0"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="GroupFallsBehind"}', value: 1}]}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  # A consumer hangs before its first commit, and leaves its group after five minutes. Its successor commits.
  - interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag_seconds{job="gregor", instance="a", consumergroup="g"}', values: "0+60x4 stale"}
      - {series: 'kafka_consumergroup_current_offset_sum{job="gregor", instance="a", consumergroup="g"}', values: "_x20 5"}
    promql_expr_test:
      - {eval_time: 4m45s, expr: *firing, exp_samples: []}
      - {eval_time: 19m, expr: *firing, exp_samples: [{labels: '{alertname="GroupHasNotCommitted"}', value: 1}]}
      - {eval_time: 20m, expr: *firing, exp_samples: []}

  # A broker stays away.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="gregor", instance="a"}', values: "0 1x16 0"}
    promql_expr_test:
      - {eval_time: 15m45s, expr: *firing, exp_samples: []}
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="BrokerDown"}', value: 1}]}
      - {eval_time: 18m, expr: *firing, exp_samples: []}

  # An election is unclean.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="gregor", instance="a"}', values: "0 0 1x12"}
    promql_expr_test:
      - {eval_time: 1m45s, expr: *firing, exp_samples: []}
      - {eval_time: 2m, expr: *firing, exp_samples: [{labels: '{alertname="UncleanLeaderElection"}', value: 1}]}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  # A broker keeps failing to write.
  - interval: 1m
    input_series:
      - {series: 'kafka_network_requestmetrics_errors_total{job="gregor", instance="a", request="Produce", error="KAFKA_STORAGE_ERROR"}', values: "0+5x12 60x8"}
    promql_expr_test:
      - {eval_time: 10m45s, expr: *firing, exp_samples: []}
      - {eval_time: 11m, expr: *firing, exp_samples: [{labels: '{alertname="RequestsFail"}', value: 1}]}
      - {eval_time: 19m, expr: *firing, exp_samples: []}

  # A transaction hangs.
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_partitionswithlatetransactionscount{job="gregor", instance="a"}', values: "0 1x3 0"}
    promql_expr_test:
      - {eval_time: 1m45s, expr: *firing, exp_samples: []}
      - {eval_time: 2m, expr: *firing, exp_samples: [{labels: '{alertname="HangingTransaction"}', value: 1}]}
      - {eval_time: 5m, expr: *firing, exp_samples: []}

  # A group rebalances each minute.
  - interval: 1m
    input_series:
      - {series: 'gregor_group_epoch{job="gregor", instance="a", consumergroup="g"}', values: "1+1x35 36x6"}
    promql_expr_test:
      - {eval_time: 32m45s, expr: *firing, exp_samples: []}
      - {eval_time: 33m, expr: *firing, exp_samples: [{labels: '{alertname="GroupKeepsRebalancing"}', value: 1}]}
      - {eval_time: 41m, expr: *firing, exp_samples: []}

  # A mirror falls behind, and the restart of its leader does not interrupt the alert. Another is paused, and a third keeps up.
  - interval: 1m
    input_series:
      - {series: 'gregor_mirror_max_lag_seconds{job="gregor", instance="a", mirror="dr"}', values: "0 400x2 stale 700x3 0x4"}
      - {series: 'gregor_mirror_info{job="gregor", instance="a", mirror="dr", state="following"}', values: "1x3 stale 1x8"}
      - {series: 'gregor_mirror_max_lag_seconds{job="gregor", instance="a", mirror="resting"}', values: "900x13"}
      - {series: 'gregor_mirror_info{job="gregor", instance="a", mirror="resting", state="paused"}', values: "1x13"}
      - {series: 'gregor_mirror_max_lag_seconds{job="gregor", instance="a", mirror="near"}', values: "290x13"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="MirrorFallsBehind"}', value: 1}]}
      - {eval_time: 9m, expr: *firing, exp_samples: []}

  # The offsets of a mirror's groups are not copied.
  - interval: 1m
    input_series:
      - {series: 'gregor_mirror_group_offsets_age_seconds{job="gregor", instance="a", mirror="dr"}', values: "5 310+60x6 3"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="MirroredOffsetsAreOld"}', value: 1}]}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  # File descriptors run out.
  - interval: 1m
    input_series:
      - {series: 'process_open_fds{job="gregor", instance="a"}', values: "10 95x6 10"}
      - {series: 'process_max_fds{job="gregor", instance="a"}', values: "100x8"}
    promql_expr_test:
      - {eval_time: 5m45s, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="FileDescriptorsRunOut"}', value: 1}]}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  # Prometheus has no login. That counts for the broker a, but not for the controller b.
  - interval: 1m
    input_series:
      - {series: 'gregor_metrics_hidden_series{job="gregor", instance="a"}', values: "0 9x16 0"}
      - {series: 'kafka_server_replicamanager_leadercount{job="gregor", instance="a"}', values: "0x18"}
      - {series: 'gregor_metrics_hidden_series{job="gregor", instance="b"}', values: "2x18"}
    promql_expr_test:
      - {eval_time: 15m45s, expr: *firing, exp_samples: []}
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="MetricsAreHidden"}', value: 1}]}
      - {eval_time: 18m, expr: *firing, exp_samples: []}

  # The page has no room for all series.
  - interval: 1m
    input_series:
      - {series: 'gregor_metrics_dropped_series{job="gregor", instance="a"}', values: "0 9x16 0"}
    promql_expr_test:
      - {eval_time: 15m45s, expr: *firing, exp_samples: []}
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="MetricsAreDropped"}', value: 1}]}
      - {eval_time: 18m, expr: *firing, exp_samples: []}
