{{- if not .Values.valuesVersion }}
{{- fail "--reuse-values has brought the defaults of a chart before 0.4.0; upgrade the pods to 0.4.0 first if they are older, and then use --reset-then-reuse-values instead" }}
{{- end }}
{{- if lt (int .Values.replicas) (int .Values.controllers) }}
{{- fail "replicas is less than controllers; for a single node set both to 1" }}
{{- end }}
{{- $name := include "gregor.name" . }}
{{- $pod := include "gregor.brokerPod" . }}
{{- $strategy := merge dict (.Values.updateStrategy | default dict) (dict "type" "RollingUpdate") }}
{{- include "gregor.refuseOtherClaims" . }}
{{- if .Release.IsUpgrade }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "metadata" "annotations" "gregor/pod-checksum" "" }}
{{- if and (ne $present (sha256sum $pod)) (eq $strategy.type "RollingUpdate") (int .Values.waitForSyncSeconds) }}
{{- include "gregor.refuseWhilePodIsDown" . }}
{{- end }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "gregor.metadata" (dict "root" . "annotations" (dict "gregor/pod-checksum" (sha256sum $pod))) | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # No node is ready without the controllers, so all start together. Updates still go pod by pod.
  podManagementPolicy: Parallel
  updateStrategy: {{- toYaml $strategy | nindent 4 }}
  minReadySeconds: {{ hasKey .Values "minReadySeconds" | ternary .Values.minReadySeconds 10 }}
  selector:
    matchLabels: {{- include "gregor.selector" . | nindent 6 }}
  template: {{- nindent 4 $pod }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses a change here. Another set of voters could lose metadata.
        annotations:
          gregor/controllers: {{ quote .Values.controllers }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.storage.size }}
