{{- /* The files in /etc/kzfast. */ -}}
{{- define "kzfast.files" -}}
member.xml: |2
  {{- if .Values.config }}
  {{- if not (contains "probe.listen" .Values.config) }}
  {{- fail "config: the pods are asked at port 9001 whether they are ready; add <kz:probe.listen>9001</kz:probe.listen> to its <kz:gateway>" }}
  {{- end }}
  {{- .Values.config | nindent 2 }}
  {{- else }}
  {{- include "kzfast.config" . | nindent 2 }}
  {{- end }}
{{- with .Values.xml }}
more.xml: |
  <gateway-config xmlns:kz="urn:kzfast:config:1">
    {{- . | trim | nindent 4 }}
  </gateway-config>
{{- end }}
{{- range $name, $text := .Values.files }}
{{ $name }}: |2
  {{- $text | nindent 2 }}
{{- end }}
{{- end }}

{{- define "kzfast.config" -}}
<gateway-config xmlns:kz="urn:kzfast:config:1" xmlns:xi="http://www.w3.org/2001/XInclude">
  <cluster>
    <name>{{ .Release.Namespace }}/{{ .Release.Name }}</name>
    <accept>tcp://${POD_IP}:5942</accept>
    <connect>tcp://{{ include "kzfast.name" . }}-members:5942</connect>
    <kz:name>${hostname}</kz:name>
    <kz:key-file>/etc/kzfast-key/cluster.key</kz:key-file>
    {{- with .Values.cluster }}
    {{- include "kzfast.elements" . | trim | nindent 4 }}
    {{- end }}
  </cluster>
  <service-defaults>
    <accept-options>
      <!-- the ports of the pod, whatever the public ones are -->
      <http.bind>8080</http.bind>
      <https.bind>8443</https.bind>
      {{- if .Values.tls.terminated }}
      <ssl.encryption>disabled</ssl.encryption>
      {{- end }}
      {{- with .Values.acceptOptions }}
      {{- include "kzfast.elements" . | trim | nindent 6 }}
      {{- end }}
    </accept-options>
    {{- with .Values.serviceDefaults }}
    {{- include "kzfast.elements" . | trim | nindent 4 }}
    {{- end }}
  </service-defaults>
  {{- include "kzfast.services" . | trim | nindent 2 }}
  {{- if .Values.xml }}
  <xi:include href="more.xml"/>
  {{- end }}
  {{- if .Values.tls.secretName }}
  <security>
    <kz:certificate>
      <kz:file>/etc/kzfast-tls/tls.crt</kz:file>
      <kz:key-file>/etc/kzfast-tls/tls.key</kz:key-file>
    </kz:certificate>
  </security>
  {{- end }}
  {{- $gateway := .Values.gateway | default dict }}
  {{- if hasKey $gateway "probe.listen" }}
  {{- fail "gateway: leave probe.listen out: the pods are asked at port 9001 whether they are ready" }}
  {{- end }}
  <kz:gateway>
    <kz:probe.listen>9001</kz:probe.listen>
    {{- range $name, $value := dict "reload.on-change" "enabled" "probe.metrics" "enabled" "balance.port-mapping" "allowed" }}
    {{- if not (hasKey $gateway $name) }}
    <kz:{{ $name }}>{{ $value }}</kz:{{ $name }}>
    {{- end }}
    {{- end }}
    {{- with .Values.service.deregistrationSeconds }}
    {{- $gateway = merge (dict "drain.linger" (printf "%ds" (int .))) $gateway }}
    {{- end }}
    {{- range $name, $value := omit $gateway "drain.mode" }}
    {{- include "kzfast.elements" (dict (print "kz:" $name) $value) | trim | nindent 4 }}
    {{- end }}
  </kz:gateway>
</gateway-config>
{{- end }}
