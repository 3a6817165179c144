{{- /* The services of gateway.xml, each filled from its own plan. */}}
{{- define "service"}}
{{- if .Balanced}}

  <!-- The public address. Every member accepts it, and balances clients across the cluster: clients.md -->
  <service>
    <name>public{{.Back.Suffix}}</name>
{{- range .Addresses}}
    <accept>{{x .}}</accept>
{{- end}}
    <type>balancer</type>
{{- if .HasOwnBind}}
    <accept-options>
{{- template "bind" .}}
    </accept-options>
{{- end}}
{{- range .Origins}}
    <cross-site-constraint>
      <!-- An allowed origin, in addition to the gateway's own: security.md -->
      <allow-origin>{{x .}}</allow-origin>
    </cross-site-constraint>
{{- end}}
  </service>
{{- end}}

  <service>
    <name>{{.Back.Name}}{{.Back.Suffix}}</name>
{{- if .Balanced}}
    <accept>{{x .Own}}</accept>
{{- else}}
    <!-- The address that clients connect to. -->
{{- range .Addresses}}
    <accept>{{x .}}</accept>
{{- end}}
{{- end}}
{{- if .Firewall}}
    <!-- The name of the service behind the firewall: the same as the <accept> in inner.xml. It is never resolved. -->
    <connect>{{x .Reversed}}</connect>
{{- else}}
{{- with .Back.Connect}}
    <!-- The backend.{{with $.Back.Recipe}} Clients for browsers and Node: {{.}}{{end}} -->
{{- if $.Back.Pool}}
    <connect>{{x $.Back.PoolConnect}}</connect>
{{- else}}
{{- range $.Back.Connects}}
    <connect>{{x .}}</connect>
{{- end}}
{{- end}}
{{- end}}
{{- end}}
{{- if .Balanced}}
{{- range .Addresses}}
    <balance>{{x .}}</balance>
{{- end}}
{{- end}}
{{- if eq .Type "echo"}}
    <!-- Echoes each message. To use a backend, change the type to proxy, and add above it
         <connect>tcp://HOST:PORT</connect>: recipes -->
{{- end}}
    <type>{{.Type}}</type>
{{- if or .Back.TakesRequests (and (not .Firewall) (not .Back.Pool) .ConnectPolicy) .ClientGrace}}
    <properties>
{{- if and .Back.HTTP .Firewall}}
      <!-- Passes the client's IP address and scheme ({{.Scheme}}) in X-Forwarded-For, X-Forwarded-Proto and related headers. -->
      <use-forwarded>inject</use-forwarded>
{{- end}}
{{- if and .Back.TakesRequests .Firewall}}
      <!-- Passes the client's IP address, in place of a forged one. -->
      <kz:client.ip.header>X-Real-IP</kz:client.ip.header>
{{- end}}
{{- if not .Firewall}}
{{- template "servers" .}}
{{- end}}
{{- if .Compresses}}
      <kz:compression>on</kz:compression>
{{- end}}
{{- with .ClientGrace}}
      <!-- A client that loses its connection can continue its event stream or WebSocket for this long: resumable-streams.md -->
      <kz:client.grace>{{x .}}</kz:client.grace>
{{- with $.Credentials}}
      <!-- What it has to repeat when it returns: reference/event-streams.md -->
      <kz:client.credentials>{{literal .}}</kz:client.credentials>
{{- end}}
{{- end}}
    </properties>
{{- end}}
{{- if or .HasOwnBind .ForwardAuth}}
    <accept-options>
{{- template "bind" .}}
{{- template "forward auth" .}}
    </accept-options>
{{- end}}
{{- if .Firewall}}
    <connect-options>
      <!-- The tunnel endpoint that the inner gateway connects to, and the shared key: reverse.md -->
      <kz:reverse>{{x .Meeting}}</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
{{- if .Back.HTTP}}
      <!-- Forwards the client's request to the inner gateway. -->
      <kz:connect.host>public</kz:connect.host>
      <kz:connect.via>disabled</kz:connect.via>
{{- else if not .Back.Stream}}
      <!-- Forwards the client's request to the inner gateway. -->
      <kz:connect.request>client</kz:connect.request>
{{- if not .Balanced}}{{/* A client that was redirected asks for a member, whose host the inner gateway does not know. */}}
      <kz:connect.host>public</kz:connect.host>
{{- end}}
{{- end}}
    </connect-options>
{{- else if .Back.HTTP}}
    <connect-options>
{{- template "asking" .}}
    </connect-options>
{{- end}}
{{- range .Origins}}
    <cross-site-constraint>
      <!-- An allowed origin, in addition to the gateway's own: security.md -->
      <allow-origin>{{x .}}</allow-origin>
{{- if $.Back.HTTP}}{{template "requests" $}}{{end}}
    </cross-site-constraint>
{{- else}}
{{- if not .Back.HTTP}}
    <!-- Pages from other origins are refused. To allow an origin{{if .Balanced}}, add this here and in the balancer{{end}}:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
{{- end}}
{{- end}}
  </service>
{{- end}}

