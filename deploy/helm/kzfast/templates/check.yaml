{{- /* The new image checks the new configuration before Helm changes anything else. A rollback may lead to a revision that has failed the check. */ -}}
{{- if ternary .Values.checkConfig (ne (include "kzfast.workload" .) "StatefulSet") (kindIs "bool" .Values.checkConfig) }}
{{- $name := printf "%s-check" (include "kzfast.name" . | trunc 57) }}
{{- $pod := include "kzfast.pod" (merge (dict "kind" "Job") (pick . "Values" "Release" "Chart")) | fromYaml }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  # Stands in for the generated key, which does not exist before the installation. The check joins no cluster.
  placeholder.key: {{ sha256sum $name | trunc 32 | b64enc }}
  {{- include "kzfast.files" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      # Without the labels that Services select, and without a mesh's sidecar, which would never exit.
      labels: {{- merge (dict "sidecar.istio.io/inject" "false") (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- merge (dict "linkerd.io/inject" "disabled") (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- omit $pod.spec "containers" "volumes" "affinity" "topologySpreadConstraints" "terminationGracePeriodSeconds" | toYaml | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - args: [check, /etc/kzfast/member.xml]
          {{- omit (first $pod.spec.containers) "args" "ports" "readinessProbe" "livenessProbe" "lifecycle" | toYaml | nindent 10 }}
      volumes:
        {{- range $pod.spec.volumes }}
        {{- if eq .name "config" }}
        - name: config
          configMap: {name: {{ $name }}}
        {{- else if and (eq .name "key") (not $.Values.clusterKey.existingSecret) }}
        - name: key
          configMap: {name: {{ $name }}, defaultMode: 0440, items: [{key: placeholder.key, path: cluster.key}]}
        {{- else }}
        {{- list . | toYaml | nindent 8 }}
        {{- end }}
        {{- end }}
{{- end }}
