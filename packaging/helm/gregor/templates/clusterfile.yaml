{{- /* A Job applies the file, and not the brokers, so that a new topic restarts none of them, and Helm fails for a mistake. */}}
{{- $values := .Values.clusterFile | default dict }}
{{- if $values.content }}
{{- $name := include "gregor.name" . }}
{{- if and $values.commandConfig (not .Values.secretName) }}
{{- fail "clusterFile.commandConfig names a file in a Secret; also set secretName" }}
{{- end }}
{{- $port := int ($values.port | default 9092) }}
{{- $protocol := ((.Values.listeners).client).protocol | default (empty (.Values.sasl).existingSecret | ternary "PLAINTEXT" "SASL") }}
{{- if and (eq $port 9092) (ne $protocol "PLAINTEXT") (not $values.commandConfig) }}
{{- fail "the Job of clusterFile needs TLS or a login; set clusterFile.commandConfig to a client's file in the Secret of secretName" }}
{{- end }}
{{- $servers := list }}
{{- range until (int .Values.controllers) }}
{{- $servers = append $servers (printf "%s-%d.%s-nodes.%s.svc.%s:%d" $name . $name $.Release.Namespace $.Values.clusterDomain $port) }}
{{- end }}
{{- $extra := include "gregor.extraVolumes" . | fromYaml }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-cluster-file
  {{- include "gregor.metadata" (dict "root" .) | nindent 2 }}
data:
  cluster.yaml: {{ quote $values.content }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply
  {{- /* A Job that has failed stays for a day, with the cause in its log. */}}
  {{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "gregor.metadata" (dict "root" . "annotations" $hook) | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # The name differs from that of the brokers, so that the Services and the disruption budget do not select this pod.
      {{- $own := dict "app.kubernetes.io/name" "gregor-apply" "app.kubernetes.io/instance" .Release.Name }}
      labels: {{- include "gregor.strings" (list .Values.commonLabels .Values.podLabels $values.podLabels $own) | nindent 8 }}
      {{- with include "gregor.strings" (list .Values.commonAnnotations .Values.podAnnotations $values.podAnnotations) }}
      annotations: {{- nindent 8 . }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "gregor.podSpec" . | nindent 6 }}
      {{- $volumes := append $extra.volumes (dict "name" "cluster-file" "configMap" (dict "name" (print $name "-cluster-file"))) }}
      {{- include "gregor.fields" (list 6 (dict "serviceAccountName" (include "gregor.account" . | fromYaml).name "volumes" $volumes)) }}
      containers:
        - name: apply
          {{- include "gregor.container" . | nindent 10 }}
          command:
            - gregor
            - apply
            - --bootstrap-server={{ join "," $servers }}
            - --file=/mnt/cluster-file/cluster.yaml
            - --wait=600
            - --execute
            {{- with $values.commandConfig }}
            - {{ print "--command-config=/etc/kafka/secrets/" . | quote }}
            {{- end }}
          {{- include "gregor.variables" . | nindent 10 }}
          {{- $mounts := append $extra.volumeMounts (dict "name" "cluster-file" "mountPath" "/mnt/cluster-file" "readOnly" true) }}
          {{- include "gregor.fields" (list 10 (dict "volumeMounts" $mounts)) }}
{{- end }}
