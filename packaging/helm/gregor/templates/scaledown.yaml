{{- /* An upgrade with --reuse-values from an older chart has no scaleDown. */}}
{{- $values := .Values.scaleDown | default dict }}
{{- $name := include "gregor.name" . }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- $leaving := untilStep (int .Values.replicas) (int (max $present ($values.from | default 0))) 1 }}
{{- if and $values.commandConfig (not .Values.secretName) }}
{{- fail "scaleDown.commandConfig names a file in a Secret; also set secretName" }}
{{- end }}
{{- if and $leaving (dig "enabled" true $values) }}
{{- $servers := list }}
{{- range until (int .Values.controllers) }}
{{- $servers = append $servers (printf "%s-%d.%s-nodes.%s.svc.%s:%d" $name . $name $.Release.Namespace $.Values.clusterDomain (int ($values.port | default 9092))) }}
{{- end }}
{{- /* The first Job empties the brokers while they run. The second waits until their pods have stopped, and unregisters them. */}}
{{- range $step := list "empty" "unregister" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $step }}
  labels: {{- include "gregor.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ eq $step "empty" | ternary "pre-upgrade" "post-upgrade" }}
    # A Job that has failed stays, with the cause in its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- if eq $step "empty" }}
  # A refusal fails the upgrade before any pod is removed.
  backoffLimit: 0
  {{- else }}
  backoffLimit: 3
  # It must not wait for a pod that a later upgrade has brought back.
  activeDeadlineSeconds: {{ add $.Values.waitForSyncSeconds $.Values.shutdownSeconds 300 }}
  {{- end }}
  template:
    metadata:
      # The name differs from that of the brokers, so that the Services and the disruption budget do not select this pod.
      labels:
        app.kubernetes.io/name: gregor-scale-down
        app.kubernetes.io/instance: {{ quote $.Release.Name }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      {{- range $key, $value := pick $.Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $key }}: {{- toYaml $value | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: decommission
          image: {{ include "gregor.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - gregor
            - decommission
            - --bootstrap-server={{ join "," $servers }}
            {{- range $leaving }}
            - --id={{ . }}
            {{- end }}
            - --if-present
            - --execute
            {{- if eq $step "unregister" }}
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
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
      {{- with $.Values.secretName }}
          volumeMounts:
            - {name: secrets, mountPath: /etc/kafka/secrets, readOnly: true}
      volumes:
        - name: secrets
          secret:
            secretName: {{ quote . }}
      {{- end }}
{{- end }}
{{- end }}
