{{/* Never just "kafka": a Service of that name gives the pods of its namespace variables that look like settings. */}}
{{- define "gregor.name" -}}
{{ ternary .Release.Name (print .Release.Name "-gregor") (contains "gregor" .Release.Name) | replace "." "-" | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "gregor.labels" -}}
app.kubernetes.io/name: gregor
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "gregor.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | replace "+" "_") | quote }}
{{- end }}

{{/* The voters are not in the ConfigMap: it would change even if Kubernetes refuses the change of the StatefulSet. */}}
{{- define "gregor.voters" -}}
{{- $name := include "gregor.name" . }}
{{- $voters := list }}
{{- range until (int .Values.controllers) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s-nodes:9093" . $name . $name) }}
{{- end }}
{{- join "," $voters }}
{{- end }}

{{/* Empty if the registry is off. An upgrade with --reuse-values from an older chart has no schemaRegistry. */}}
{{- define "gregor.registryScheme" -}}
{{ if (.Values.schemaRegistry).enabled }}http{{ if .Values.schemaRegistry.tls }}s{{ end }}{{ end }}
{{- end }}

{{- define "gregor.properties" -}}
{{- $copies := min 3 .Values.replicas }}
{{- $inSync := max 1 (sub $copies 1) }}
{{- $all := dict
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "BROKER"
  "listener.security.protocol.map" "BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT"
  "log.dirs" "/var/lib/kafka/data/log"
  "web.listener" "http://:8092"
  "deleted.topic.retention.ms" "86400000"
  "default.replication.factor" $copies
  "min.insync.replicas" $inSync
  "offsets.topic.replication.factor" $copies
  "transaction.state.log.replication.factor" $copies
  "transaction.state.log.min.isr" $inSync
  "share.coordinator.state.topic.replication.factor" $copies
  "share.coordinator.state.topic.min.isr" $inSync }}
{{- with include "gregor.registryScheme" . }}
{{- $_ := set $all "schema.registry.listener" (print . "://:8081") }}
{{- end }}
{{- if (.Values.console).insecure }}
{{- $_ := set $all "web.console" "insecure" }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- if has $key (list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners") }}
{{- fail (printf "config: %s differs from pod to pod; remove it. For other listeners set KAFKA_LISTENERS and KAFKA_ADVERTISED_LISTENERS in env" $key) }}
{{- end }}
{{- if eq $key "controller.quorum.voters" }}
{{- fail "config: the chart sets controller.quorum.voters; remove it, and set the value controllers" }}
{{- end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- /* toJson writes large numbers without an exponent. */}}
{{- range $key, $value := $all }}
{{ $key }}={{ if kindIs "string" $value }}{{ $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}
