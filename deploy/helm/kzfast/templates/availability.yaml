apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  {{- toYaml .Values.podDisruptionBudget | nindent 2 }}
  selector:
    matchLabels: {{- include "kzfast.selector" . | nindent 6 }}
{{- with .Values.autoscaling }}
{{- if .enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "kzfast.name" $ }}
  labels: {{- include "kzfast.labels" $ | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: {{ include "kzfast.workload" $ | replace "Both" "StatefulSet" }}, name: {{ include "kzfast.name" $ }}}
  minReplicas: {{ .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  {{- if not (or .targetCPUUtilizationPercentage .targetSessions) }}
  {{- fail "autoscaling: there is no target; set targetSessions or targetCPUUtilizationPercentage" }}
  {{- end }}
  metrics:
    {{- with .targetCPUUtilizationPercentage }}
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ . }}}
    {{- end }}
    {{- with .targetSessions }}
    - type: Pods
      pods:
        metric: {name: gateway_client_sessions}
        target: {type: AverageValue, averageValue: {{ int64 . | quote }}}
    {{- end }}
  behavior:
    scaleDown: # a pod that goes moves its clients
      policies: [{type: Pods, value: 1, periodSeconds: {{ min 1800 (max 60 $.Values.drainSeconds) }}}]
{{- end }}
{{- end }}
