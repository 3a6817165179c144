# Values for a cluster without a balancer.
image: {repository: registry.example.com/kzfast}
replicas: 2
hosts: [web.example.com]
service: {type: ClusterIP}
gateway: {drain.linger: 3s}
resources:
  requests: {cpu: 10m, memory: 64Mi}
services:
  - name: web
    type: http.proxy
    path: /
    connect: http://chat:7000/
    properties: {"kz:connect.host": back-end}
