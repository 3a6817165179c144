# A Deployment, with every way in which values describe a configuration.
workload: Deployment
hosts: [gw.example.com, "*.app.example.com"]
tls: {secretName: gw-tls, keepPlaintext: true}
cluster: {"kz:profile": lan}
serviceDefaults:
  connect-options: {ws.inactivity.timeout: 2 min}
service:
  extraPorts: [{name: mqtt, port: 1883}]
autoscaling: {enabled: true}
services:
  - name: chat
    connect: ["ws://chat-a:7000/?a=1&b=2", "ws://chat-b:7000/"]
    properties: {"kz:connect.policy": least-connections}
    acceptOptions: {ws.maximum.message.size: 1M, "kz:forward.auth": "http://login:4180/", "kz:client.message.rate": 10/s}
    connectOptions: {"kz:connect.host": back-end}
    origins: ["capacitor://localhost", {allow-origin: "https://*.example.com", maximum-age: 60}]
  - {name: echo, hosts: [alt.example.com], type: echo}
  - {name: robots.txt, type: http.response, properties: {"kz:body": "User-agent: *\nDisallow: /\n"}}
  - name: files
    type: directory
    properties:
      directory: file:///usr
      location: [{patterns: "*.js", cache-control: max-age=60}, {patterns: "*.html", cache-control: no-cache}]
    elements:
      mime-mapping: {extension: log, mime-type: text/plain}
  - {name: mqtt, accept: ["tcp://0.0.0.0:1883"], connect: "tcp://broker:1883"}
