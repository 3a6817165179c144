{{- if ne (include "kzfast.workload" .) "StatefulSet" }}
{{- $context := merge (dict "kind" "Deployment") (pick . "Values" "Release" "Chart") }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  {{- include "kzfast.refuseOutage" $context }}
  {{- with include "kzfast.replicas" $context }}
  replicas: {{ . }}
  {{- end }}
  # All new pods start at once, so that no client has to move to a pod that is replaced next.
  strategy:
    rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}
  # Time for the other members and the load balancer to notice a new pod.
  minReadySeconds: {{ max 3 (.Values.service.deregistrationSeconds | default 0) }}
  # That wait counts against the deadline, and Kubernetes rejects a deadline that is not longer. 600 is its default.
  progressDeadlineSeconds: {{ add 600 (.Values.service.deregistrationSeconds | default 0) }}
  selector:
    matchLabels: {{- include "kzfast.selector" . | nindent 6 }}
  template: {{- include "kzfast.pod" $context | nindent 4 }}
{{- end }}
