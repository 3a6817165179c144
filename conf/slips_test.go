package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func findingsOf(body string) Diagnostics {
	_, ds := Parse("m.xml", []byte(document(body)), Options{Kind: KzfastFile})
	return ds
}

func TestIntervalThatLooksLikeMillisecondsIsAWarning(t *testing.T) {
	t.Parallel()
	for option, want := range map[string]string{
		"kz:client.grace=30000":    "<kz:client.grace> 30000 has no unit, so it counts as seconds: 8h20m0s; write 30000 ms for milliseconds, or 30000 s",
		"kz:connect.timeout=1500":  "<kz:connect.timeout> 1500 has no unit",
		"kz:client.grace=30":       "",
		"kz:client.grace=30000s":   "",
		"kz:client.grace=30000ms":  "",
		"kz:response.timeout=3600": "",
	} {
		ds := findingsOf(serviceOf("http.proxy", "http://a/", "http://b/", blockWith("properties", option)))
		if got := ds.String(); ds.Failed() || len(ds) != min(len(want), 1) || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", option, got, want)
		}
	}
}

func TestFaultOfAServiceWithGraceOrHandoverIsSaidOnce(t *testing.T) {
	t.Parallel()
	for _, option := range []string{"kz:client.grace=30s", "kz:handover=resume"} {
		site := func(name, accept, more string) string {
			return strings.Replace(serviceOf("http.proxy", accept, "http://b/", blockWith("properties", option)+more), "http.proxy", name, 1)
		}
		for name, body := range map[string]string{
			"no certificate": site("p", "https://a/", ""),
			"same accept":    site("p", "http://a/", "") + site("q", "http://a/", ""),
			"raw port":       serviceOf("echo", "tcp://a:80", "", "") + site("p", "http://a/", ""),
			"other proxies":  site("p", "http://a/p/", "") + site("q", "http://a/q/", blockWith("accept-options", "kz:trusted.proxies=10.0.0.1")),
		} {
			if ds := findingsOf(body); len(ds) != 1 || strings.Contains(ds.String(), webSocketsSuffix) {
				t.Errorf("%s, %s: got\n%s", option, name, ds)
			}
		}
	}
}

func TestPasswordHashIsNamed(t *testing.T) {
	t.Parallel()
	const salted = "c2FsdHNhbHQ$bm90LWEtcmVhbC1oYXNoLi4"
	load := func(users string) (*Config, Diagnostics) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "users.xml"), []byte(users), 0o600); err != nil {
			t.Fatal(err)
		}
		module := element("login-module", elements([]string{"type=file", "success=required"})+blockWith("options", "file=users.xml"))
		realm := element("realm", element("name", "r")+element("authentication", element("http-challenge-scheme", "Basic")+element("login-modules", module)))
		service := serviceOf("echo", "ws://a/", "", element("realm-name", "r")+element("authorization-constraint", "<require-valid-user/>"))
		return Parse(filepath.Join(dir, "m.xml"), []byte(document(service+element("security", realm))), Options{})
	}
	for password, isHash := range map[string]bool{
		"$apr1$" + salted: true, "$2y$05$" + salted: true, "$6$" + salted: true, "$argon2id$v=19$" + salted: true,
		"{SHA}bm90LWEtcmVhbC1oYXNoLi4=": true, "joe:$apr1$" + salted: true, "$1$ecret": false, "correct horse battery staple": false,
	} {
		c, ds := load(element("jaas-config", element("user", element("name", "joe")+element("password", password))))
		got := ds.String()
		if c == nil || c.Realms[0].Modules[0].Users.ByName["joe"].Password != password {
			t.Errorf("%s is no longer the password: %s", password, got)
		}
		if strings.Contains(got, "looks like a hash") != isHash || strings.Contains(got, "kz:http") != isHash || strings.Contains(got, password) {
			t.Errorf("%s: got %q", password, got)
		}
	}
	if _, ds := load("# staff\njoe:$apr1$" + salted + "\n"); !ds.Failed() || !strings.Contains(ds.String(), "it is an htpasswd file") {
		t.Errorf("an htpasswd file: got %q", ds)
	}
}
