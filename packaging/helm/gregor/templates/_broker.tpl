{{/* The template of the brokers' pods. */}}
{{- define "gregor.brokerPod" -}}
{{- $web := include "gregor.web" . | fromYaml }}
{{- $extra := include "gregor.extraVolumes" . | fromYaml }}
{{- $locates := include "gregor.reads" . }}
{{- $annotations := include "gregor.strings" (list (include "gregor.podHints" . | fromYaml) .Values.commonAnnotations .Values.podAnnotations) -}}
metadata:
  {{- include "gregor.metadata" (dict "root" . "labels" .Values.podLabels "annotations" (fromYaml $annotations)) | nindent 2 }}
spec:
  {{- include "gregor.podSpec" . | nindent 2 }}
  {{- with (include "gregor.account" . | fromYaml).name }}
  serviceAccountName: {{ quote . }}
  # Kubernetes fills in this old field otherwise, and restores the name from it after a revision has removed the account.
  serviceAccount: {{ quote . }}
  {{- end }}
  terminationGracePeriodSeconds: {{ add .Values.waitForSyncSeconds .Values.shutdownSeconds }}
  {{- include "gregor.placement" . | nindent 2 }}
  {{- if $locates }}
  initContainers: {{- include "gregor.locate" . | nindent 4 }}
  {{- end }}
  containers:
    - name: gregor
      {{- include "gregor.container" . | nindent 6 }}
      command:
        - sh
        - -c
        - |
          {{- include "gregor.startScript" . | nindent 10 }}
      {{- include "gregor.variables" . | nindent 6 }}
        {{- if (.Values.sasl).existingSecret }}
        {{- include "gregor.logins" .Values.sasl | nindent 8 }}
        {{- end }}
      ports:
        - {name: kafka, containerPort: 9092}
        - {name: controller, containerPort: 9093}
        - {name: web, containerPort: {{ $web.port }}}
        {{- if include "gregor.registryScheme" . }}
        - {name: registry, containerPort: 8081}
        {{- end }}
        {{- if (.Values.externalAccess).enabled }}
        - {name: external, containerPort: 9094}
        {{- end }}
      # This also answers during a long recovery, so there is no startup probe.
      livenessProbe:
        httpGet: {path: /health, port: {{ $web.port }}, scheme: {{ upper $web.scheme }}}
        timeoutSeconds: 5
        failureThreshold: 6
        # A node that hangs does not get the pod's long grace period. Its preStop hook gives up after a minute.
        terminationGracePeriodSeconds: {{ add 90 .Values.shutdownSeconds }}
      # A pod is ready when its replicas have caught up. Updates and evictions wait for that.
      readinessProbe:
        httpGet: {path: /ready, port: {{ $web.port }}, scheme: {{ upper $web.scheme }}}
        periodSeconds: 5
        timeoutSeconds: 5
      # A deleted pod goes on serving while its stop would cost the quorum or acks=all.
      lifecycle:
        preStop:
          exec:
            command:
              - sh
              - -c
              - |
                {{- include "gregor.stopScript" . | nindent 16 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/kafka/data}
        - {name: config, mountPath: /mnt/shared/config, readOnly: true}
        {{- if $locates }}
        - {name: location, mountPath: /mnt/location, readOnly: true}
        {{- end }}
        {{- with $extra.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: config
      {{- if eq (include "gregor.settingsKind" .) "Secret" }}
      secret:
        secretName: {{ include "gregor.settingsName" . }}
      {{- else }}
      configMap:
        name: {{ include "gregor.settingsName" . }}
      {{- end }}
    {{- if $locates }}
    # This is on disk, so that it outlasts a reboot.
    - name: location
      emptyDir: {sizeLimit: 1Mi}
    - name: account
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
    {{- end }}
    {{- with $extra.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* Annotations for programs that the cluster may have. Those of the values win. */}}
{{- define "gregor.podHints" -}}
{{- /* An ordinary sidecar ends when the pod is deleted, and so cuts off a node that waits to stop. A native one ends last. */}}
{{- if semverCompare ">=1.29-0" .Capabilities.KubeVersion.Version }}
sidecar.istio.io/nativeSidecar: "true"
config.alpha.linkerd.io/proxy-enable-native-sidecar: "true"
{{- end }}
{{- if include "gregor.reads" . }}
cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: location
{{- end }}
{{- end }}

{{- define "gregor.placement" -}}
{{- $brokers := dict "matchLabels" (include "gregor.selector" . | fromYaml) }}
{{- $rack := include "gregor.rackLabel" . -}}
affinity:
  {{- with .Values.affinity }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {{- toYaml $brokers | nindent 12 }}
  {{- with $rack }}
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions: [{key: {{ quote . }}, operator: Exists}]
  {{- end }}
  {{- end }}
{{- with .Values.topologySpreadConstraints | default (and $rack (list (dict "topologyKey" $rack))) }}
topologySpreadConstraints:
  {{- /* The default is no hard rule, because existing volumes may tie two pods to one zone. */}}
  {{- range . }}
  {{- $defaults := dict "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "labelSelector" (.labelSelector | default $brokers) }}
  {{- merge dict . $defaults | list | toYaml | nindent 2 }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The image turns these variables into the login modules of the listeners. */}}
{{- define "gregor.logins" -}}
- {name: KAFKA_INTER_BROKER_USER, value: {{ (.interbroker).user | default "inter_broker_user" | quote }}}
- name: KAFKA_INTER_BROKER_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: inter-broker-password, optional: true}}
- {name: KAFKA_CONTROLLER_USER, value: {{ (.controller).user | default "controller_user" | quote }}}
- name: KAFKA_CONTROLLER_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: controller-password, optional: true}}
- {name: KAFKA_CLIENT_USERS, value: {{ (.client).users | default (list "user1") | join "," | quote }}}
- name: KAFKA_CLIENT_PASSWORDS
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: client-passwords}}
{{- end }}

