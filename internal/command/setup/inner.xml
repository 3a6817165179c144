<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new', for the gateway behind the firewall: it opens no port, and connects to the outer one.
     Run it on several hosts to balance clients across them. After a change: 'kzfast check' this file, then 'kzfast reload'.
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; begin with reverse.md. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>{{.Back.Name}}</name>
    <!-- The name of the service: the same as the <connect> of the outer gateway. Nothing listens there. -->
    <accept>{{x .Reversed}}</accept>
{{- with .Back.Connect}}
    <!-- The backend, as seen from this gateway. -->
{{- range $.Back.Connects}}
    <connect>{{x .}}</connect>
{{- end}}
{{- else}}
    <!-- Echoes each message. To use a backend, change the type to proxy, and add above it <connect>tcp://HOST:PORT</connect>. -->
{{- end}}
    <type>{{.Back.Type}}</type>
{{- if or .ConnectPolicy .Back.TakesRequests}}
    <properties>
{{- template "servers" .}}
    </properties>
{{- end}}
    <accept-options>
{{- if and .Conventions (not .Back.Stream)}}
      <kz:kaazing.conventions>{{x .Conventions}}</kz:kaazing.conventions>
{{- end}}
      <!-- The tunnel endpoint of the outer gateway, and the shared key. -->
      <kz:reverse>{{x .Meeting}}</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
    </accept-options>
{{- if .Back.TakesRequests}}
    <connect-options>
{{- template "asking" .}}
    </connect-options>
{{- end}}
{{- if not (or .Back.HTTP .Back.Stream)}}
    <cross-site-constraint>
      <!-- The outer gateway decides which pages may connect. -->
      <allow-origin>*</allow-origin>
    </cross-site-constraint>
{{- end}}
  </service>
{{- with .TrustedFile}}

  <security>
    <!-- Verifies the outer gateway's certificate. It replaces the system's CAs, so if a backend of this gateway
         uses TLS, add its CA to the file too: tls.md -->
    <truststore>
      <file>{{x .}}</file>
    </truststore>
  </security>
{{- end}}
{{- template "process" .}}

</gateway-config>
