{{- /* The services of the values, with a balancer in front of each that speaks WebSocket. */ -}}
{{- define "kzfast.services" -}}
{{- $secure := or .Values.tls.secretName .Values.tls.terminated }}
{{- $hosts := .Values.hosts | default (list "localhost:8080") }}
{{- $inside := include "kzfast.inside" . }}
{{- range .Values.services }}
{{- $path := .path | default (printf "/%s" .name) }}
{{- $type := .type | default "proxy" }}
{{- $http := not (empty (include "kzfast.isHTTP" .)) }}
{{- $balanced := not (or $http .accept) }}
{{- $public := list }}
{{- range .hosts | default $hosts }}
{{- $public = append $public (printf "%s%s://%s%s" (ternary "http" "ws" $http) (ternary "s" "" (not (not $secure))) . $path) }}
{{- if and $.Values.tls.secretName $.Values.tls.keepPlaintext }}
{{- if contains ":" (trimSuffix ":443" .) }}
{{- fail (printf "tls.keepPlaintext serves the ports 80 and 443, but the host %s names another; set hosts to names without a port" .) }}
{{- end }}
{{- $public = append $public (printf "%s://%s%s" (ternary "http" "ws" $http) (splitList ":" . | first) $path) | uniq }}
{{- end }}
{{- end }}
{{- if $balanced }}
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
  {{- /* A balancer would warn that these have no effect on it. */}}
  {{- with omit (.acceptOptions | default dict) "ws.maximum.message.size" "tcp.maximum.outbound.rate" "kz:ws.utf8" "kz:ws.compression" "kz:maximum.pending.bytes" "kz:user.connections" "kz:client.message.rate" "kz:client.byte.rate" }}
  {{- include "kzfast.elements" (dict "accept-options" .) | trim | nindent 2 }}
  {{- end }}
  {{- with include "kzfast.access" (omit . "elements") }}
  {{- trim . | nindent 2 }}
  {{- end }}
</service>
{{- end }}
<service>
  <name>{{ include "kzfast.text" .name }}</name>
  {{- if not $balanced }}
  {{- range .accept | default $public }}
  <accept>{{ include "kzfast.text" . }}</accept>
  {{- end }}
  {{- else }}
  <accept>ws://${POD_IP}:8080{{ include "kzfast.text" $path }}</accept>
  {{- end }}
  {{- with .connect }}
  {{- include "kzfast.elements" (dict "connect" .) | trim | nindent 2 }}
  {{- end }}
  {{- if $balanced }}
  {{- range $public }}
  <balance>{{ include "kzfast.text" . }}</balance>
  {{- end }}
  {{- end }}
  <type>{{ $type }}</type>
  {{- with .properties }}
  {{- include "kzfast.elements" (dict "properties" .) | trim | nindent 2 }}
  {{- end }}
  {{- range $name, $block := dict "accept-options" .acceptOptions "connect-options" .connectOptions }}
  {{- with $block }}
  {{- include "kzfast.elements" (dict $name .) | trim | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with include "kzfast.access" . }}
  {{- trim . | nindent 2 }}
  {{- end }}
</service>
{{- end }}
{{- end }}

{{- /* Who may use a service or its balancer. The schema's order has the service's other elements in between. */ -}}
{{- define "kzfast.access" -}}
{{- with .realm }}
<realm-name>{{ include "kzfast.text" . }}</realm-name>
{{- end }}
{{- include "kzfast.elements" .elements }}
{{- range .origins }}
{{- include "kzfast.elements" (dict "cross-site-constraint" (ternary . (dict "allow-origin" .) (kindIs "map" .))) }}
{{- end }}
{{- end }}

{{- /* Not empty for a service that serves HTTP requests. */ -}}
{{- define "kzfast.isHTTP" -}}
{{ if has .type (list "http.proxy" "http.redirect" "http.response" "directory") }}true{{ end }}
{{- end }}
