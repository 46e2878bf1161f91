# Lets a Prometheus inside Kubernetes scrape all clusters of the Helm chart and the plain manifests. Its service account must be allowed
# to get, list and watch pods. Each cluster becomes a job of its own: gregor/NAMESPACE/STATEFULSET. See docs/operate/monitoring.md.
# Debian's build of Prometheus cannot discover pods; use that of the Prometheus project.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - prometheus-alerts.yml
  - prometheus-strimzi.yml

scrape_configs:
  - job_name: gregor-kubernetes
    # With an authorizer, the metrics of topics and groups need the login of a user with Describe on the cluster:
    #basic_auth: {username: prometheus, password_file: /etc/prometheus/kafka.password}
    kubernetes_sd_configs:
      - role: pod
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name]
        regex: gregor;web
        action: keep
      - source_labels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_controller_name]
        separator: /
        target_label: job
        replacement: gregor/${1}
      # A pod keeps its name when it is started again, but not its address.
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
      # Only Strimzi's dashboards need the rest.
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_controller_name]
        target_label: strimzi_io_cluster
      - source_labels: [__meta_kubernetes_pod_controller_name]
        target_label: strimzi_io_name
        replacement: ${1}-kafka
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: kubernetes_pod_name
      - target_label: container
        replacement: kafka
