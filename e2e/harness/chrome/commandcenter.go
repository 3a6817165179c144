//go:build linux

package chrome

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

func LogIn(t *testing.T, ctx context.Context, name, password string) {
	t.Helper()
	Until(t, ctx, `document.querySelector('[data-test=login]')`)
	Do(t, ctx, "log in", chromedp.SetValue("[name=user]", name), chromedp.SetValue("[name=password]", password), chromedp.Click("[type=submit]"))
}

// Shows is the condition that an element has a text.
func Shows(selector, text string) string {
	return fmt.Sprintf("document.querySelector(%q)?.textContent.includes(%q)", selector, text)
}

// Input writes into a field as a person does, all at once.
func Input(selector, text string) chromedp.Action[chromedp.Void] {
	return chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`{
		const field = document.querySelector(%q);
		field.value = %q;
		field.dispatchEvent(new Event('input', {bubbles: true}));
	}`, selector, text))
}

func CountElements(t *testing.T, ctx context.Context, selector string) int {
	t.Helper()
	n, err := chromedp.Run(ctx, chromedp.Evaluate[int](fmt.Sprintf("document.querySelectorAll(%q).length", selector)))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

const (
	MadeUpBalancer = "wss://gateway.example.com/echo"
	MadeUpPassword = "secret"
	HostileUser    = `<img src=x onerror="document.title='owned'">`
)
