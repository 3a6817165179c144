{{- if ne (include "kzfast.workload" .) "Deployment" }}
{{- $context := merge (dict "kind" "StatefulSet") (pick . "Values" "Release" "Chart") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  {{- include "kzfast.refuseOutage" $context }}
  {{- with include "kzfast.replicas" $context }}
  replicas: {{ . }}
  {{- end }}
  serviceName: {{ include "kzfast.name" . }}-members
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kzfast.selector" . | nindent 6 }}
  template: {{- include "kzfast.pod" $context | nindent 4 }}
{{- end }}
