{{- $name := include "gregor.name" . }}
{{- $service := .Values.service | default dict -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "gregor.metadata" (dict "root" . "labels" $service.labels "annotations" $service.annotations) | nindent 2 }}
spec:
  selector: {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    {{- if include "gregor.registryScheme" . }}
    - {name: registry, port: 8081}
    {{- end }}
    {{- with $service.extraPorts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{- include "gregor.metadata" (dict "root" .) | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must reach each other to become ready, and while they wait to stop.
  publishNotReadyAddresses: true
  selector: {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: web, port: {{ (include "gregor.web" . | fromYaml).port }}, targetPort: web}
    {{- with $service.extraPorts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
# This name resolves while some pod is ready and not being deleted. A pod that waits to stop learns from it that all are going.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  {{- include "gregor.metadata" (dict "root" . "annotations" (include "gregor.keep" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
