{{- $monitor := (.Values.metrics).podMonitor | default dict }}
{{- if $monitor.enabled }}
{{- $name := include "gregor.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  {{- include "gregor.fields" (list 2 (pick $monitor "namespace")) }}
  {{- include "gregor.metadata" (dict "root" . "labels" $monitor.labels) | nindent 2 }}
spec:
  namespaceSelector:
    matchNames: [{{ quote .Release.Namespace }}]
  selector:
    matchLabels: {{- include "gregor.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: web
      path: /metrics
      scheme: {{ (include "gregor.web" . | fromYaml).scheme }}
      {{- include "gregor.fields" (list 6 (pick $monitor "interval" "scrapeTimeout" "tlsConfig" "basicAuth" "oauth2" "metricRelabelings")) }}
      # The labels of config/prometheus-kubernetes.yml, which the alerts and the dashboards need.
      relabelings:
        - {action: replace, targetLabel: job, replacement: gregor/{{ .Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: kubernetes_pod_name, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: strimzi_io_cluster, replacement: {{ $name }}}
        - {action: replace, targetLabel: strimzi_io_name, replacement: {{ $name }}-kafka}
        - {action: replace, targetLabel: container, replacement: kafka}
        {{- with $monitor.relabelings }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
