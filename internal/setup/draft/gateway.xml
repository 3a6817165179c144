<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
{{- if .Members}}

  <properties>
    <!-- The address of this host. All hosts can have the same file: kzfast -config FILE -D member=ADDRESS -->
    <property><name>member</name><value>{{x (index .Members 0)}}</value></property>
  </properties>

  <cluster>
    <name>gateway</name>
    <accept>tcp://${member}:5942</accept>
    <!-- All hosts. A new one needs to be known to one of the others only. -->
{{- range .Members}}
    <connect>tcp://{{x .}}:5942</connect>
{{- end}}
    <!-- Keeps strangers out; the same file on all hosts: security.md -->
    <kz:key-file>cluster.key</kz:key-file>
  </cluster>
{{- end}}
{{- if .Members}}

  <service-defaults>
    <accept-options>
{{- if .OnOneMachine}}
      <!-- All members run on this machine and share the port. On several hosts write instead:
      <{{.Scheme}}.bind>${member}:{{.Port}}</{{.Scheme}}.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
{{- else}}
      <!-- Where each host listens. Behind a load balancer: tls.md -->
      <{{.Scheme}}.bind>${member}:{{.Port}}</{{.Scheme}}.bind>
{{- end}}
    </accept-options>
  </service-defaults>
{{- end}}
{{- if and .Members (not .Back.HTTP)}}

  <!-- Clients connect here, on any host, and are served by any host: clients.md -->
  <service>
    <name>public</name>
    <accept>{{x .Address}}</accept>
    <type>balancer</type>
{{- range .Origins}}
    <cross-site-constraint>
      <!-- Pages of this site may connect, besides those of the gateway's own address: security.md -->
      <allow-origin>{{x .}}</allow-origin>
    </cross-site-constraint>
{{- end}}
  </service>
{{- end}}

  <service>
    <name>{{.Back.Name}}</name>
{{- if and .Members (not .Back.HTTP)}}
    <accept>{{x .Own}}</accept>
{{- else}}
    <!-- What clients connect to. -->
    <accept>{{x .Address}}</accept>
{{- end}}
{{- if .Firewall}}
    <!-- The name of the service behind the firewall: the same as the <accept> in inner.xml. It is not looked up. -->
    <connect>{{x .Reversed}}</connect>
{{- else}}
{{- with .Back.Connect}}
    <!-- What is behind the gateway.{{with $.Back.Recipe}} Clients for browsers and Node: {{.}}{{end}} -->
{{- range $.Back.Connects}}
    <connect>{{x .}}</connect>
{{- end}}
{{- end}}
{{- end}}
{{- if and .Members (not .Back.HTTP)}}
    <balance>{{x .Address}}</balance>
{{- end}}
{{- if eq .Type "echo"}}
    <!-- Answers each message with the same. For a server behind the gateway write proxy, and above it
         <connect>tcp://HOST:PORT</connect>: recipes -->
{{- end}}
    <type>{{.Type}}</type>
{{- if or .Back.HTTP (and (not .Firewall) (or .Back.WebSocket .Back.Others))}}
    <properties>
{{- if .Back.HTTP}}
      <!-- Tells the site in X-Forwarded-For, X-Forwarded-Proto and others who asks, and that it was by {{.Scheme}}. -->
      <use-forwarded>inject</use-forwarded>
{{- end}}
{{- if not .Firewall}}
{{- template "servers" .}}
{{- end}}
    </properties>
{{- end}}
{{- if or (not .Back.HTTP) (and .Named (not .Members))}}
    <accept-options>
{{- if not .Back.HTTP}}
{{- template "size"}}
{{- end}}
{{- if and .Named (not .Members)}}
      <!-- Listens on all addresses of this host; write ADDRESS:{{.Port}} for one. Behind a load balancer: tls.md -->
      <{{.Scheme}}.bind>{{.Port}}</{{.Scheme}}.bind>
{{- end}}
    </accept-options>
{{- end}}
{{- if .Firewall}}
    <connect-options>
      <!-- Where the inner gateway connects, and the key that both have: reverse.md -->
      <kz:reverse>{{x .Meeting}}</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
{{- if .Back.HTTP}}
      <!-- The inner gateway is asked what the client asks. -->
      <kz:connect.host>public</kz:connect.host>
      <kz:connect.via>disabled</kz:connect.via>
{{- else if not .Back.Stream}}
      <!-- The inner gateway is asked what the client asks. -->
      <kz:connect.request>client</kz:connect.request>
{{- if not .Members}}{{/* A client that was redirected asks for a member, whose host the inner gateway does not know. */}}
      <kz:connect.host>public</kz:connect.host>
{{- end}}
{{- end}}
    </connect-options>
{{- else if or .Back.HTTP .Back.WebSocket}}
    <connect-options>
{{- template "asking" .}}
    </connect-options>
{{- end}}
{{- range .Origins}}
    <cross-site-constraint>
      <!-- Pages of this site may connect, besides those of the gateway's own address: security.md -->
      <allow-origin>{{x .}}</allow-origin>
    </cross-site-constraint>
{{- else}}
{{- if not .Back.HTTP}}
    <!-- Pages of other web sites are refused. To let one connect{{if .Members}}, write this here and in the balancer{{end}}:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
{{- end}}
{{- end}}
  </service>
{{- if .Secure}}

  <security>
{{- with .Certificates}}
{{- if .Key}}
    <!-- Used as soon as it is renewed: tls.md -->
    <kz:certificate>
      <kz:file>{{x .File}}</kz:file>
      <kz:key-file>{{x .Key}}</kz:key-file>
    </kz:certificate>
{{- else if .File}}
    <!-- Certificate, chain and key. Used as soon as it is renewed: tls.md -->
    <keystore>
      <file>{{x .File}}</file>
    </keystore>
{{- else if $.ForDevelopment}}
    <!-- For development: clients must trust the authority beside this file, which ends in -ca.pem. For a public name write <kz:acme/> instead: tls.md -->
    <keystore>
      <file>{{x $.CertificateFile}}</file>
    </keystore>
{{- else}}
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
{{- if $.Storage}}
    <kz:acme>
      <kz:storage>{{x $.Storage}}</kz:storage>
    </kz:acme>
{{- else}}
    <kz:acme/>
{{- end}}
{{- end}}
{{- end}}
  </security>
{{- end}}
{{template "process"}}

