{{- $values := .Values.scaleDown | default dict }}
{{- $name := include "gregor.name" . }}
{{- if and $values.commandConfig (not .Values.secretName) }}
{{- fail "scaleDown.commandConfig names a file in a Secret; also set secretName" }}
{{- end }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $present := max (dig "spec" "replicas" 0 $set) ($values.from | default 0) }}
{{- if not $set }}
{{- /* While volumes grow, the pods run without a StatefulSet. */}}
{{- range $number, $_ := include "gregor.presentPods" . | fromYaml }}
{{- $present = max $present (add1 $number) }}
{{- end }}
{{- end }}
{{- $leaving := untilStep (int .Values.replicas) (int $present) 1 }}

{{- $jobs := list }}
{{- if dig "enabled" true $values }}
{{- /* The first Job empties the brokers while they run. The second waits until their pods have stopped, and unregisters them. */}}
{{- if $leaving }}
{{- $jobs = list (dict "step" "empty" "hook" "pre-upgrade" "ids" $leaving) (dict "step" "unregister" "hook" "post-upgrade" "ids" $leaving) }}
{{- /* Helm ends an unfinished Job only to make room for a hook of the same name. A Job without ids does just that, and has no pod. */}}
{{- else if lookup "batch/v1" "Job" .Release.Namespace (print $name "-empty") }}
{{- $jobs = list (dict "step" "empty" "hook" "pre-upgrade") }}
{{- end }}
{{- /* Even an empty list shows that Helm itself has the cluster. Other tools know no rollback. */}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "" }}
{{- $jobs = concat $jobs (list (dict "step" "empty" "hook" "pre-rollback") (dict "step" "unregister" "hook" "pre-rollback")) }}
{{- end }}
{{- end }}

{{- $servers := list }}
{{- range until (int .Values.controllers) }}
{{- $servers = append $servers (printf "%s-%d.%s-nodes.%s.svc.%s:%d" $name . $name $.Release.Namespace $.Values.clusterDomain (int ($values.port | default 9092))) }}
{{- end }}
{{- $extra := include "gregor.extraVolumes" . | fromYaml }}
{{- range $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .step }}
  {{- /* A Job that has failed stays, with the cause in its log. */}}
  {{- $hook := dict "helm.sh/hook" .hook "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "gregor.metadata" (dict "root" $ "annotations" $hook) | nindent 2 }}
  {{- if and .ids $set }}
  # helm uninstall deletes no hooks, so Kubernetes must.
  ownerReferences:
    - {apiVersion: apps/v1, kind: StatefulSet, name: {{ $name }}, uid: {{ quote $set.metadata.uid }}}
  {{- end }}
spec:
  {{- if not .ids }}
  completions: 0
  {{- else if eq .step "empty" }}
  # A refusal fails the upgrade before any pod is removed.
  backoffLimit: 0
  {{- else }}
  backoffLimit: 3
  # It must not wait for a pod that a later upgrade has brought back. An empty broker hardly waits before it stops.
  activeDeadlineSeconds: {{ add (min $.Values.waitForSyncSeconds 120) $.Values.shutdownSeconds 300 }}
  {{- end }}
  template:
    metadata:
      # The name differs from that of the brokers, so that the Services and the disruption budget do not select this pod.
      {{- $own := dict "app.kubernetes.io/name" "gregor-scale-down" "app.kubernetes.io/instance" $.Release.Name }}
      labels: {{- include "gregor.strings" (list $.Values.commonLabels $.Values.podLabels $values.podLabels $own) | nindent 8 }}
      {{- with include "gregor.strings" (list $.Values.commonAnnotations $.Values.podAnnotations $values.podAnnotations) }}
      annotations: {{- nindent 8 . }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "gregor.podSpec" $ | nindent 6 }}
      {{- $account := (include "gregor.account" $ | fromYaml).name }}
      {{- /* An account that this upgrade creates does not exist yet. */}}
      {{- if and $set (eq .hook "pre-upgrade") }}
      {{- $account = $set.spec.template.spec.serviceAccountName }}
      {{- end }}
      {{- include "gregor.fields" (list 6 (dict "serviceAccountName" $account "volumes" $extra.volumes)) }}
      containers:
        - name: decommission
          {{- include "gregor.container" $ | nindent 10 }}
          command:
            - gregor
            - decommission
            - --bootstrap-server={{ join "," $servers }}
            {{- range .ids }}
            - --id={{ . }}
            {{- end }}
            - --if-present
            - --execute
            {{- if eq .step "unregister" }}
            - --wait
            {{- end }}
            {{- with $values.commandConfig }}
            - {{ print "--command-config=/etc/kafka/secrets/" . | quote }}
            {{- end }}
            {{- with $values.throttle | toJson | trimAll "\"" }}
            {{- if ne . "null" }}
            - {{ print "--throttle=" . | quote }}
            {{- end }}
            {{- end }}
          {{- include "gregor.variables" $ | nindent 10 }}
          {{- include "gregor.fields" (list 10 (pick $extra "volumeMounts")) }}
{{- end }}
