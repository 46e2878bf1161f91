apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "gregor.name" . }}
  labels: {{- include "gregor.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "gregor.labels" . | nindent 6 }}
