apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
data: {{- include "kzfast.files" . | nindent 2 }}
