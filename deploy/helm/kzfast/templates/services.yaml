# Where members find one another.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kzfast.name" . }}-members
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kzfast.selector" . | nindent 4 }}
  ports:
    - {name: cluster, port: 5942}
    - {name: cluster-udp, port: 5942, protocol: UDP}
    - {name: inside, port: 8080}
    - {name: metrics, port: 9001}
---
# Where clients come.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kzfast.name" . }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  ipFamilyPolicy: PreferDualStack
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  selector: {{- include "kzfast.selector" . | nindent 4 }}
  ports:
    - name: clients
      port: {{ include "kzfast.port" . }}
      targetPort: clients
      {{- if (.Values.httpRoute).enabled }}
      appProtocol: kubernetes.io/ws # some Gateways pass upgrades on only with this
      {{- end }}
