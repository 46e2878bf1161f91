{{- with $s := include "gregor.external" . | fromYaml }}
{{- include "gregor.refuseOpenExternal" $ }}
{{- range $n := until (int $.Values.replicas) }}
{{- $own := and $s.loadBalancerAnnotations (index $s.loadBalancerAnnotations $n) | default dict }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $s.prefix }}-{{ $n }}-external
  {{- $annotations := include "gregor.strings" (list $s.annotations $own) | fromYaml }}
  {{- include "gregor.metadata" (dict "root" $ "labels" $s.labels "annotations" $annotations) | nindent 2 }}
spec:
  type: {{ $s.type }}
  # A broker leads partitions before it is ready, and while it waits to stop.
  publishNotReadyAddresses: true
  {{- include "gregor.fields" (list 2 (pick $s "externalTrafficPolicy" "loadBalancerClass" "loadBalancerSourceRanges")) }}
  {{- with $s.loadBalancerIPs }}
  loadBalancerIP: {{ index . $n | quote }}
  {{- end }}
  selector:
    {{- include "gregor.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "gregor.name" $ }}-{{ $n }}
  ports:
    - name: external
      port: {{ $s.port }}
      targetPort: external
      {{- with $s.nodePorts }}
      nodePort: {{ index . $n }}
      {{- end }}
{{- end }}
{{- end }}
