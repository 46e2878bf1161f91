{{- /* Changes that are refused before anything has changed. Without a cluster to look at, as in helm template, all pass. */}}

{{/*
Kubernetes replaces the pods from the highest number down, and waits only for those that it has replaced. So it would delete a ready
pod while one with a lower number is down. If only the highest pods are down, or all, the upgrade begins with them and may repair them.
*/}}
{{- define "gregor.refuseWhilePodIsDown" -}}
{{- $name := include "gregor.name" . }}
{{- $pods := include "gregor.presentPods" . | fromYaml }}
{{- $down := "" }}
{{- range until (int .Values.replicas) }}
{{- if not (dig (toString .) "ready" false $pods) }}
{{- $down = printf "%s-%d" $name . }}
{{- else if $down }}
{{- fail (print $down " is not ready, and this upgrade would also stop " $name "-" . ". Repeat it when all pods are ready. "
  "If the upgrade is the repair, add --set updateStrategy.type=OnDelete, delete the pods that are down, "
  "and then upgrade with --set updateStrategy.type=RollingUpdate") }}
{{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes refuses any change of volumeClaimTemplates, but does not say which value is the cause. */}}
{{- define "gregor.refuseOtherClaims" -}}
{{- $name := include "gregor.name" . }}
{{- $claim := dict }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $claim = first .spec.volumeClaimTemplates }}
{{- $size := $claim.spec.resources.requests.storage }}
{{- $old := include "gregor.bytes" $size | float64 }}
{{- $new := include "gregor.bytes" $.Values.storage.size | float64 }}
{{- $kubectl := print "kubectl -n " $.Release.Namespace }}
{{- if lt $new $old }}
{{- fail (print "storage.size is " $size ", and volumes cannot shrink; set it to " $size) }}
{{- else if gt $new $old }}
{{- $claims := list }}
{{- range until (int .spec.replicas | max 1 | int) }}
{{- $claims = append $claims (printf "data-%s-%d" $name .) }}
{{- end }}
{{- fail (print "storage.size is " $size ", and a StatefulSet cannot grow its volumes. Run these commands, which stop no pod, "
  "and repeat the upgrade: " $kubectl " patch pvc " (join " " $claims)
  ` -p '{"spec":{"resources":{"requests":{"storage":"` $.Values.storage.size `"}}}}' && `
  $kubectl " delete statefulset " $name " --cascade=orphan") }}
{{- end }}
{{- if ne ($claim.spec.storageClassName | default "") ($.Values.storage.className | default "") }}
{{- fail (printf "storage.className cannot be changed; set it to %q" ($claim.spec.storageClassName | default "")) }}
{{- end }}
{{- else }}
{{- /* While volumes grow and after an uninstall there is no StatefulSet, so nothing else would refuse other voters. */}}
{{- $claim = lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- end }}
{{- $controllers := dig "metadata" "annotations" "gregor/controllers" .Values.controllers $claim | int }}
{{- if ne $controllers (int .Values.controllers) }}
{{- fail (printf "controllers cannot be changed, because other voters could lose metadata; set it to %d, as on the volumes" $controllers) }}
{{- end }}
{{- end }}

{{/* Kubernetes rewrites sizes, such as 1.5Gi to 1536Mi. */}}
{{- define "gregor.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- if not (hasKey $factors $unit) }}
{{- fail (printf "storage.size is %q; write it like 20Gi" .) }}
{{- end }}
{{- mulf (trimSuffix $unit .) (get $factors $unit) | ceil }}
{{- end }}
