//go:build linux

package docs

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// guideHosts is what the guide has its readers write into their hosts files.
const guideHosts = `127.0.0.1 localhost
172.19.19.4 member1.example.com example.com
172.19.19.5 member2.example.com example.com
`

// commandCenterOfGuide is added to the sample members: the directory with the Command
// Center, and the management service (management.md §2.1).
const commandCenterOfGuide = `
  <service>
    <name>commandcenter-directory</name>
    <accept>http://${gateway.hostname}:${operator.port}/commandcenter</accept>
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
      <welcome-file>index.html</welcome-file>
    </properties>
    <accept-options>
      <tcp.bind>${gateway.ip.address}:${operator.port}</tcp.bind>
    </accept-options>
    <realm-name>staff</realm-name>
  </service>
  <service>
    <name>SNMP Management</name>
    <accept>ws://${node.hostname}:${operator.port}/snmp</accept>
    <type>management.snmp</type>
    <accept-options>
      <tcp.bind>${gateway.ip.address}:${operator.port}</tcp.bind>
    </accept-options>
    <realm-name>staff</realm-name>
    <authorization-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </authorization-constraint>
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${operator.port}</allow-origin>
    </cross-site-constraint>
  </service>
  <security>`

// TestWithChromiumGuideAddresses runs the sample cluster at the addresses of KAAZING's guide, each member on a host
// of its own, and opens the Command Center and KAAZING Gateway's page where the guide has them.
func TestWithChromiumGuideAddresses(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	l, dir := harness.NewLabAt(t, 2, "172.19.19", 4), harness.TestFolder(t)
	hosts := filepath.Join(dir, "hosts")
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(hosts, guideHosts)
	var members []*harness.Process
	for i := range 2 {
		name := fmt.Sprintf("member%d", i+1)
		folder := filepath.Join(dir, name, "conf")
		if err := os.MkdirAll(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{"jaas-config.xml", "keystore.db", "keystore.pw"} {
			write(filepath.Join(folder, file), string(harness.ReadFile(t, "../conf/testdata/legacy/"+file)))
		}
		text := string(harness.ReadFile(t, fmt.Sprintf("../conf/testdata/legacy/cluster-member-%d-config.xml", i+1)))
		file := filepath.Join(folder, "gateway-config.xml")
		write(file, strings.Replace(text, "<security>", commandCenterOfGuide, 1))
		members = append(members, harness.Start(t, dir, name, nil, l.Command(i, hosts, harness.Kzfast(t), "-config", file)...))
	}
	for _, m := range members {
		m.WaitFor(harness.Started, 0, harness.Patience)
		m.WaitFor("ws://member1.example.com:8001/echo, ws://member2.example.com:8001/echo]", 0, harness.Patience)
	}

	t.Run("the page", func(t *testing.T) {
		ctx := chrome.NewBrowserBy(t, func(argv ...string) []string { return l.Command(0, hosts, argv...) })
		chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://example.com:8000/commandcenter"))
		done := chrome.Listen(t, ctx)
		chrome.LogIn(t, ctx, "admin", "admin")
		chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))
		chrome.Until(t, ctx, `document.querySelectorAll('[data-test=member-tile][data-state=up]').length === 2`)
		chrome.Do(t, ctx, "look for differences", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/configuration?view=differences')`))
		chrome.Until(t, ctx, chrome.Shows("main", "172.19.19.5:5943 is not included. The cluster has no key"))
		chrome.Until(t, ctx, chrome.Shows("main", "not all members could be compared"))
		done()
	})
	t.Run("KAAZING Gateway's page", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		defer cancel()
		addresses := strings.NewReplacer("member1.example.com", "172.19.19.4", "member2.example.com", "172.19.19.5")
		connect := func(uri string) *vendorclient.Conn {
			t.Helper()
			c, err := vendorclient.Dial(ctx, uri, vendorclient.Options{Challenge: vendorclient.Basic("admin", "admin"), DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
				return l.Inside(0)(addresses.Replace(addr))
			}})
			if err != nil {
				t.Fatalf("%s: %v", uri, err)
			}
			t.Cleanup(c.Abort)
			return c
		}
		c := connect("ws://member1.example.com:8000/snmp")
		for request, name := range snmpExamples {
			message, err := hex.DecodeString(strings.ReplaceAll(request, " ", ""))
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Send(vendorclient.Binary(message)); err != nil {
				t.Fatal(err)
			}
			got, err := c.Receive(ctx)
			if err != nil {
				t.Fatal(err)
			}
			answer, err := vendorclient.DecodeSNMP(got.Data)
			if err != nil || answer.Status != 0 || answer.Names[0] != name {
				t.Errorf("%s: %v, %v", request, answer, err)
			}
		}
		p := vendorclient.NewPage(t, c)
		p.LogIn(members[0].Cmd.Process.Pid)
		echo, err := harness.Open(l.Inside(0), "172.19.19.4:8001", "ws://member1.example.com:8001/echo")
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan int)
		go func() {
			code := harness.CloseCode(echo)
			echo.Close()
			ended <- code
		}()
		p.CloseNext()
		if code := <-ended; code != 1000 {
			t.Errorf("the client sees close code %d", code)
		}
		p.HearSummaries()
		var managed map[string][]string
		harness.Eventually(t, harness.Patience, func() bool { // beside several browsers a member may be silent for a moment
			managed = p.Managed()
			return len(managed) == 2
		}, "the page is not told of both members")
		for _, uris := range managed {
			if uris[0] == "ws://member2.example.com:8000/snmp" {
				vendorclient.NewPage(t, connect(uris[0])).LogIn(members[1].Cmd.Process.Pid)
			}
		}
	})
}

// snmpExamples are requests that the vendor's page was seen to send (management.md
// §2.3), with the first object of the answer.
var snmpExamples = map[string]string{
	"30 27 02 01 01 04 06 70 75 62 6C 69 63 AB 1A 02 01 03 02 01 00 02 01 00 30 0F 30 0D 06 09 2B 06 01 04 01 81 E4 0D 01 05 00":       "1.3.6.1.4.1.29197.1.1.1.0",
	"30 29 02 01 01 04 06 70 75 62 6C 69 63 A0 1C 02 01 08 02 01 00 02 01 00 30 11 30 0F 06 0B 2B 06 01 04 01 81 E4 0D 05 29 00 05 00": "1.3.6.1.4.1.29197.5.41.0",
}
