apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gregor.name" . }}
  labels: {{- include "gregor.labels" . | nindent 4 }}
data:
  server.properties: |
    {{- include "gregor.properties" . | trim | nindent 4 }}
