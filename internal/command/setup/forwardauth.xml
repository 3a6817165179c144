{{- define "forward auth"}}
{{- with .ForwardAuth}}
      <!-- This server admits or refuses each request: reference/forward-auth.md -->
      <kz:forward.auth>{{literal .URL}}</kz:forward.auth>
{{- with .Headers}}
      <kz:forward.auth.headers>{{literal .}}</kz:forward.auth.headers>
{{- end}}
{{- end}}
{{- end}}

{{- define "login"}}

  <!-- The pages of the authentication server, which clients need before they have logged in. -->
  <service>
    <name>{{.Back.Name}}{{.Back.Suffix}}</name>
{{- range .Addresses}}
    <accept>{{x .}}</accept>
{{- end}}
    <connect>{{literal .Back.Connect}}</connect>
    <type>http.proxy</type>
{{- if .HasOwnBind}}
    <accept-options>
{{- template "bind" .}}
    </accept-options>
{{- end}}
    <connect-options>
{{- template "asking" .}}
    </connect-options>
  </service>
{{- end}}
