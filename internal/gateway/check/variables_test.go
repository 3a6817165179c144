package check

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestRollbackVariables(t *testing.T) {
	const (
		key     = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
		cluster = "<cluster><name>c</name><accept>tcp://127.0.0.1:5942</accept></cluster>"
		linger  = "<kz:gateway><kz:drain.linger>5 s</kz:drain.linger></kz:gateway>"
	)
	t.Setenv(conf.ClusterKeyVariable, key)
	login := map[string]string{"KZFAST_BEHIND": "echo", "KZFAST_FORWARD_AUTH": "http://sso/?key=" + key}
	for _, c := range []struct {
		name, release, file string
		forFlags            map[string]string
		options             conf.Options
		want                string
	}{
		{name: "an older release", release: "1.4.0", forFlags: login, want: "release 1.4.0 ignores KZFAST_FORWARD_AUTH in"},
		{name: "the first that reads it", release: "1.5.0", forFlags: login},
		{name: "a later one", release: "1.10.0", forFlags: login},
		{name: "a build without a number", release: "dev", forFlags: login},
		{name: "a switch that is on", release: "1.3.0", forFlags: map[string]string{"KZFAST_COMPRESSION": "on"}, want: "KZFAST_COMPRESSION"},
		{name: "a switch that is off", release: "1.3.0", forFlags: map[string]string{"KZFAST_COMPRESSION": "Off"}},
		{name: "in place of an option", release: "1.4.0", options: conf.Options{DrainLinger: "9s"}, want: conf.DrainLingerVariable},
		{name: "overridden by the file", release: "1.4.0", options: conf.Options{DrainLinger: "9s"}, file: linger},
		{name: "another drain mode", release: "1.3.0", options: conf.Options{DrainMode: "finish"}, want: conf.DrainModeVariable},
		{name: "the old drain mode", release: "1.3.0", options: conf.Options{DrainMode: "gradual"}},
		{name: "the key of a cluster", release: "1.2.0", file: cluster, want: conf.ClusterKeyVariable},
		{name: "a key without a cluster", release: "1.2.0"},
	} {
		c.options.Text = []byte("<gateway-config>" + c.file + "</gateway-config>")
		got := ""
		if err := RollbackVariables("member.xml", c.options, c.forFlags, c.release); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, key) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
