//go:build linux

package security

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// TestWithJavaKeyStore runs the sample cluster with wss and https for ws and http.
// Its key store is of the type that the samples name, made by keytool, with a certificate for
// the public name and one for the members' addresses.
func TestWithJavaKeyStore(t *testing.T) {
	t.Parallel()
	const legacy = "../conf/testdata/legacy/"
	r := harness.NewRig(t, 2)
	keystore, password := filepath.Join(r.Dir, "keystore.db"), strings.TrimSpace(string(harness.ReadFile(t, legacy+"keystore.pw")))
	roots := x509.NewCertPool()
	keytool := func(args ...string) []byte {
		t.Helper()
		args = append(args, "-keystore", keystore, "-storetype", "JCEKS", "-storepass", password)
		return []byte(harness.Output(t, exec.Command(harness.Installed(t, "keytool", "default-jdk"), args...)) + "\n")
	}
	for alias, names := range map[string]string{"public": "dns:example.com", "members": "ip:" + r.Members[0].IP + ",ip:" + r.Members[1].IP} {
		keytool("-genkeypair", "-alias", alias, "-keyalg", "EC", "-dname", "CN="+alias, "-ext", "san="+names, "-keypass", password)
	}
	roots.AppendCertsFromPEM(keytool("-list", "-rfc"))
	for name, text := range map[string][]byte{"keystore.pw": []byte(password), "jaas-config.xml": harness.ReadFile(t, legacy+"jaas-config.xml")} {
		if err := os.WriteFile(filepath.Join(r.Dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i, m := range r.Members {
		own := fmt.Sprintf("172.19.19.%d", 4+i)
		text := strings.NewReplacer("ws://", "wss://", "http://$", "https://$", fmt.Sprintf("member%d.example.com", i+1), m.IP, own, m.IP,
			"<type>balancer</type>", `<type>balancer</type><properties><kz:balancer.policy xmlns:kz="urn:kzfast:config:1">random</kz:balancer.policy></properties>`,
			"224.2.2.44:44444", r.Group, ">8001<", ">"+harness.Itoa(r.Port)+"<", fmt.Sprintf(">%d<", 5942+i), ">"+harness.Itoa(r.Gossip)+"<").
			Replace(string(harness.ReadFile(t, fmt.Sprintf("%scluster-member-%d-config.xml", legacy, i+1))))
		file := filepath.Join(r.Dir, m.Name+".xml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		m.Process = harness.Start(t, r.Dir, m.Name, nil, harness.Kzfast(t), "-config", file)
	}
	r.Names["example.com"] = r.Names["balancer.example.com"]
	uri := fmt.Sprintf("wss://example.com:%d/echo", r.Port)
	for _, m := range r.Members {
		m.WaitFor(harness.Started, 0, harness.Patience)
		harness.Eventually(t, harness.Patience, func() bool {
			text := m.Text(0)
			_, last, _ := strings.Cut(text[max(strings.LastIndex(text, "balance URI: "+uri), 0):], "target list:")
			line, _, _ := strings.Cut(last, "\n")
			return strings.Contains(line, "wss://"+r.Members[0].Addr()) && strings.Contains(line, "wss://"+r.Members[1].Addr())
		}, "%s does not hand out both members", m.Name)
	}
	for _, kind := range harness.VendorKinds {
		seen := make(map[string]bool)
		for range 16 {
			c := r.Vendor(t, uri, vendorclient.Options{Kind: kind, TLS: &tls.Config{RootCAs: roots}, Trace: harness.NewSteps(t).Add})
			harness.Echoes(t, r.Ctx, c, vendorclient.Text("through"))
			seen[c.URL()] = true
			c.Close(1000, "")
		}
		if len(seen) != 2 {
			t.Errorf("%v: sixteen clients reached %v", kind, seen)
		}
	}
	// Clients that follow no redirect are served where they come, or relayed, as the policy wants it.
	door := func(string) (net.Conn, error) {
		return tls.Dial("tcp4", r.Members[0].Addr(), &tls.Config{RootCAs: roots, ServerName: "example.com"})
	}
	for range 64 { // enough to make this member the busier one, even if the clients above still count for the other
		c, err := harness.Open(door, "", uri)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Echo("served or relayed"); err != nil {
			t.Fatal(err)
		}
	}
	other := r.Members[1]
	other.Signal(syscall.SIGTERM)
	other.WaitFor("quiesce begun", 0, harness.Patience)
	if strings.Contains(other.Text(0), "quiesce begun  sessions=0") {
		t.Error("no client was relayed to the other member")
	}
}
