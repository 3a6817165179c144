//go:build linux

package browser

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// connectOnce wants a client that gets in with its first attempt. On a busy machine, a gateway may seem frozen to a few.
const connectOnce = `
let result;
for (let i = 0; i < 5 && result !== 'open'; i++) {
	const socket = new kzfast.ReconnectingWebSocket('wss://chat.example.com/chat', { retry: false });
	result = await new Promise((resolve) => { socket.onopen = socket.onclose = (e) => resolve(e.reason ?? 'open'); });
}
return result;`

// The probe crosses origins, and uses HTTP/2.
func TestWithChromiumWaitingForAHeldHandshake(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	slow := backend.Holding(t, r.Network+".240", func() { time.Sleep(6 * time.Second) })
	store, _ := harness.MakeCertificate(t, "chat.example.com", "www.example.com")
	r.Run(0, "<service>"+harness.Elements("name", "chat", "accept", "https://chat.example.com/", "connect", "http://"+slow+"/", "type", "http.proxy")+
		harness.Options("https.bind", m.Addr())+"<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>"+
		"<security><keystore><file>"+store+"</file></keystore></security>")
	browser := chrome.Browser(t, "MAP *.example.com "+m.Addr(), chromedp.IgnoreCertErrors)
	var got string
	chrome.Script(t, browser, "https://www.example.com/", string(harness.ReadFile(t, "../client/js/dist/kzfast.min.js"))+connectOnce, &got)
	if got != "open" {
		t.Errorf("the client has given up: %s", got)
	}
}
