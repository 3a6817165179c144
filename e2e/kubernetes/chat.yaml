# A back end that sends back what it gets.
apiVersion: v1
kind: ConfigMap
metadata: {name: chat}
data:
  chat.xml: |
    <gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
      <service><name>chat</name><accept>ws://chat:7000/</accept><accept>ws://gw.example.com/</accept><type>echo</type><accept-options><ws.bind>7000</ws.bind></accept-options></service>
      <service><name>page</name><accept>http://chat:7000/page</accept><accept>http://gw.example.com/api</accept><type>http.redirect</type><properties><location>/</location><status-code>302</status-code></properties><accept-options><http.bind>7000</http.bind></accept-options></service>
    </gateway-config>
---
apiVersion: v1
kind: Pod
metadata: {name: chat, labels: {app: chat}}
spec:
  containers:
    - name: chat
      image: chat:1
      args: [-config, /etc/chat/chat.xml]
      volumeMounts: [{name: config, mountPath: /etc/chat}]
  volumes: [{name: config, configMap: {name: chat}}]
---
apiVersion: v1
kind: Service
metadata: {name: chat}
spec:
  selector: {app: chat}
  ports: [{port: 7000}]
