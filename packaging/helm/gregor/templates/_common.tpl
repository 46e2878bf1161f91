{{- /* What the pods of the brokers and of the Jobs have in common. */}}

{{- define "gregor.podSpec" -}}
automountServiceAccountToken: {{ (.Values.serviceAccount).automountServiceAccountToken | default false }}
enableServiceLinks: false
{{- $context := .Values.podSecurityContext | default dict }}
{{- if include "gregor.assignsIDs" . }}
{{- range $key, $id := pick $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- if eq (int $id) 1000 }}
{{- $context = omit $context $key }}
{{- end }}
{{- end }}
{{- end }}
{{- $base := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- include "gregor.securityContext" (list $base $context) }}
{{- include "gregor.fields" (list 0 (pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName")) }}
{{- end }}

{{/* Not empty if OpenShift chooses the user. Pods that it already admits with a fixed user keep that user, who owns their files. */}}
{{- define "gregor.assignsIDs" -}}
{{- $mode := (((.Values.global).compatibility).openshift).adaptSecurityContext | default "auto" }}
{{- if eq $mode "force" }}yes
{{- else if and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "gregor.name" .) }}
{{- $isFixed := and (dig "status" "replicas" 0 $set) (dig "spec" "template" "spec" "securityContext" "runAsUser" 0 $set) }}
{{- if not $set }}
{{- /* While volumes grow, only the pods tell. OpenShift never assigns the user 1000. */}}
{{- range include "gregor.presentPods" . | fromYaml }}
{{- $isFixed = or $isFixed (eq (int .user) 1000) }}
{{- end }}
{{- end }}
{{- if not $isFixed }}yes{{ end }}
{{- end }}
{{- end }}

{{/* The arguments are the chart's fields and those of the values, which win. */}}
{{- define "gregor.securityContext" -}}
{{- $context := mergeOverwrite (first .) (last . | default dict) }}
{{- if dig "enabled" true $context }}
securityContext: {{- omit $context "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{- define "gregor.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | replace "+" "_") | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
{{- $base := dict "readOnlyRootFilesystem" true "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) }}
{{- include "gregor.securityContext" (list $base .Values.containerSecurityContext) }}
resources: {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{- define "gregor.podNames" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
{{- end }}

{{/* The caller may append entries to env. */}}
{{- define "gregor.variables" -}}
{{- with .Values.extraEnvVarsSecret -}}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{ end -}}
env:
  {{- include "gregor.podNames" . | nindent 2 }}
  - name: POD_HOST
    value: $(POD_NAME).{{ include "gregor.name" . }}-nodes.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
  {{- with .Values.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The lists volumes and volumeMounts with what the values add. */}}
{{- define "gregor.extraVolumes" -}}
{{- $volumes := .Values.extraVolumes | default list }}
{{- $mounts := .Values.extraVolumeMounts | default list }}
{{- with .Values.secretName }}
{{- $volumes = prepend $volumes (dict "name" "secrets" "secret" (dict "secretName" .)) }}
{{- $mounts = prepend $mounts (dict "name" "secrets" "mountPath" "/etc/kafka/secrets" "readOnly" true) }}
{{- end }}
{{- dict "volumes" $volumes "volumeMounts" $mounts | toYaml }}
{{- end }}