{{- define "gregor.startScript" -}}
{{- $name := include "gregor.name" . }}
{{- $voters := list }}
{{- range until (int .Values.controllers) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s-nodes:9093" . $name . $name) }}
{{- end -}}
export KAFKA_NODE_ID=${POD_NAME##*-} KAFKA_PROCESS_ROLES=broker
export KAFKA_CONTROLLER_QUORUM_VOTERS={{ join "," $voters }}
export KAFKA_LISTENERS=${KAFKA_LISTENERS:-BROKER://:9092}
export KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS:-BROKER://$POD_HOST:9092}
{{- if include "gregor.rackLabel" . }}
read -r KAFKA_BROKER_RACK </mnt/location/rack || exit
export KAFKA_BROKER_RACK
{{- end }}
{{- with include "gregor.external" . | fromYaml }}
{{- if $.Values.extraEnvVarsSecret }}
{{ include "gregor.refuseOpenExternalScript" $ }}
{{- end }}
{{- if .addresses }}
set --{{ range .addresses }} '{{ . }}'{{ end }}
shift "$KAFKA_NODE_ID" || exit
address=${1:?externalAccess.service has no address for this pod}
{{- else }}
read -r address </mnt/location/address || exit
{{- end }}
KAFKA_LISTENERS=$KAFKA_LISTENERS,EXTERNAL://:9094
KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$address
{{- end }}
if [ "$KAFKA_NODE_ID" -lt {{ .Values.controllers }} ]; then
  KAFKA_PROCESS_ROLES=broker,controller
  KAFKA_LISTENERS=$KAFKA_LISTENERS,CONTROLLER://:9093
  KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$POD_HOST:9093
fi
export CLUSTER_ID=${CLUSTER_ID:-auto}
{{ include "gregor.refuseOldImageScript" . }}
# Kubernetes would give a hung shutdown the rest of the long grace period. timeout passes SIGTERM on, and later kills the node.
exec timeout --foreground --preserve-status --kill-after {{ .Values.shutdownSeconds }} 0 gregor container
{{- end }}

{{- define "gregor.refuseOldImageScript" -}}
gregor pod --help >/dev/null 2>&1 || { echo "This chart needs an image of 0.4.0 or later; change image.tag." >&2; exit 1; }
{{- end }}

{{- define "gregor.stopScript" -}}
{{- $web := include "gregor.web" . | fromYaml -}}
exec gregor pod await-stop --url {{ $web.scheme }}://localhost:{{ $web.port }} --timeout-seconds {{ int .Values.waitForSyncSeconds }} \
  --staying "{{ include "gregor.name" . }}-ready.$POD_NAMESPACE.svc.{{ trimSuffix "." .Values.clusterDomain }}."
{{- end }}
