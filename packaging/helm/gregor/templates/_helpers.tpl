{{- /*
helm upgrade --reuse-values takes the defaults of the installed chart, and not those of values.yaml. So a template must give the
same result whether a value that the chart of 0.4.0 lacked is missing or has its default.
*/}}

{{/* Never just "kafka": a Service of that name gives the pods of its namespace variables that look like settings. */}}
{{- define "gregor.name" -}}
{{ ternary .Release.Name (print .Release.Name "-gregor") (contains "gregor" .Release.Name) | replace "." "-" | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "gregor.selector" -}}
app.kubernetes.io/name: gregor
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* Merges a list of maps into one whose values are strings. Later maps win. */}}
{{- define "gregor.strings" -}}
{{- $all := dict }}
{{- range . }}
{{- range $key, $value := . }}
{{- $_ := set $all $key (kindIs "string" $value | ternary $value (toJson $value)) }}
{{- end }}
{{- end }}
{{- if $all }}{{ toYaml $all }}{{ end }}
{{- end }}

{{/* The labels and annotations of an object. The argument has the keys root, and optionally labels and annotations. */}}
{{- define "gregor.metadata" -}}
{{- $selector := include "gregor.selector" .root | fromYaml -}}
labels: {{- include "gregor.strings" (list .root.Values.commonLabels .labels $selector) | nindent 2 }}
{{- with include "gregor.strings" (list .root.Values.commonAnnotations .annotations) }}
annotations: {{- nindent 2 . }}
{{- end }}
{{- end }}

{{/* The entries of a map that are not empty, each after a line break. The arguments are the indentation and the map. */}}
{{- define "gregor.fields" -}}
{{- range $key, $value := last . }}
{{- if $value }}
{{- dict $key $value | toYaml | nindent (first $) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The annotations of an object that pods of an earlier revision may need. A rollback and Argo CD cannot look at those pods. */}}
{{- define "gregor.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false
argocd.argoproj.io/compare-options: IgnoreExtraneous
{{- end }}

{{/* Empty if the registry is off. */}}
{{- define "gregor.registryScheme" -}}
{{ if (.Values.schemaRegistry).enabled }}http{{ if .Values.schemaRegistry.tls }}s{{ end }}{{ end }}
{{- end }}

{{/* The brokers' pods that exist, by number. Empty if the chart is rendered without a cluster. */}}
{{- define "gregor.presentPods" -}}
{{- $name := include "gregor.name" . }}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if regexMatch (printf "^%s-[0-9]+$" $name) .metadata.name | and (eq (.spec.subdomain | default "") (print $name "-nodes")) }}
{{- $ready := false }}
{{- range .status.conditions }}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{ .metadata.name | trimPrefix (print $name "-") | quote }}:
  ready: {{ and $ready (not .metadata.deletionTimestamp) }}
  user: {{ dig "securityContext" "runAsUser" 0 .spec | int }}
  volumes: {{ toJson .spec.volumes }}
{{- end }}
{{- end }}
{{- end }}
