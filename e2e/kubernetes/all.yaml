hosts: [gw.example.com, "alt.example.com:8443"]
tls: {secretName: gw-tls}
services:
  - {name: chat, connect: "tcp://chat:7000", realm: users, origins: ["https://a.example.com", "https://b.example.com"], properties: {maximum.pending.bytes: 2000000, "kz:outage": failure}}
  - {name: site, path: /, type: http.proxy, connect: "http://site/", properties: {"kz:response.header.set": ["X-Frame-Options: DENY", "Link: </a.css>; rel=preload"]}}
  - {name: news, type: broadcast, path: "/news&weather", connect: "tcp://news:7001"}
xml: |
  <security>
    <realm>
      <name>users</name>
      <authentication>
        <http-challenge-scheme>Basic</http-challenge-scheme>
        <login-modules>
          <login-module>
            <type>file</type>
            <success>required</success>
            <options><file>users.xml</file></options>
          </login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>
files:
  users.xml: |
    <jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
      <user><name>joe</name><password>welcome</password></user>
    </jaas-config>
  notes.txt: "  a text may begin\nwith spaces\n"
monitoring: {serviceMonitor: true, alerts: true, dashboard: true, labels: {release: prometheus}}
autoscaling: {enabled: true, targetSessions: 1000000}
podDisruptionBudget: {maxUnavailable: 25%}
priorityClassName: high
nodeSelector: {a: b}
gateway:
  probe.metrics: enabled # the chart has it too
