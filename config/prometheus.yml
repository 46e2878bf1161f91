# Lets Prometheus scrape one cluster. Put in the web.listener of each node, controllers too, and start it with
#
#   prometheus --config.file=config/prometheus.yml
#
# For another cluster, copy the job and give it another name that begins with "gregor". See docs/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - prometheus-alerts.yml
  - prometheus-strimzi.yml

scrape_configs:
  - job_name: gregor
    # With an authorizer, the metrics of topics and groups need the login of a user with Describe on the cluster:
    #basic_auth: {username: prometheus, password_file: /etc/prometheus/kafka.password}
    static_configs:
      - targets: ["localhost:8092", "localhost:8093", "localhost:8094"]
    # Only Strimzi's dashboards need these labels. They show the job as the namespace and the cluster, and each node as a pod.
    relabel_configs:
      - source_labels: [job]
        target_label: namespace
      - source_labels: [job]
        target_label: strimzi_io_cluster
      - source_labels: [job]
        target_label: strimzi_io_name
        replacement: ${1}-kafka
      - source_labels: [job, __address__]
        separator: "-"
        target_label: kubernetes_pod_name
      - target_label: container
        replacement: kafka
