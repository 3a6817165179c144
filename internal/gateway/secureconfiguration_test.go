package gateway

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// secureSample has the ways in which configurations of KAAZING Gateway use TLS, in one file.
const secureSample = `<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway">
  <properties>
    <property><name>gateway.hostname</name><value>IP</value></property>
    <property><name>gateway.base.port</name><value>PORT0</value></property>
    <property><name>gateway.secure.port</name><value>PORT1</value></property>
  </properties>
  <service-defaults>
    <accept-options>
      <ssl.ciphers>HIGH,MEDIUM,!ADH,!KRB5</ssl.ciphers>
      <ws.inactivity.timeout>60 seconds</ws.inactivity.timeout>
    </accept-options>
  </service-defaults>
  <service>
    <name>pages</name>
    <accept>http://${gateway.hostname}:${gateway.base.port}/</accept>
    <accept>https://${gateway.hostname}:${gateway.secure.port}/</accept>
    <type>directory</type>
    <properties><directory>/public</directory><welcome-file>page.html</welcome-file></properties>
  </service>
  <service>
    <name>echo</name>
    <accept>ws://${gateway.hostname}:${gateway.base.port}/echo</accept>
    <accept>wss://${gateway.hostname}:${gateway.secure.port}/echo</accept>
    <type>echo</type>
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint>
  </service>
  <service>
    <name>hub</name>
    <accept>wss://${gateway.hostname}:${gateway.secure.port}/hub</accept>
    <connect>wss://${gateway.hostname}:${gateway.secure.port}/echo</connect>
    <type>proxy</type>
    <connect-options><tls.protocols>TLSv1.2</tls.protocols></connect-options>
  </service>
  <service>
    <name>raw</name>
    <accept>tls://${gateway.hostname}:PORT2</accept>
    <connect>ssl://${gateway.hostname}:PORT3</connect>
    <type>proxy</type>
  </service>
  <service>
    <name>partners</name>
    <accept>ssl://${gateway.hostname}:PORT3</accept>
    <type>echo</type>
    <accept-options><tls.verify-client>required</tls.verify-client><tls.protocols>TLSv1.2,TLSv1.3</tls.protocols></accept-options>
  </service>
  <service>
    <name>behind a load balancer that ends TLS</name>
    <accept>wss://www.example.com:443/echo</accept>
    <type>echo</type>
    <accept-options><ssl.encryption>disabled</ssl.encryption><wss.bind>IP:PORT4</wss.bind></accept-options>
  </service>
  <security>
    <keystore><type>JCEKS</type><file>keystore.db</file></keystore>
    <truststore><file>truststore.db</file></truststore>
  </security>
</gateway-config>
`

// Each of them serves a client.
func TestSecureSample(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.68")
	var ports [5]int
	text := strings.ReplaceAll(secureSample, "IP", ip)
	for i := range ports {
		ports[i] = freeport.New(t)
		text = strings.ReplaceAll(text, "PORT"+strconv.Itoa(i), strconv.Itoa(ports[i]))
	}
	id, dir := testkit.NewIdentity(ip), t.TempDir()
	for name, content := range map[string]string{
		"web/public/page.html": "a page", "conf/keystore.db": string(id.PEM), "conf/truststore.db": string(id.PEM), "conf/gateway-config.xml": text,
	} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	cfg, faults := check.Load(filepath.Join(dir, "conf", "gateway-config.xml"), conf.Options{})
	if cfg == nil {
		t.Fatal(faults)
	}
	run(t, cfg, testLogger(t))

	mustEcho(t, ip, fmt.Sprintf("ws://%s:%d/echo", ip, ports[0]))
	mustEcho(t, ip, fmt.Sprintf("wss://%s:%d/echo", ip, ports[1]), overTLS(trusting(id)))
	mustEcho(t, ip, fmt.Sprintf("wss://%s:%d/hub", ip, ports[1]), overTLS(trusting(id)))
	for i, scheme := range []string{"http", "https"} {
		pages := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(id)}}
		defer pages.CloseIdleConnections()
		r, err := pages.Get(fmt.Sprintf("%s://%s:%d/", scheme, ip, ports[i]))
		if err != nil {
			t.Fatal(err)
		}
		if got := body(t, r); got != "a page" {
			t.Errorf("%s: %q", scheme, got)
		}
	}
	raw := dialTLS(t, hostPort(ip, ports[2]), trusting(id))
	io.WriteString(raw, "through two TLS connections")
	expect(t, raw, "through two TLS connections")
	if c, err := tls.Dial("tcp", hostPort(ip, ports[3]), trusting(id)); err == nil {
		defer c.Close()
		if _, err := c.Read(make([]byte, 1)); err == nil {
			t.Error("a partner without a certificate gets in")
		}
	}
	r := get(t, hostPort(ip, ports[4]), "/echo", "www.example.com", with(upgradeHeaders, "Origin: https://www.example.com")...)
	if r.StatusCode != 101 {
		t.Errorf("in plain text, as TLS has ended before: %s", r.Status)
	}
}