{{- define "pool"}}

  <!-- The servers of several paths, with one health state and one drain for each: load-balancing.md -->
  <kz:pool>
    <name>{{.Back.Pool.Name}}</name>
{{- range .Back.Pool.Addresses}}
    <connect>{{x .}}</connect>
{{- end}}
{{- if or .ConnectPolicy (and .Back.TakesRequests .HealthCheck)}}
    <properties>
{{- template "balancing" .}}
    </properties>
{{- end}}
  </kz:pool>
{{- end}}

{{- define "files"}}

  <service>
    <name>{{.Back.Name}}{{.Back.Suffix}}</name>
    <!-- The address that clients connect to. A service with a longer path comes first. -->
{{- range .Addresses}}
    <accept>{{x .}}</accept>
{{- end}}
    <type>directory</type>
    <properties>
      <directory>{{x .Back.DirectoryURI}}</directory>
      <!-- The page for the routes of a single-page app, which are not files. -->
      <kz:fallback>index.html</kz:fallback>
    </properties>
{{- if or .HasOwnBind .ForwardAuth}}
    <accept-options>
{{- template "bind" .}}
{{- template "forward auth" .}}
    </accept-options>
{{- end}}
{{- range .Origins}}
    <cross-site-constraint>
      <allow-origin>{{x .}}</allow-origin>
{{- template "requests" $}}
    </cross-site-constraint>
{{- end}}
  </service>
{{- end}}

{{- define "requests"}}
      <allow-methods>{{x .PageMethods}}</allow-methods>
      <allow-headers>*</allow-headers>
{{- end}}

{{- define "redirect"}}

  <!-- Redirects plain HTTP to TLS. The challenges of a certificate authority are answered first. -->
  <service>
    <name>{{.Back.Name}}{{.Back.Suffix}}</name>
    <accept>{{x .Address}}</accept>
    <type>http.redirect</type>
    <properties>
      <location>{{x .Location}}</location>
      <kz:keep.path>on</kz:keep.path>
    </properties>
    <accept-options>
{{- if .ListensEverywhere}}
      <http.bind>80</http.bind>
{{- else if and .Members (not .OnOneMachine)}}
      <http.bind>${member}:80</http.bind>
{{- else if and .Members (not .SharesBind)}}
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
{{- end}}
      <!-- If port 80 cannot be opened, the gateway warns and runs without it. -->
      <kz:bind.optional>enabled</kz:bind.optional>
    </accept-options>
  </service>
{{- end}}

{{- define "bind"}}
{{- if .ListensEverywhere}}
      <!-- Listens on all addresses of this host; use ADDRESS:{{.Port}} for a single address. Behind a load balancer: tls.md -->
      <{{.Scheme}}.bind>{{.Port}}</{{.Scheme}}.bind>
{{- else if .SharesBind}}
{{- else if .OnOneMachine}}
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
{{- else if .Members}}
      <{{.Scheme}}.bind>${member}:{{.Port}}</{{.Scheme}}.bind>
{{- end}}
{{- if .IsOptional}}
      <!-- If this port cannot be opened, the gateway warns and runs without it. -->
      <kz:bind.optional>enabled</kz:bind.optional>
{{- end}}
{{- end}}
