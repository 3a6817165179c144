package conf

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestClusterKeyFromTheEnvironment(t *testing.T) {
	first, second := bytes.Repeat([]byte{0xfb}, 32), bytes.Repeat([]byte{2}, 16)
	a, b := base64.StdEncoding.EncodeToString(first), base64.StdEncoding.EncodeToString(second)
	dir := t.TempDir()
	if _, err := MakeKeyFile(filepath.Join(dir, "cluster.key")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		value, element string
		keys           [][]byte
		finding        string
	}{
		"one key":          {value: a, keys: [][]byte{first}},
		"quoted":           {value: `"` + a + `"` + "\r\n", keys: [][]byte{first}},
		"a list":           {value: a + ", " + b, keys: [][]byte{first, second}},
		"a key file":       {value: "# a comment, with a comma\n" + b + "\n" + a + "\n", keys: [][]byte{second, first}},
		"empty":            {value: " ", finding: "the cluster has no key"},
		"too short":        {value: a[:30], finding: "error: KZFAST_CLUSTER_KEY holds no usable key"},
		"a path":           {value: "/etc/kzfast/cluster.key", finding: "error: KZFAST_CLUSTER_KEY holds no usable key"},
		"beside a file":    {value: a, element: "<kz:key-file>cluster.key</kz:key-file>", finding: "warning: KZFAST_CLUSTER_KEY is ignored"},
		"taken for a path": {value: a, element: "<kz:key-file>${KZFAST_CLUSTER_KEY}</kz:key-file>", finding: "holds the key itself"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(ClusterKeyVariable, c.value)
			cfg, found := Parse(filepath.Join(dir, "member.xml"), []byte(`<gateway-config><cluster><name>c</name>
<accept>tcp://10.0.0.1:5942</accept><connect>tcp://10.0.0.2:5942</connect>`+c.element+`</cluster>
<service><name>a</name><accept>ws://h:1/</accept><type>echo</type></service></gateway-config>`), Options{})
			output := found.String()
			if !strings.Contains(output, c.finding) || c.finding == "" && len(found) > 0 {
				t.Errorf("got %q, want %q", output, c.finding)
			}
			if cfg != nil {
				output += fmt.Sprint(cfg.Settings)
			}
			if strings.Contains(output, a[:20]) {
				t.Errorf("the key is shown: %s", output)
			}
			if c.keys != nil && (cfg == nil || !slices.EqualFunc(cfg.Cluster.Keys, c.keys, bytes.Equal) || len(cfg.Cluster.AffinityKeys) != len(c.keys)) {
				t.Errorf("the cluster lacks the keys %x", c.keys)
			}
		})
	}
}
