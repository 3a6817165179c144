# docs/kubernetes.md says what to set first, and how to change it while clients are connected.

# Public names of the gateway, with the port if clients use another one than 80 or 443. Without any it answers to localhost:8080, for kubectl port-forward.
hosts: []

# What clients find there.
services:
  - name: echo
    type: echo
  # - name: chat                       # at ws://HOST/chat
  #   connect: ws://chat:7000/         # the back end; tcp://chat:7000 for one without WebSocket
  #   path: /chat                      # /NAME
  #   type: proxy                      # proxy, or what docs/reference/configuration.md lists
  #   origins: [https://example.com]   # pages of other sites that may connect
  #   realm: users                     # who may log in; realms stand in "xml"
  #   properties: {maximum.pending.bytes: 1M}   # a list repeats the element

# More of the configuration, in XML: a <security> with realms, or a <service> that the list above cannot express.
xml: ""

# More files beside the configuration, by name, such as users.xml. They are no secret: what is belongs into "volumes".
files: {}

# All of the configuration, in place of what is made of these values: --set-file config=member.xml. docs/kubernetes.md says how to begin one.
config: ""

# Options of all accepts, such as ws.inactivity.timeout or kz:trusted.proxies.
acceptOptions:
  ws.inactivity.timeout: 60s

# Settings of the gateway: those that docs/reference/configuration.md calls kz:NAME below kz:gateway.
gateway:
  drain.linger: 5s # until load balancers know that a pod ends
  rebalance.rate: 50 # clients a second that move to new pods

tls:
  # A secret with tls.crt and tls.key, as cert-manager writes them: clients use wss.
  secretName: ""
  # TLS ends in front of the gateway, at an Ingress or a load balancer: clients use wss, the gateway gets plain text.
  terminated: false

replicas: 3

image:
  repository: kzfast # in your registry: registry.example.com/kzfast
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

service:
  type: LoadBalancer
  port: null # 443 with tls.secretName, else 80
  externalTrafficPolicy: Cluster # Local shows the gateway its clients' addresses
  annotations: {}

# A route of the Gateway API from "hosts" to the service, whose type can then be ClusterIP.
httpRoute:
  enabled: false
  parentRefs: [] # your Gateway: [{name: public, namespace: gateways}]
  paths: [/] # prefixes
  timeouts: {} # {request: 0s} if the Gateway ends event streams or long polls
  annotations: {}

# Seconds in which the clients of a pod that ends go to the others.
drainSeconds: 120

# The key that the members share. Without a name it is made once, and kept by upgrades. Tools that only render the chart, as Argo CD does, need a secret of yours with "cluster.key".
clusterKey:
  existingSecret: ""

# At 80 % of the memory limit a member is full, and sends new clients to the others: 1Gi holds about 170,000 idle ones, or 85,000 that are proxied.
# 'kzfast doctor --clients N' in a pod checks the limits of its node. There is no limit of CPU: it would hold up all clients at once.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 1Gi}

# Kernel settings of the pods. Each proxied client takes an ephemeral port, and the usual range has only 28,232 for a backend address.
sysctls:
  - {name: net.ipv4.ip_local_port_range, value: "10240 65535"}

autoscaling:
  enabled: false
  minReplicas: 3
  maxReplicas: 10
  targetCPUUtilizationPercentage: 70 # 0 to scale by sessions alone
  # Average sessions per pod, or 0. It needs an adapter that serves gateway_client_sessions in the custom metrics API, such as prometheus-adapter.
  targetSessions: 0

# Pods that may be away at once when nodes are drained.
podDisruptionBudget:
  maxUnavailable: 1

# Only members reach the cluster port. Ports for clients and probes stay open to all.
networkPolicy:
  enabled: true

# For the Prometheus operator and Grafana's sidecar.
monitoring:
  serviceMonitor: false
  alerts: false
  dashboard: false
  labels: {} # that yours select by, such as release: kube-prometheus-stack

env: []
volumes: []
volumeMounts: []
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
