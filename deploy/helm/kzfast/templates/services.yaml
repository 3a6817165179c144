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
    {{- $workload := include "kzfast.workload" . }}
    {{- $port := include "kzfast.port" . | int }}
    {{- $name := "clients" }}
    {{- $target := "clients" }}
    {{- if and .Values.tls.secretName (eq $workload "Both") }}
    {{- $target = 8443 }}{{/* which the two workloads name differently */}}
    {{- else if and .Values.tls.secretName (eq $workload "Deployment") }}
    {{- $name = "clients-tls" }}
    {{- $target = "clients-tls" }}
    {{- end }}
    {{- if ne $workload "StatefulSet" }}
    {{- /* kube-proxy finds endpoints by the port's name, so a renamed port would have none for a moment. */}}
    {{- range lookup "v1" "Service" .Release.Namespace (include "kzfast.name" .) | dig "spec" "ports" list }}
    {{- if and (eq (int .port) $port) (hasPrefix "clients" .name) }}
    {{- $name = .name }}
    {{- end }}
    {{- end }}
    {{- end }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $target }}
      {{- if (.Values.httpRoute).enabled }}
      appProtocol: kubernetes.io/ws # some Gateways pass upgrades on only with this
      {{- end }}
    {{- if and .Values.tls.secretName .Values.tls.keepPlaintext }}
    {{- if ne $workload "Deployment" }}
    {{- fail "tls.keepPlaintext needs workload=Deployment; docs/kubernetes.md explains how to move a release there" }}
    {{- end }}
    {{- if or .Values.tls.terminated (ne $port 443) }}
    {{- fail "tls.keepPlaintext serves the ports 80 and 443; leave out service.port and tls.terminated" }}
    {{- end }}
    - name: {{ ternary "clients-plain" "clients" (eq $name "clients") }}
      port: 80
      targetPort: clients
    {{- end }}
    {{- with .Values.service.extraPorts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
