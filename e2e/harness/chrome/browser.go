//go:build linux

package chrome

import (
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// NewBrowser starts a headless Chromium with a profile of its own; the test is
// skipped where there is none. What the page complains of is written to the
// test's log, and a breach of its content security policy fails the test.
func NewBrowser(t *testing.T) context.Context {
	t.Helper()
	return NewBrowserBy(t, func(argv ...string) []string { return argv })
}

// NewBrowserBy starts it by another command, which is made from its own.
func NewBrowserBy(t *testing.T, command func(argv ...string) []string) context.Context {
	t.Helper()
	path := harness.InstalledChromium(t)
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.Args = command(cmd.Args...)
			cmd.Path = harness.Installed(t, cmd.Args[0], "iproute2")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			t.Cleanup(func() {
				if cmd.Process != nil {
					syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
				}
			})
		}))
	ctx, cancel := context.WithTimeout(t.Context(), 8*harness.DemoPatience) // for all steps of a test; Until limits each wait
	t.Cleanup(cancel)
	ctx, closeBrowser := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(closeBrowser)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	return ctx
}

// Listen collects what the page writes to the console. The returned function
// ends that and fails the test for what must not be there.
func Listen(t *testing.T, ctx context.Context) (done func()) {
	ctx, cancel := context.WithCancel(ctx)
	messages := chromedp.Console(ctx)
	ended := make(chan struct{})
	var bad []string
	go func() {
		defer close(ended)
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type == chromedp.ConsoleException || strings.Contains(m.Text, "Content Security Policy") {
				bad = append(bad, m.Text)
			}
		}
	}()
	return func() {
		cancel()
		<-ended
		for _, text := range bad {
			t.Errorf("the page complains: %s", text)
		}
	}
}

func Do(t *testing.T, ctx context.Context, what string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, steps...); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Until waits in the page for a condition.
func Until(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	Do(t, ctx, condition, chromedp.Poll[chromedp.Void](condition, chromedp.WithPollingTimeout(harness.DemoPatience)))
}

// See compares what an expression is in the page.
func See(t *testing.T, ctx context.Context, expression, want string) {
	t.Helper()
	if got, err := chromedp.Run(ctx, chromedp.Evaluate[string](expression)); err != nil || got != want {
		t.Errorf("%s is %q, want %q; %v", expression, got, want, err)
	}
}

// SeeIntact is [See] for a value that shows whether data has arrived as it was sent.
func SeeIntact(t *testing.T, ctx context.Context, expression, want string) {
	t.Helper()
	if got, err := chromedp.Run(ctx, chromedp.Evaluate[string](expression)); err != nil || got != want {
		t.Errorf("%s%s is %q, want %q; %v", integrity.MarkIf(err == nil), expression, got, want, err)
	}
}

// Browser starts a headless Chromium; every script has a tab of its own.
func Browser(t *testing.T, rules string, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	path := harness.InstalledChromium(t)
	opts := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(harness.TestFolder(t)),
		chromedp.Flag("proxy-server", "direct://"), chromedp.Flag("host-resolver-rules", rules),
		chromedp.WSURLReadTimeout(30*time.Second))
	alloc, stop := chromedp.NewExecAllocator(context.Background(), append(opts, more...)...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(alloc)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx, chromedp.Navigate("about:blank")); err != nil {
		t.Fatalf("chromium does not start: %v", err)
	}
	return ctx
}

// Script runs an async function in a tab of its own on a page and decodes what
// it resolves to.
func Script(t *testing.T, ctx context.Context, page, body string, out any) {
	t.Helper()
	tab, cancel := chromedp.NewContext(ctx)
	defer cancel()
	tab, stop := context.WithTimeout(tab, harness.Patience)
	defer stop()
	if err := chromedp.Do(tab, chromedp.Navigate(page)); err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	text, err := chromedp.Run(tab, chromedp.Evaluate[string](
		"(async () => { try { return JSON.stringify({ok: await (async () => {"+body+"})()}) } catch (e) { return JSON.stringify({bad: String(e)}) } })()",
		chromedp.EvalAwaitPromise))
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	var result struct {
		OK  json.RawMessage
		Bad string
	}
	if err := json.Unmarshal([]byte(text), &result); err != nil || result.Bad != "" {
		t.Fatalf("script: %s", text)
	}
	if err := json.Unmarshal(result.OK, out); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
}
