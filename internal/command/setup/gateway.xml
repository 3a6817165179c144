<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">
{{- if .Clustered}}

  <properties>
{{- if .Members}}
    <!-- The address of this host. All hosts can use the same file: kzfast -config FILE -D member=ADDRESS -->
    <property><name>member</name><value>{{x (index .Members 0)}}</value></property>
{{- else}}
    <!-- Where the other members reach this one. All hosts can use the same file; on an IPv6 network, add -D member=:: -->
    <property><name>member</name><value>0.0.0.0</value></property>
{{- end}}
  </properties>

  <cluster>
    <name>gateway</name>
    <accept>tcp://${member}:5942</accept>
{{- with .Discovery}}
    <!-- A name that resolves to all hosts. It is looked up again every 10 s: clustering.md -->
    <connect>tcp://{{x .}}:5942</connect>
{{- else}}
    <!-- All hosts. A new member only needs to reach one of them. -->
{{- range .Members}}
    <connect>tcp://{{x .}}:5942</connect>
{{- end}}
{{- end}}
{{- if .NeedsKeyFile}}
    <!-- Authenticates members and encrypts their traffic; use the same file on all hosts: security.md -->
    <kz:key-file>cluster.key</kz:key-file>
{{- end}}
{{- if .SetsAddresses}}
    <!-- Listens at all addresses of this member's name, or of the host if /etc/hosts maps the name to loopback: reference/host-network.md -->
    <kz:addresses>reachable</kz:addresses>
{{- end}}
  </cluster>
{{- end}}
{{- if or .TrustedProxies .Conventions (and .Members .SharesBind (not .ListensEverywhere))}}

  <service-defaults>
    <accept-options>
{{- if not .SharesBind}}
{{- else if .OnOneMachine}}
      <!-- All members run on this machine and share the port. On several hosts, use instead:
      <{{.Scheme}}.bind>${member}:{{.Port}}</{{.Scheme}}.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
{{- else if and .Members (not .ListensEverywhere)}}
      <!-- Where each host listens. Behind a load balancer: tls.md -->
      <{{.Scheme}}.bind>${member}:{{.Port}}</{{.Scheme}}.bind>
{{- end}}
{{- with .TrustedProxies}}
      <!-- These proxies may name the client's IP address, in X-Forwarded-For or Forwarded. -->
      <kz:trusted.proxies>{{x .}}</kz:trusted.proxies>
{{- end}}
{{- with .Conventions}}
      <!-- Whether /;get/, .km and X-Origin mean what they do to KAAZING Gateway's clients. -->
      <kz:kaazing.conventions>{{x .}}</kz:kaazing.conventions>
{{- end}}
    </accept-options>
  </service-defaults>
{{- end}}
{{- range .Pools}}{{template "pool" .}}{{end}}
{{- range .Services}}
{{- if .Back.Directory}}{{template "files" .}}{{else if .Back.IsLogin}}{{template "login" .}}{{else}}{{template "service" .}}{{end}}
{{- end}}
{{- range .Redirects}}{{template "redirect" .}}{{end}}
{{- if .Secure}}

  <security>
{{- with .Certificates}}
{{- if .Keystore}}
    <!-- Certificate, chain and key. Reloaded automatically when the file changes: tls.md -->
    <keystore>
      <file>{{literal .Keystore}}</file>
    </keystore>
{{- else if .Pairs}}
    <!-- Reloaded automatically when the files change: tls.md -->
{{- range .Pairs}}
    <kz:certificate>
      <kz:file>{{literal .File}}</kz:file>
{{- with .Key}}
      <kz:key-file>{{literal .}}</kz:key-file>
{{- end}}
    </kz:certificate>
{{- end}}
{{- else if $.ForDevelopment}}
    <!-- For development: clients must trust the CA in the -ca.pem file next to this one. For a public name, use <kz:acme/> instead: tls.md -->
    <keystore>
      <file>{{x $.CertificateFile}}</file>
    </keystore>
{{- else}}
    <!-- Certificates come from {{if $.ACME.Directory}}this CA{{else}}Let's Encrypt{{end}}, whose terms you agree to with this line: tls.md -->
{{- if or $.Storage $.ACME.IsSet}}
    <kz:acme>
{{- with $.ACME.Directory}}
      <kz:directory>{{literal .}}</kz:directory>
{{- end}}
{{- with $.ACME.Email}}
      <kz:email>{{literal .}}</kz:email>
{{- end}}
{{- with $.ACME.CAFile}}
      <kz:ca-file>{{literal .}}</kz:ca-file>
{{- end}}
{{- with $.Storage}}
      <kz:storage>{{x .}}</kz:storage>
{{- end}}
    </kz:acme>
{{- else}}
    <kz:acme/>
{{- end}}
{{- end}}
{{- end}}
  </security>
{{- end}}
{{- template "process" .}}

