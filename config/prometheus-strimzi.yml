# Only for Strimzi's dashboards. Their panels Memory Usage, CPU Usage and Available Disk Space read metrics of Kubernetes. These rules
# record under those names what a node measures itself: its resident memory, its processor time, and the free space of its fullest disk.
# They record nothing for a container or a volume that Kubernetes already reports under the labels that the panels ask for.
groups:
  - name: gregor-strimzi
    rules:
      - record: container_memory_usage_bytes
        expr: >
          label_replace(process_resident_memory_bytes{job=~"gregor.*"}, "pod", "$1", "kubernetes_pod_name", "(.+)")
          unless on (namespace, pod, container) container_memory_usage_bytes{job!~"gregor.*"}
      - record: container_cpu_usage_seconds_total
        expr: >
          label_replace(process_cpu_seconds_total{job=~"gregor.*"}, "pod", "$1", "kubernetes_pod_name", "(.+)")
          unless on (namespace, pod, container) container_cpu_usage_seconds_total{job!~"gregor.*"}
      - record: kubelet_volume_stats_available_bytes
        expr: >
          label_replace(min without (dir) (gregor_log_dir_free_bytes{job=~"gregor.*"}), "persistentvolumeclaim", "data-$1", "kubernetes_pod_name", "(.+)")
          unless on (namespace, persistentvolumeclaim) kubelet_volume_stats_available_bytes{job!~"gregor.*"}
