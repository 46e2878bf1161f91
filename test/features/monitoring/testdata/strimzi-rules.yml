# Kubernetes reports the volume of the first node, and nothing of the second. Neither may count twice, nor may two directories.
rule_files: [../../../../config/prometheus-strimzi.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'kubelet_volume_stats_available_bytes{job="kubelet", namespace="n", persistentvolumeclaim="data-k-0"}', values: "100x2"}
      - {series: 'gregor_log_dir_free_bytes{job="gregor/n/k", namespace="n", kubernetes_pod_name="k-0", dir="/a"}', values: "99x2"}
      - {series: 'gregor_log_dir_free_bytes{job="gregor/n/k", namespace="n", kubernetes_pod_name="k-1", dir="/a"}', values: "30x2"}
      - {series: 'gregor_log_dir_free_bytes{job="gregor/n/k", namespace="n", kubernetes_pod_name="k-1", dir="/b"}', values: "50 40 20"}
    promql_expr_test:
      - expr: sum by (persistentvolumeclaim) (kubelet_volume_stats_available_bytes)
        eval_time: 2m
        exp_samples:
          - {labels: '{persistentvolumeclaim="data-k-0"}', value: 100}
          - {labels: '{persistentvolumeclaim="data-k-1"}', value: 20}
