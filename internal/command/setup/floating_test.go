package setup

import (
	"errors"
	"strings"
	"testing"
)

func TestHostsNeedCertificatesOnlyForRedirects(t *testing.T) {
	for _, test := range []struct {
		behind, hosts string
		floating      bool
		want          string // in the error or the file
	}{
		{"http://10.0.0.9/", "10.0.0.1,10.0.0.2", false, "<https.bind>${member}:443<"},
		{"http://10.0.0.9/ /ws=ws://10.0.0.9/", "10.0.0.1,10.0.0.2", false, "use public names"},
		{"ws://10.0.0.9/", "10.0.0.1,10.0.0.2", true, "<wss.bind>443<"},
		{"ws://10.0.0.9/", "", true, "a floating address moves between hosts"},
	} {
		p := &Plan{Floating: test.floating}
		err := errors.Join(p.Behind(test.behind), p.Front("https://app.example.com/"), p.Certificate(""), p.Hosts(test.hosts))
		got, _ := p.Text()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) || strings.Contains(got, "<type>balancer") {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}
