hosts: [gw.example.com, "GW.example.com:8443"]
tls: {terminated: true}
service: {type: ClusterIP, port: 8000}
httpRoute:
  enabled: true
  parentRefs: [{name: public, namespace: gateways}]
  timeouts: {request: 0s}
acceptOptions:
  kz:trusted.proxies: 10.244.0.0/16
autoscaling: {enabled: true, targetSessions: 1000000, targetCPUUtilizationPercentage: 0}
