{{- /*
The settings of this revision, and those of earlier ones.

Helm must keep settings that a pod uses, even in a rollback, which renders nothing and so cannot look at the pods. Therefore all
settings start with the policy "keep". An upgrade that finds them unused takes the policy away, and the next one leaves them out, so
that Helm deletes them. If one of these upgrades fails, the two steps are repeated.
*/}}
{{- $name := include "gregor.name" . }}
{{- $current := include "gregor.settingsName" . }}
{{- $keep := include "gregor.keep" . | fromYaml }}
{{- $text := print (include "gregor.properties" . | trim) "\n" }}
{{- $all := list (dict "kind" (include "gregor.settingsKind" .) "name" $current "text" $text "annotations" $keep) }}

{{- $volumes := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "template" "spec" "volumes" list }}
{{- range include "gregor.presentPods" . | fromYaml }}
{{- $volumes = concat $volumes .volumes }}
{{- end }}
{{- $used := list }}
{{- range $volumes }}
{{- $used = append $used ((.configMap).name | default (.secret).secretName) }}
{{- end }}

{{- range $kind := list "ConfigMap" "Secret" }}
{{- range (lookup "v1" $kind $.Release.Namespace "").items }}
{{- $old := .metadata.name }}
{{- $text := dig "data" "server.properties" "" . }}
{{- $isOurs := dig "metadata" "annotations" "meta.helm.sh/release-name" "" . | eq $.Release.Name }}
{{- /* A ConfigMap without a checksum in its name may be left from a chart before 0.4.0. */}}
{{- if and $text $isOurs (ne $old $current) (regexMatch (printf "^%s(-[0-9a-f]{10})?$" $name) $old) }}
{{- $settings := dict "kind" $kind "name" $old "text" (eq $kind "Secret" | ternary (b64dec $text) $text) }}
{{- if has $old $used }}
{{- $all = append $all (set $settings "annotations" $keep) }}
{{- else if ne (get .metadata.annotations "gregor/unused-in-revision") (sub $.Release.Revision 1 | toString) }}
{{- $all = append $all (set $settings "annotations" (dict "helm.sh/resource-policy" "delete" "gregor/unused-in-revision" $.Release.Revision)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $all }}
---
apiVersion: v1
kind: {{ .kind }}
metadata:
  name: {{ .name }}
  {{- include "gregor.metadata" (dict "root" $ "annotations" .annotations) | nindent 2 }}
{{ eq .kind "Secret" | ternary "stringData" "data" }}:
  server.properties: |
    {{- trim .text | nindent 4 }}
{{- end }}
