{{- /* The template of a member's pod. Takes the root context, with the workload's kind in .kind. */ -}}
{{- define "kzfast.pod" -}}
{{- $name := include "kzfast.name" . }}
{{- $isDeployment := eq .kind "Deployment" }}
{{- $deregistration := .Values.service.deregistrationSeconds | default 0 | int -}}
metadata:
  labels:
    {{- include "kzfast.selector" . | nindent 4 }}
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # preStop, then kz:drain.timeout (30 s), and a margin
  terminationGracePeriodSeconds: {{ add .Values.drainSeconds $deregistration 45 }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
    {{- with .Values.sysctls }}
    sysctls: {{- toYaml . | nindent 6 }}
    {{- end }}
  containers:
    - name: kzfast
      image: {{ include "kzfast.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [-config, /etc/kzfast/member.xml, --log, json]
      env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - {name: KZFAST_DRAIN_MODE, value: {{ get (.Values.gateway | default dict) "drain.mode" | default "finish" | quote }}}
        {{- with .Values.defaults }}
        - {name: KZFAST_DEFAULTS, value: {{ quote . }}}
        {{- end }}
        {{- with $deregistration }}
        - {name: KZFAST_DRAIN_LINGER, value: {{ . }}s}
        {{- end }}
        {{- if $isDeployment }}
        - name: KZFAST_POD_TEMPLATE_HASH
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['pod-template-hash']"}}
        {{- end }}
        {{- with .Values.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        {{- if and $isDeployment .Values.tls.secretName }}
        {{- /* A Service leaves out the pods that lack its port's name, so each protocol has its own. */}}
        - {name: clients-tls, containerPort: 8443}
        {{- if .Values.tls.keepPlaintext }}
        - {name: clients, containerPort: 8080}
        {{- end }}
        {{- else }}
        - {name: clients, containerPort: {{ include "kzfast.clientPort" . }}}
        {{- end }}
        - {name: cluster, containerPort: 5942}
        - {name: cluster-udp, containerPort: 5942, protocol: UDP}
        - {name: metrics, containerPort: 9001}
      readinessProbe:
        httpGet: {path: /ready, port: metrics}
        periodSeconds: 2
        {{- with $deregistration }}
        {{- /* kube-proxy forwards to a terminating pod only until this probe has failed. The first check may fail at once. */}}
        failureThreshold: {{ max 3 (add 1 (div (add1 .) 2)) }}
        {{- end }}
      livenessProbe:
        httpGet: {path: /health, port: metrics}
        periodSeconds: 10
        timeoutSeconds: 5
      lifecycle:
        preStop:
          exec:
            command: [kzfast, drain, --wait, --deadline, {{ add .Values.drainSeconds $deregistration }}s]
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: config, mountPath: /etc/kzfast, readOnly: true} # as a folder: with subPath it would never change
        - {name: key, mountPath: /etc/kzfast-key, readOnly: true}
        - {name: run, mountPath: /run} # the socket of its commands
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /etc/kzfast-tls, readOnly: true}
        {{- end }}
        {{- with .Values.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ $name }}}
    - name: key
      secret: {secretName: {{ include "kzfast.keySecret" . }}, defaultMode: 0440}
    - name: run
      emptyDir: {}
    {{- with .Values.tls.secretName }}
    - name: tls
      secret: {secretName: {{ . }}, defaultMode: 0440}
    {{- end }}
    {{- with .Values.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  topologySpreadConstraints:
    {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "kzfast.selector" $ | nindent 10 }}
      {{- if $isDeployment }}
      matchLabelKeys: [pod-template-hash] # the pods that a rollout is about to stop do not count
      {{- end }}
    {{- end }}
  {{- range $key := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- with index $.Values $key }}
  {{ $key }}: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}
