{{/* The file server.properties, which is the same for all pods. */}}
{{- define "gregor.properties" -}}
{{- $copies := min 3 .Values.replicas }}
{{- $inSync := max 1 (sub $copies 1) }}
{{- $all := dict
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "BROKER"
  "listener.security.protocol.map" (include "gregor.protocols" .)
  "log.dirs" "/var/lib/kafka/data/log"
  "web.listener" "http://:8092"
  "deleted.topic.retention.ms" "86400000"
  "default.replication.factor" $copies
  "min.insync.replicas" $inSync
  "min.insync.replicas.follow.file" true
  "offsets.topic.replication.factor" $copies
  "transaction.state.log.replication.factor" $copies
  "transaction.state.log.min.isr" $inSync
  "share.coordinator.state.topic.replication.factor" $copies
  "share.coordinator.state.topic.min.isr" $inSync }}
{{- with include "gregor.registryScheme" . }}
{{- $_ := set $all "schema.registry.listener" (print . "://:8081") }}
{{- end }}
{{- if (.Values.externalAccess).enabled }}
{{- $_ := set $all "listener.protection.map" "EXTERNAL:BROKER" }}
{{- end }}
{{- if (.Values.console).insecure }}
{{- $_ := set $all "web.console" "insecure" }}
{{- end }}
{{- if (.Values.sasl).existingSecret }}
{{- if not (regexReplaceAll "CONTROLLER:[^,]*" (include "gregor.protocols" . | upper) "" | contains "SASL") }}
{{- fail "sasl.existingSecret has passwords, but no listener asks clients for one; set listeners.client.protocol to SASL_SSL or SASL_PLAINTEXT" }}
{{- end }}
{{- range list "sasl.enabled.mechanisms" "sasl.mechanism.inter.broker.protocol" "sasl.mechanism.controller.protocol" }}
{{- $_ := set $all . "PLAIN" }}
{{- end }}
{{- else if ((.Values.sasl).client).users }}
{{- fail "sasl.client.users have no passwords; set sasl.existingSecret" }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- if has $key (list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners") }}
{{- fail (printf "config: %s differs from pod to pod; remove it. For other listeners set KAFKA_LISTENERS and KAFKA_ADVERTISED_LISTENERS in env" $key) }}
{{- end }}
{{- if eq $key "controller.quorum.voters" }}
{{- fail "config: the chart sets controller.quorum.voters; remove it, and set the value controllers" }}
{{- end }}
{{- if and (eq $key "broker.rack") (include "gregor.rackLabel" $) }}
{{- fail "config: broker.rack comes from the label of the Node; remove it, or remove the value rack" }}
{{- end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- /* toJson writes large numbers without an exponent. */}}
{{- range $key, $value := $all }}
{{ $key }}={{ if kindIs "string" $value }}{{ $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}

{{/* Other settings get another name, so that a pod reads the same ones as long as it exists. */}}
{{- define "gregor.settingsName" -}}
{{ include "gregor.name" . }}-{{ include "gregor.properties" . | sha256sum | trunc 10 }}
{{- end }}

{{/* Secret if anything in the settings looks like a password, a key, or a URL with a login. A false alarm costs nothing. */}}
{{- define "gregor.settingsKind" -}}
{{- $secret := `(?i)pass|pwd|secret|token|jaas|credential|certificate|user\.info|key(\.id)?=|://\S*@` }}
{{- include "gregor.properties" . | regexMatch $secret | ternary "Secret" "ConfigMap" }}
{{- end }}

{{/* What config and env set, by the names of the variables without KAFKA_. A value that the chart cannot see is "?". */}}
{{- define "gregor.givenAll" -}}
{{- $all := dict }}
{{- range $key, $value := .Values.config }}
{{- $_ := set $all (upper $key | replace "." "_") (toString $value | trim) }}
{{- end }}
{{- range .Values.env }}
{{- if and (hasPrefix "KAFKA_" .name) (or .value .valueFrom) }}
{{- $_ := set $all (trimPrefix "KAFKA_" .name | trimPrefix "CFG_") (.value | default "?" | toString | trim) }}
{{- end }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* What env or config visibly gives a property. The arguments are the root and the property's name. */}}
{{- define "gregor.given" -}}
{{- get (include "gregor.givenAll" (first .) | fromYaml) (last . | upper | replace "." "_") | trimPrefix "?" }}
{{- end }}

{{/* The value of listener.security.protocol.map. By default all listeners have the protocol of the clients. */}}
{{- define "gregor.protocols" -}}
{{- $l := .Values.listeners }}
{{- $external := (.Values.externalAccess).enabled }}
{{- with include "gregor.given" (list . "listener.security.protocol.map") }}
{{- if or (($l).client).protocol (($l).controller).protocol (($l).external).protocol }}
{{- fail "listener.security.protocol.map in config or env would hide the protocols in the value listeners; remove one of them" }}
{{- end }}
{{- if and $external (not (contains "EXTERNAL:" (upper .))) }}
{{- fail "externalAccess adds the listener EXTERNAL; give it a protocol in your listener.security.protocol.map" }}
{{- end }}
{{- . }}
{{- else }}
{{- $client := (($l).client).protocol | default (empty (.Values.sasl).existingSecret | ternary "PLAINTEXT" "SASL_PLAINTEXT") -}}
BROKER:{{ $client }},CONTROLLER:{{ (($l).controller).protocol | default $client }}
{{- if $external }},EXTERNAL:{{ (($l).external).protocol | default $client }}{{ end }}
{{- end }}
{{- end }}

{{/* The scheme and the port of web.listener, which the probes and the wait before a stop need. */}}
{{- define "gregor.web" -}}
{{- $url := include "gregor.given" (list . "web.listener") }}
{{- if not (hasKey (.Values.config | default dict) "web.listener") }}
{{- $url = $url | default "http://:8092" }}
{{- end }}
{{- if not (regexMatch `^https?://(0\.0\.0\.0|\[::\])?:[1-9][0-9]*/?$` $url) }}
{{- fail (printf "web.listener is %q, but Kubernetes and the pod itself must reach it; write http://:PORT or https://:PORT" $url) }}
{{- end }}
{{- if and (hasPrefix "https" $url) (include "gregor.given" (list . "listener.name.web.ssl.client.auth") | lower | eq "required") }}
{{- fail "listener.name.web.ssl.client.auth=required shuts out the probes of Kubernetes; write requested instead" }}
{{- end -}}
scheme: {{ splitList ":" $url | first }}
port: {{ splitList ":" $url | last | trimSuffix "/" }}
{{- end }}