</gateway-config>
{{- define "process"}}
{{- if or .ProbeListen .AccessLog .Floating}}

  <kz:gateway>
{{- if .Floating}}
    <!-- The floating address moves once this member has closed its clients, so it does that quickly: recipes/keepalived.md -->
    <kz:drain.mode>gradual</kz:drain.mode>
    <kz:drain.timeout>5s</kz:drain.timeout>
{{- end}}
{{- with .ProbeListen}}
    <!-- Serves /health, /ready and /metrics without authentication, so keep this port private: monitoring.md -->
    <kz:probe.listen>{{x .}}</kz:probe.listen>
    <kz:probe.metrics>enabled</kz:probe.metrics>
{{- end}}
{{- with .AccessLog}}
    <kz:access.log>{{literal .}}</kz:access.log>
{{- with $.AccessLogFormat}}
    <kz:access.log.format>{{.}}</kz:access.log.format>
{{- end}}
{{- end}}
  </kz:gateway>
{{- end}}
{{- end}}
{{- /* What the servers learn of the path, how clients are spread over them, and whether they outlast one. */}}
{{- define "servers"}}
{{- if .Back.TakesRequests}}
{{- if .Firewall}}
      <!-- Passes the prefix that is stripped from the path, in place of a forged one. -->
      <kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>
{{- end}}
{{- with .LocationPaths}}
{{- if eq . "back-end"}}
      <!-- Adds that prefix to the backend's redirects, also behind another proxy: reference/redirects.md -->
{{- end}}
      <kz:location.paths>{{x .}}</kz:location.paths>
{{- end}}
{{- end}}
{{- if not .Back.Pool}}{{template "balancing" .}}{{end}}
{{- if .HandoverMode}}
      <!-- WebSocket clients stay connected while a server restarts: zero-downtime.md -->
      <kz:handover>{{.HandoverMode}}</kz:handover>
{{- else if .CanHandOver}}
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
{{- end}}
{{- end}}
{{- /* The options of a pool, or of a service with its own servers. */}}
{{- define "balancing"}}
{{- if .Back.TakesRequests}}
{{- with .HealthCheck}}
      <!-- A backend gets clients while it {{if $.Back.GRPC}}reports SERVING: grpc.md{{else}}responds at this path with 2xx: load-balancing.md{{end}} -->
      <kz:connect.probe>{{literal .}}</kz:connect.probe>
{{- end}}
{{- if .ToleratesFailedChecks}}
      <!-- One or two failed checks do not cost a backend its sticky sessions. -->
      <kz:connect.probe.failures>3</kz:connect.probe.failures>
{{- end}}
{{- end}}
{{- if eq .ConnectPolicy "hash"}}
      <!-- Keeps each client IP address on one server, the same at every member. For cookies and other keys: load-balancing.md -->
      <kz:connect.policy>hash</kz:connect.policy>
      <kz:connect.hash>address</kz:connect.hash>
{{- else if .ConnectPolicy}}
      <!-- Spreads clients over the servers. For sticky sessions and health checks: load-balancing.md -->
      <kz:connect.policy>{{.ConnectPolicy}}</kz:connect.policy>
{{- end}}
{{- with .StickyCookie}}
      <!-- The gateway sets this cookie, which keeps each client on one server, the same at every member: load-balancing.md -->
      <kz:connect.cookie>{{literal .}}</kz:connect.cookie>
{{- end}}
{{- if and .DNSRetention (or .StickyCookie (eq .ConnectPolicy "hash"))}}
      <!-- How long clients stay on an address that DNS no longer lists: reference/dns.md -->
      <kz:connect.dns.retention>{{x .DNSRetention}}</kz:connect.dns.retention>
{{- end}}
{{- end}}
{{- /* How a web server or a WebSocket server is asked. Behind a tunnel, it spells out what a single gateway does by default. */}}
{{define "asking"}}
{{- if and .Back.WebSocket .Firewall}}
      <!-- Forwards the client's path, query, cookies and headers to the backend, which accepts or rejects the handshake. -->
      <kz:connect.request>client</kz:connect.request>
{{- end}}
{{- if not .Firewall}}
{{- else if not .Back.Secure}}
      <!-- Passes on the client's Host header, which the backend may compare with Origin. Use back-end
           if the backend only serves its own host name. -->
      <kz:connect.host>public</kz:connect.host>
{{- else}}
      <!-- Sends the backend's own host name as Host. Use public to pass on the client's Host header. -->
      <kz:connect.host>back-end</kz:connect.host>
{{- end}}
{{- if .Back.HTTP}}
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
{{- end}}
{{- end -}}
