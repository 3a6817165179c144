{{- with .Values.httpRoute }}
{{- if .enabled }}
{{- if not .parentRefs }}
{{- fail "httpRoute: parentRefs is empty; name your Gateway, as in parentRefs: [{name: public, namespace: gateways}]" }}
{{- end }}
{{- if not $.Values.hosts }}
{{- fail "httpRoute: hosts is empty, and the route would take the requests for every name; list your public names in hosts" }}
{{- end }}
{{- if $.Values.tls.secretName }}
{{- fail "httpRoute: the Gateway sends plain HTTP, which tls.secretName turns off; give the certificate to the Gateway, and set tls.terminated instead" }}
{{- end }}
{{- $hostnames := list }}
{{- $hosts := $.Values.hosts }}
{{- range $.Values.services }}
{{- $hosts = concat $hosts (.hosts | default list) }}
{{- end }}
{{- range $hosts }}
{{- $hostnames = append $hostnames (splitList ":" . | first | lower) }}
{{- end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ include "kzfast.name" $ }}
  labels: {{- include "kzfast.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs: {{- toYaml .parentRefs | nindent 4 }}
  hostnames: {{- uniq $hostnames | toYaml | nindent 4 }}
  rules:
    - matches:
        {{- range .paths }}
        - path: {type: PathPrefix, value: {{ quote . }}}
        {{- end }}
      backendRefs:
        - {name: {{ include "kzfast.name" $ }}, port: {{ include "kzfast.port" $ }}}
      {{- with .timeouts }}
      timeouts: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
