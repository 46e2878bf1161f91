apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}
  labels: {{- include "gregor.labels" . | nindent 4 }}
spec:
  selector: {{- include "gregor.labels" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    {{- if include "gregor.registryScheme" . }}
    - {name: registry, port: 8081}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}-nodes
  labels: {{- include "gregor.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must reach each other to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "gregor.labels" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: web, port: 8092}
