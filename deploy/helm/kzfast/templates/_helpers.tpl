{{- define "kzfast.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-{{ .Chart.Name }}{{ end }}
{{- end }}

{{- define "kzfast.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "kzfast.labels" -}}
{{ include "kzfast.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "kzfast.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "kzfast.keySecret" -}}
{{ .Values.clusterKey.existingSecret | default (printf "%s-key" (include "kzfast.name" .)) }}
{{- end }}

{{- /* The port of the service for clients. */ -}}
{{- define "kzfast.port" -}}
{{ .Values.service.port | default (ternary 443 80 (not (not .Values.tls.secretName))) }}
{{- end }}

{{- /* The pod's port for clients. wss is bound to 8443 even if TLS has ended in front, unless a configuration of the user's never names that port. */ -}}
{{- define "kzfast.clientPort" -}}
{{- if or .Values.tls.secretName (and .Values.tls.terminated (contains "8443" (.Values.config | default "8443"))) }}8443{{ else }}8080{{ end }}
{{- end }}

{{- /* The host and port at which pods reach one another, and the test of the release. */ -}}
{{- define "kzfast.inside" -}}
{{ include "kzfast.name" . }}-members.{{ .Release.Namespace }}.svc:8080
{{- end }}

{{- /* Elements of a map: NAME: VALUE becomes <NAME>VALUE</NAME>, a list becomes one for each item, and a map is nested. */ -}}
{{- define "kzfast.elements" -}}
{{- range $name, $value := . }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
{{- if kindIs "map" . }}
<{{ $name }}>
  {{- include "kzfast.elements" . | trim | nindent 2 }}
</{{ $name }}>
{{- else }}
<{{ $name }}>{{ include "kzfast.text" . }}</{{ $name }}>
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A value as text of XML. Helm reads numbers of a file as floating-point, and would write a million as 1e+06. */ -}}
{{- define "kzfast.text" -}}
{{- $text := toString . }}
{{- if kindIs "float64" . }}
{{- if eq . (floor .) }}
{{- $text = int64 . | toString }}
{{- end }}
{{- end }}
{{- $text | replace "&" "&amp;" | replace "<" "&lt;" | replace "\n" "&#10;" }}
{{- end }}
