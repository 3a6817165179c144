<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new', for the gateway behind the firewall: it opens no port, and connects to the outer one.
     Run it on several hosts, and clients get them in turn. After a change: 'kzfast check' this file, then 'kzfast reload'.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; begin with reverse.md. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>{{.Back.Name}}</name>
    <!-- The name of the service: the same as the <connect> of the outer gateway. Nothing listens there. -->
    <accept>{{x .Reversed}}</accept>
{{- with .Back.Connect}}
    <!-- The server, as this gateway reaches it. -->
{{- range $.Back.Connects}}
    <connect>{{x .}}</connect>
{{- end}}
{{- else}}
    <!-- Answers each message with the same. For a server write proxy, and above it <connect>tcp://HOST:PORT</connect>. -->
{{- end}}
    <type>{{.Back.Type}}</type>
{{- if or .Back.Others .HandoverMode}}
    <properties>
{{- template "servers" .}}
    </properties>
{{- end}}
    <accept-options>
{{- if not (or .Back.HTTP .Back.Stream)}}
{{- template "size"}}
{{- end}}
      <!-- Where this gateway meets the outer one, and the key that both have. -->
      <kz:reverse>{{x .Meeting}}</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
    </accept-options>
{{- if or .Back.HTTP .Back.WebSocket}}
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
    <!-- Vouches for the certificate of the outer gateway. It takes the place of the system's authorities, also for
         a server behind this gateway that speaks TLS: add its authority to the file then. tls.md -->
    <truststore>
      <file>{{x .}}</file>
    </truststore>
  </security>
{{- end}}
{{template "process"}}

</gateway-config>
