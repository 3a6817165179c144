{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "kzfast.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: clients
        {{- if ne (include "kzfast.workload" .) "StatefulSet" }}
        - port: clients-tls
        {{- end }}
        - port: metrics
        {{- range .Values.service.extraPorts }}
        - {port: {{ .targetPort | default .port }}, protocol: {{ .protocol | default "TCP" }}}
        {{- end }}
    - from:
        - podSelector:
            matchLabels: {{- include "kzfast.selector" . | nindent 14 }}
{{- end }}
