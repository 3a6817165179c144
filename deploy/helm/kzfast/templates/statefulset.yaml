{{- $name := include "kzfast.name" . }}
{{- $deregistration := .Values.service.deregistrationSeconds | default 0 | int }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "kzfast.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- else }}
  {{- /* Removing the field would reset a running release to one pod. */}}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  replicas: {{ .spec.replicas }}
  {{- end }}
  {{- end }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kzfast.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "kzfast.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # preStop, then kz:drain.timeout (30 s), and a margin
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds $deregistration 45 }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
        {{- with .Values.sysctls }}
        sysctls: {{- toYaml . | nindent 10 }}
        {{- end }}
      containers:
        - name: kzfast
          image: {{ include "kzfast.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [-config, /etc/kzfast/member.xml, --log, json]
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- /* Not in the ConfigMap, which pods of 1.3.0 read until they are replaced. */}}
            - {name: KZFAST_DRAIN_MODE, value: {{ get (.Values.gateway | default dict) "drain.mode" | default "finish" | quote }}}
            {{- with .Values.defaults }}
            - {name: KZFAST_DEFAULTS, value: {{ quote . }}}
            {{- end }}
            {{- with $deregistration }}
            - {name: KZFAST_DRAIN_LINGER, value: {{ . }}s}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: clients, containerPort: {{ include "kzfast.clientPort" . }}}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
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
            {{- toYaml . | nindent 12 }}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "kzfast.selector" $ | nindent 14 }}
        {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with index $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