</gateway-config>
{{- define "process"}}
  <kz:gateway>
    <kz:log.timestamps>enabled</kz:log.timestamps>
  </kz:gateway>
{{- end}}
{{- /* How clients are spread over the servers, and whether they outlast one. */}}
{{- define "servers"}}
{{- if .Back.Others}}
      <!-- Spreads clients over the servers. For sticky sessions and health checks: load-balancing.md -->
      <kz:connect.policy>{{if .Back.HTTP}}round-robin{{else}}least-connections{{end}}</kz:connect.policy>
{{- end}}
{{- if .HandoverMode}}
      <!-- WebSocket clients stay connected while a server restarts: zero-downtime.md -->
      <kz:handover>{{.HandoverMode}}</kz:handover>
{{- else if .CanHandOver}}
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
{{- end}}
{{- end}}
{{- /* The default is that of KAAZING Gateway, 128 KiB, which shared documents and uploads exceed. */}}
{{- define "size"}}
      <!-- A client that sends a larger message is closed with 1009. -->
      <ws.maximum.message.size>32m</ws.maximum.message.size>
{{- end}}
{{- /* How a web server or a WebSocket server is asked. */}}
{{define "asking"}}
{{- if .Back.WebSocket}}
      <!-- The server is asked what the client asks, with its path, cookies and headers, and answers it. -->
      <kz:connect.request>client</kz:connect.request>
{{- end}}
{{- if .Back.AnyHost}}
      <!-- The server sees the host that clients ask for, with which it may compare where a page comes from. Write back-end
           if it is there for its own name only. -->
      <kz:connect.host>public</kz:connect.host>
{{- else}}
      <!-- The server is asked by its own name. Write public if it is to see the host that clients ask for. -->
      <kz:connect.host>back-end</kz:connect.host>
{{- end}}
{{- if .Back.HTTP}}
      <!-- Without a line that names the gateway: nginx compresses nothing for those who send one. -->
      <kz:connect.via>disabled</kz:connect.via>
{{- end}}
{{- end -}}
