{{- define "kzfast.config" -}}
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1" xmlns:xi="http://www.w3.org/2001/XInclude">
  <cluster>
    <name>{{ .Release.Namespace }}/{{ .Release.Name }}</name>
    <accept>tcp://${POD_IP}:5942</accept>
    <connect>tcp://{{ include "kzfast.name" . }}-members:5942</connect>
    <kz:name>${hostname}</kz:name>
    <kz:key-file>/etc/kzfast-key/cluster.key</kz:key-file>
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
    <kz:{{ $name }}>{{ include "kzfast.text" $value }}</kz:{{ $name }}>
    {{- end }}
  </kz:gateway>
</gateway-config>
{{- end }}

{{- /* The services of the values, with a balancer in front of each that speaks WebSocket. */ -}}
{{- define "kzfast.services" -}}
{{- $secure := or .Values.tls.secretName .Values.tls.terminated }}
{{- $hosts := .Values.hosts | default (list "localhost:8080") }}
{{- $inside := include "kzfast.inside" . }}
{{- range .Values.services }}
{{- $path := .path | default (printf "/%s" .name) }}
{{- $type := .type | default "proxy" }}
{{- $http := has $type (list "http.proxy" "http.redirect" "directory") }}
{{- $public := list }}
{{- range $hosts }}
{{- $public = append $public (printf "%s%s://%s%s" (ternary "http" "ws" $http) (ternary "s" "" (not (not $secure))) . $path) }}
{{- end }}
{{- if not $http }}
{{- $public = append $public (printf "ws://%s%s" $inside $path) }}
<service>
  <name>{{ include "kzfast.text" .name }} for everybody</name>
  {{- range $public }}
  <accept>{{ include "kzfast.text" . }}</accept>
  {{- end }}
  <type>balancer</type>
  <properties>
    <!-- clients cannot reach a pod's own address -->
    <kz:balancer.mode>relay</kz:balancer.mode>
    <!-- and pods reach one another in plain text -->
    <kz:balancer.secure>false</kz:balancer.secure>
    <!-- the Kubernetes service has chosen already -->
    <kz:balancer.policy>local</kz:balancer.policy>
    <kz:balancer.affinity>none</kz:balancer.affinity>
  </properties>
  {{- with include "kzfast.access" . }}
  {{- trim . | nindent 2 }}
  {{- end }}
</service>
{{- end }}
<service>
  <name>{{ include "kzfast.text" .name }}</name>
  {{- if $http }}
  {{- range $public }}
  <accept>{{ include "kzfast.text" . }}</accept>
  {{- end }}
  {{- else }}
  <accept>ws://${POD_IP}:8080{{ include "kzfast.text" $path }}</accept>
  {{- end }}
  {{- with .connect }}
  <connect>{{ include "kzfast.text" . }}</connect>
  {{- end }}
  {{- if not $http }}
  {{- range $public }}
  <balance>{{ include "kzfast.text" . }}</balance>
  {{- end }}
  {{- end }}
  <type>{{ $type }}</type>
  {{- with .properties }}
  <properties>
    {{- include "kzfast.elements" . | trim | nindent 4 }}
  </properties>
  {{- end }}
  {{- with include "kzfast.access" . }}
  {{- trim . | nindent 2 }}
  {{- end }}
</service>
{{- end }}
{{- end }}

{{- /* Who may use a service: the same at its balancer. */ -}}
{{- define "kzfast.access" -}}
{{- with .realm }}
<realm-name>{{ include "kzfast.text" . }}</realm-name>
{{- end }}
{{- range .origins }}
<cross-site-constraint>
  <allow-origin>{{ include "kzfast.text" . }}</allow-origin>
</cross-site-constraint>
{{- end }}
{{- end }}
