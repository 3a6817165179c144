package conf

import (
	"strings"
	"testing"
)

var relayCluster = blockWith("cluster", "name=c", "accept=tcp://127.0.0.1:5942", "connect=tcp://127.0.0.1:5943")

func TestRelayOption(t *testing.T) {
	const key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	for _, tt := range []struct {
		version                      Kind
		key, connect, value, warning string
		want                         bool
	}{
		{KaazingFile, key, "tcp://b:1", "", "", true},
		{KaazingFile, key, "ws://b/", "on", "", true},
		{KzfastFile, key, "ssl://b:1", "", "", true},
		{KzfastFile, key, "tcp://b:1", "off", "", false},
		{KzfastFile, key, "udp://b:1", "", "", false},
		{KzfastFile, key, "udp://b:1", "on", "no effect on backends that use UDP", true},
		{KzfastFile, "", "tcp://b:1", "on", "no effect without a cluster key", true},
	} {
		t.Setenv(ClusterKeyVariable, tt.key)
		properties := ""
		if tt.value != "" {
			properties = blockWith("properties", "kz:connect.relay="+tt.value)
		}
		c, ds := Parse("m.xml", []byte(document(serviceOf("proxy", "ws://a/", tt.connect, properties)+relayCluster)), Options{Kind: tt.version})
		if c == nil {
			t.Fatal(ds)
		}
		got, findings := c.Services[0].RelaysBackends(), ds.String()
		if got != tt.want || !strings.Contains(findings, tt.warning) || tt.warning == "" && strings.Contains(findings, "connect.relay") {
			t.Errorf("%+v: got %v and %q", tt, got, findings)
		}
	}
}
