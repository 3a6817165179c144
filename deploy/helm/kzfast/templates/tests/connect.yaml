{{- /* A service that anybody can connect to by WebSocket. */ -}}
{{- $paths := list }}
{{- range .Values.services }}
{{- $options := merge dict (.acceptOptions | default dict) ($.Values.acceptOptions | default dict) }}
{{- $hasLogin := or .realm (not (has (get $options "kz:forward.auth" | toString | lower) (list "" "off"))) }}
{{- if not (or $.Values.config .accept (include "kzfast.isHTTP" .) $hasLogin (pick $options "kz:client.allow" "kz:client.deny")) }}
{{- $paths = append $paths (.path | default (printf "/%s" .name)) }}
{{- end }}
{{- end }}
{{- with first $paths }}
{{- with $ }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "kzfast.name" . }}-test
  labels:
    app.kubernetes.io/managed-by: {{ .Release.Service }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: client
      image: {{ include "kzfast.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [kzfast, client, ws://{{ include "kzfast.inside" . }}{{ first $paths }}]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
{{- end }}
{{- end }}
