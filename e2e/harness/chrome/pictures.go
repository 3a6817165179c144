//go:build linux

package chrome

import (
	"context"
	"os"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Picture puts what the browser shows into the documentation: make golden. Other runs leave
// that alone.
func Picture(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	if !*harness.Update {
		return
	}
	quality := int64(50)
	Do(t, ctx, "take the mouse away", chromedp.MouseEvent("mouseMoved", 1, 1))
	shot, err := chromedp.Run(ctx, func(ctx context.Context, tab *chromedp.Target) (page.CaptureScreenshotResult, error) {
		return cdp.Call(ctx, tab, page.CaptureScreenshot, page.CaptureScreenshotParams{Format: page.CaptureScreenshotFormatWebp, Quality: &quality})
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("../docs/"+name+".webp", shot.Data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// KeepPicture writes the page to the file that KZFAST_SCREENSHOT names.
func KeepPicture(t *testing.T, ctx context.Context) {
	t.Helper()
	if file := os.Getenv("KZFAST_SCREENSHOT"); file != "" {
		png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
		if err == nil {
			err = os.WriteFile(file, png, 0o644)
		}
		if err != nil {
			t.Error(err)
		}
	}
}
