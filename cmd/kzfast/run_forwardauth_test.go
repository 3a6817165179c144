//go:build linux

package main

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestForwardAuthFlagProtectsAllButTheLoginPages(t *testing.T) {
	t.Parallel()
	const auth = " --forward-auth http://sso:4180/verify?a=1&b=2 --forward-auth-headers Remote-User --forward-auth-headers Remote-Email"
	for _, flags := range []string{
		"--behind echo",
		"--behind http://a:1/ --grace 1m --health-check /health --forward-auth-path /oauth2/",
		"--files . --behind /api=http://sso:4180,/ws=ws://b:1 --forward-auth-path /oauth2",
		"--behind mqtt --front ws://gw.example.com/ --hosts 10.0.0.1,10.0.0.2 --forward-auth-path /oauth2/",
	} {
		p, err := planFromFlags(flags + auth)
		if err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		logins := 0
		for _, service := range strings.Split(text, "<service>")[1:] {
			isLogin := strings.Contains(service, "<connect>http://sso:4180/oauth2")
			isChecked := strings.Contains(service, ">http://sso:4180/verify?a=1&amp;b=2<") && strings.Contains(service, ">Remote-User,Remote-Email<")
			if isLogin {
				logins++
			}
			if isChecked == (isLogin || strings.Contains(service, "<type>balancer<")) {
				t.Errorf("%s: checked is %v for%s", flags, isChecked, service)
			}
		}
		if want := strings.Count(flags, "--forward-auth-path"); logins != want {
			t.Errorf("%s: %d services for login pages, want %d", flags, logins, want)
		}
		if strings.Contains(flags, "--hosts") { // that file needs a key and parameters
			continue
		}
		if _, faults := conf.Parse("member.xml", []byte(text), conf.Options{}); len(faults) > 0 {
			t.Errorf("%s: %s", flags, faults)
		}
	}
}

func TestForwardAuthFlagsThatDoNotFit(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--forward-auth ws://sso":                                                          "--forward-auth: ws://sso is not an http or https URL",
		"--forward-auth-path /oauth2/":                                                     "add --forward-auth URL",
		"--forward-auth-headers Remote-User":                                               "add --forward-auth URL",
		"--forward-auth http://sso --forward-auth-path /":                                  "would send all requests",
		"--forward-auth http://sso --forward-auth-headers X-*":                             "is not a header name",
		"--forward-auth http://sso --forward-auth-path /oauth2/ --behind /oauth2=http://a": "has a backend already",
	} {
		if _, err := planFromFlags(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestFlagsWithoutABackendToApplyToAreRefused(t *testing.T) {
	t.Parallel()
	const login = " --forward-auth http://sso --forward-auth-path /oauth2/"
	for line, want := range map[string]string{
		"--behind echo --health-check /health" + login:          "only an http:// or ws:// backend",
		"--behind echo --grace 1m" + login:                      "resumption needs a backend",
		"--behind mqtt --handover resume" + login:               "handover needs",
		"--behind mqtt --compression" + login:                   "only HTTP responses",
		"--behind mqtt --location-paths auto" + login:           "only the redirects of an HTTP backend",
		"--behind grpc://a:1 --health-check /health" + login:    "is not a health check for a gRPC backend",
		"--behind http://a:1 --front http://h:1/oauth2" + login: "path of the login pages",
		"--behind grpc://a:1 --compression":                     "only HTTP responses",
		"--behind grpc://a:1 --grace 1m":                        "gRPC calls cannot be resumed",
	} {
		if _, err := planFromFlags(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestForwardAuthPathIsAbsolute(t *testing.T) {
	t.Parallel()
	for flags, accepts := range map[string][]string{
		"--behind http://a:1/ --front http://localhost:81/app/": {"http://localhost:81/app/", "http://localhost:81/oauth2/"},
		"--behind ws://a:1/ --front ws://localhost:81/chat":     {"ws://localhost:81/chat", "http://localhost:81/oauth2/"},
		"--behind http://a:1/ --front http://one:81/a/,http://one:81/b/,http://two:81/b/": {
			"http://one:81/a/", "http://one:81/b/", "http://two:81/b/", "http://one:81/oauth2/", "http://two:81/oauth2/",
		},
	} {
		p, err := planFromFlags(flags + " --forward-auth http://sso:4180/ --forward-auth-path /oauth2/")
		if err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		for _, accept := range accepts {
			if n := strings.Count(text, "<accept>"+accept+"<"); n != 1 {
				t.Errorf("%s: %d accepts at %s in\n%s", flags, n, accept, text)
			}
		}
		if _, faults := conf.Parse("member.xml", []byte(text), conf.Options{}); len(faults) > 0 {
			t.Errorf("%s: %s", flags, faults)
		}
	}
}
