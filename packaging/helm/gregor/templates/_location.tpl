{{/* The label of a Node that becomes broker.rack. Empty if the brokers get no rack. */}}
{{- define "gregor.rackLabel" -}}
{{- $rack := .Values.rack | default dict }}
{{- if dig "enabled" $rack.topologyKey $rack }}{{ $rack.topologyKey | default "topology.kubernetes.io/zone" }}{{ end }}
{{- end }}

{{/* The values of externalAccess.service with their defaults, and each pod's address if the values tell it. Empty if that is off. */}}
{{- define "gregor.external" -}}
{{- if (.Values.externalAccess).enabled }}
{{- $s := merge dict (.Values.externalAccess.service | default dict) (dict "type" "LoadBalancer" "port" 9094) }}
{{- range $key, $list := pick $s "nodePorts" "loadBalancerIPs" "loadBalancerNames" "loadBalancerAnnotations" }}
{{- if and $list (lt (len $list) (int $.Values.replicas)) }}
{{- fail (printf "externalAccess.service.%s needs an entry for each of the %d pods" $key (int $.Values.replicas)) }}
{{- end }}
{{- end }}
{{- if and $s.loadBalancerSourceRanges (ne $s.type "LoadBalancer") }}
{{- fail "externalAccess.service.loadBalancerSourceRanges protects only the type LoadBalancer; remove it, or change the type" }}
{{- end }}
{{- if and $s.domain (ne $s.type "NodePort") }}
{{- fail "externalAccess.service.domain is for the type NodePort; give each pod a name in loadBalancerNames instead" }}
{{- end }}
{{- $addresses := list }}
{{- if ne $s.type "NodePort" }}
{{- range $s.loadBalancerNames | default $s.loadBalancerIPs }}
{{- $addresses = append $addresses (printf (contains ":" . | ternary "[%s]:%d" "%s:%d") . (int $s.port)) }}
{{- end }}
{{- else if $s.domain }}
{{- range $s.nodePorts }}
{{- $addresses = append $addresses (printf "%s:%d" $s.domain (int .)) }}
{{- end }}
{{- end }}
{{- if and (eq $s.type "ClusterIP") (not $addresses) }}
{{- fail "externalAccess.service.type ClusterIP needs the name of each pod at your proxy in loadBalancerNames" }}
{{- end }}
{{- /* The Service of pod 999 must still have a name of at most 63 characters. */}}
{{- merge $s (dict "addresses" $addresses "prefix" (include "gregor.name" . | trunc 50)) | toYaml }}
{{- end }}
{{- end }}

{{/* Which kinds of objects a pod must read before its node starts. */}}
{{- define "gregor.reads" -}}
{{- $external := include "gregor.external" . | fromYaml }}
{{- if and $external (not $external.addresses) }}
services: true
{{- end }}
{{- if or (include "gregor.rackLabel" .) (and $external (eq $external.type "NodePort") (not $external.domain)) }}
nodes: true
{{- end }}
{{- end }}

{{/* Without any value the pods keep the namespace's default account, which may have their pull secrets or their role in the cloud. */}}
{{- define "gregor.account" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- $isWanted := or $account.name $account.annotations (include "gregor.reads" .) }}
{{- $create := dig "create" (and $isWanted (ne (toString $account.name) "default")) $account | empty | not -}}
create: {{ $create }}
name: {{ $account.name | default ($create | ternary (include "gregor.name" .) "") | quote }}
{{- end }}

{{/* The container that asks Kubernetes for the rack and the outside address. Only this one gets a token. */}}
{{- define "gregor.locate" -}}
{{- $external := include "gregor.external" . | fromYaml -}}
- name: locate
  {{- include "gregor.container" . | nindent 2 }}
  command:
    - sh
    - -c
    - >-
      {{ include "gregor.refuseOldImageScript" . }};
      exec gregor pod locate --into /mnt/location --account /mnt/account --node "$NODE_NAME"
      {{- with include "gregor.rackLabel" . }}
      --rack-label {{ . }}
      {{- end }}
      {{- if (include "gregor.reads" . | fromYaml).services }}
      --namespace "$POD_NAMESPACE" --service "{{ $external.prefix }}-${POD_NAME##*-}-external"
      {{- with $external.domain }} --host {{ . }}{{ end }}
      {{- end }}
  env:
    {{- include "gregor.podNames" . | nindent 4 }}
    - name: NODE_NAME
      valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
  volumeMounts:
    - {name: location, mountPath: /mnt/location}
    - {name: account, mountPath: /mnt/account, readOnly: true}
{{- end }}
