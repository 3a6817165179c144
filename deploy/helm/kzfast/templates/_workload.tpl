{{- /* With --reuse-values, a release of an older chart has no such value. */ -}}
{{- define "kzfast.workload" -}}
{{ .Values.workload | default "StatefulSet" }}
{{- end }}

{{- define "kzfast.otherKind" -}}
{{ ternary "StatefulSet" "Deployment" (eq .kind "Deployment") }}
{{- end }}

{{- /* The replicas of the workload .kind. With autoscaling, leaving them out would reset a running release to one pod. */ -}}
{{- define "kzfast.replicas" -}}
{{- $name := include "kzfast.name" . }}
{{- if not .Values.autoscaling.enabled }}
{{- .Values.replicas }}
{{- else }}
{{- with or (lookup "apps/v1" .kind .Release.Namespace $name) (lookup "apps/v1" (include "kzfast.otherKind" .) .Release.Namespace $name) }}
{{- .spec.replicas }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Helm deletes a workload without waiting for the one that replaces it. */ -}}
{{- define "kzfast.refuseOutage" -}}
{{- $name := include "kzfast.name" . }}
{{- if and .Release.IsUpgrade (eq (include "kzfast.workload" .) .kind) }}
{{- $other := include "kzfast.otherKind" . }}
{{- $new := lookup "apps/v1" .kind .Release.Namespace $name }}
{{- $isServing := lookup "apps/v1" $other .Release.Namespace $name | dig "status" "readyReplicas" 0 }}
{{- if and $isServing (lt (dig "status" "readyReplicas" 0 $new | int) (dig "spec" "replicas" 1 $new | int)) }}
{{- fail (printf "workload: this would stop the pods of the %s before those of a %s are ready; keep workload=%s, or first upgrade with --set workload=Both --wait" $other .kind $other) }}
{{- end }}
{{- end }}
{{- end }}
