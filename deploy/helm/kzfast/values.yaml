# docs/kubernetes.md explains what to set first, and how to change values without dropping clients.

# Deployment is recommended: it starts all new pods before the old ones stop. A StatefulSet replaces one pod at a time.
# To move a running release from one to the other, upgrade it to Both first.
workload: StatefulSet

# Whether the new image checks the configuration before Helm changes anything. If null, it does unless the workload is StatefulSet.
checkConfig: null

# Public host names or wildcards, with the port unless it is 80 or 443. If empty, the gateway serves localhost:8080, for kubectl port-forward.
hosts: []

# The services at those hosts.
services:
  - name: echo
    type: echo
  # - name: chat                       # at ws://HOST/chat
  #   connect: ws://chat:7000/         # the backend; tcp://chat:7000 for plain TCP; a list for several
  #   path: /chat                      # /NAME
  #   type: proxy                      # proxy, or another type from docs/reference/configuration.md
  #   origins: [https://example.com]   # allowed cross-site origins
  #   realm: users                     # requires a login; define the realm in "xml"
  #   properties: {maximum.pending.bytes: 1M}   # a list repeats the element, and a map nests elements
  #   acceptOptions: {kz:client.connections: 10}
  #   connectOptions: {kz:connect.host: back-end}
  #   elements: {authorization-constraint: {require-role: staff}}   # any other children of <service>
  #   hosts: [chat.example.com]        # instead of the hosts above
  #   accept: ["tcp://0.0.0.0:1883"]   # instead of hosts and path; see service.extraPorts

# Additional XML configuration: a <security> with realms, or more services.
xml: ""

# Additional files next to the configuration, such as users.xml. They are not stored as secrets: mount secrets with "volumes".
files: {}

# A complete configuration that replaces the generated one: --set-file config=member.xml. See docs/kubernetes.md.
config: ""

# Overrides the kind of the configuration: see docs/reference/helm-chart.md. Empty lets the file decide. A change replaces the pods.
defaults: ""

# Accept options for all services, such as ws.inactivity.timeout or kz:trusted.proxies.
acceptOptions:
  ws.inactivity.timeout: 60s

# Other children of <service-defaults>, such as connect-options: {http.keepalive.timeout: 2s}.
serviceDefaults: {}

# More children of <cluster>, such as kz:profile: lan.
cluster: {}

# The kz:gateway settings of docs/reference/configuration.md, without the prefix kz:.
gateway:
  drain.linger: 5s # time for load balancers to notice a terminating pod
  # drain.mode: gradual # closes WebSockets from the start of a drain; the chart sets finish. A change replaces the pods
  rebalance.rate: 50 # clients per second that move to new pods

tls:
  # A secret with tls.crt and tls.key, as cert-manager writes them: clients use wss.
  secretName: ""
  # With secretName, also serve clients without TLS at port 80. It needs the workload Deployment.
  keepPlaintext: false
  # An Ingress or a load balancer terminates TLS: clients use wss, and the gateway receives plaintext.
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
  extraPorts: [] # for services with their own "accept": [{name: mqtt, port: 1883}]
  externalTrafficPolicy: Cluster # Local preserves client IP addresses, and needs deregistrationSeconds
  # Seconds that the cloud's load balancer needs to stop using a node or a pod. A terminating pod stays ready and accepts
  # clients for that long. It replaces gateway.drain.linger, unless it is 0. A change replaces the pods.
  deregistrationSeconds: 0
  annotations: {}

# A route of the Gateway API from "hosts" to the service, whose type can then be ClusterIP.
httpRoute:
  enabled: false
  parentRefs: [] # your Gateway: [{name: public, namespace: gateways}]
  paths: [/] # prefixes
  timeouts: {} # {request: 0s} if the Gateway ends event streams or long polls
  annotations: {}

# Seconds that a terminating pod has to move its clients and let their calls finish. An endless WebSocket makes it take them all.
drainSeconds: 120

# The cluster key. Without a secret name, it is generated once and kept across upgrades. Tools that only render the chart, such as Argo CD, need your own secret with "cluster.key".
clusterKey:
  existingSecret: ""

# At 80 % of the memory limit a member is full, and sends new clients to the others: 1Gi holds about 170,000 idle clients, or 85,000 proxied clients.
# 'kzfast doctor --clients N' in a pod checks the limits of its node. There is no CPU limit, because throttling stalls all clients at once.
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

# Pods that may be unavailable at once while nodes are drained.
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
  labels: {} # that your Prometheus selects, such as release: kube-prometheus-stack

env: []
volumes: []
volumeMounts: []
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
