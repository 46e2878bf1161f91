{{- $account := include "gregor.account" . | fromYaml }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $account.name }}
  {{- /* A pod cannot restart without its account. It can without the roles below, because it remembers what it has read. */}}
  {{- $annotations := include "gregor.strings" (list (include "gregor.keep" . | fromYaml) (.Values.serviceAccount).annotations) | fromYaml }}
  {{- include "gregor.metadata" (dict "root" . "annotations" $annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if dig "create" true (.Values.rbac | default dict) }}
{{- range $resource, $_ := include "gregor.reads" . | fromYaml }}
{{- $kind := eq $resource "nodes" | ternary "ClusterRole" "Role" }}
{{- $name := printf "%s.%s" (include "gregor.name" $) $.Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- include "gregor.metadata" (dict "root" $) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [{{ $resource }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}
  {{- include "gregor.metadata" (dict "root" $) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account.name | default "default" | quote }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
