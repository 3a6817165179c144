//go:build linux

package browser

import (
	"encoding/binary"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

func TestWithChromiumClosedSessionsSayWhyAndShowTheReasonAsText(t *testing.T) {
	t.Parallel()
	const reason, table = `<img src=x> over quota`, "[data-test=closed-sessions]"
	r := harness.NewRig(t, 1)
	r.WriteUsers()
	backend := harness.WSBackend(t, r.Network+".201", func(req *http.Request, c *harness.WSConn) {
		if req.URL.Path == "/quota" {
			c.Reply(0x88, append(binary.BigEndian.AppendUint16(nil, 4008), reason...))
		}
	})
	m := r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:admin.realm", "demo", "kz:admin.role", "AUTHORIZED"))+
		harness.Svc("chat", "http.proxy", "http", "/chat/", harness.Elements("connect", "http://"+backend.Addr+"/"), "")+
		harness.Svc("console", "directory", "http", "/commandcenter", "", harness.Props("directory", "/commandcenter"))+harness.Realm("Basic"))
	for _, path := range []string{"/chat/quota", "/chat/crash"} {
		c := m.Connect(t, path)
		harness.CloseCode(c)
		c.Close()
	}

	ctx := chrome.NewBrowser(t)
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://"+m.Addr()+"/commandcenter/#/sessions"))
	chrome.LogIn(t, ctx, "joe", "welcome")
	chrome.Do(t, ctx, "list closed sessions", chromedp.Click("[data-test=closed]"))
	for _, want := range []string{"4008", reason, "1006", "lost", "backend", backend.Addr} {
		chrome.Until(t, ctx, chrome.Shows(table+" tbody", want))
	}
	if n := chrome.CountElements(t, ctx, table+" img"); n > 0 {
		t.Error("the reason has become HTML")
	}
	chrome.Do(t, ctx, "filter by the code", chromedp.Click(table+" a[href$='4008']"))
	chrome.Until(t, ctx, chrome.Shows(".chips", "Code is 4008"))
	chrome.Until(t, ctx, `document.querySelectorAll('`+table+` tbody tr').length === 1`)
}
