//go:build linux

package resume

import (
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// open runs the body of an async function in a page. It has the URL of a completion as url, and prints each event's data by show.
func (s *site) open(page, script string) output {
	s.t.Helper()
	tab := chrome.Browser(s.t, "")
	chrome.Do(s.t, tab, "opening the page", chromedp.Navigate(page))
	evaluate := func(expression string) string {
		text, err := chromedp.Run(tab, chromedp.Evaluate[string](expression))
		if err != nil {
			s.t.Fatal(err)
		}
		return text
	}
	evaluate(`var url = ` + strconv.Quote("http://"+s.network.addr+"/v1/chat/completions") + `, output = '';
		var show = (data) => { output += (data === '[DONE]' ? 'done' : JSON.parse(data).choices[0].delta.content) + '\n'; };
		(async () => {` + script + `})().catch((e) => { output += e; });
		output`)
	return func() string { return evaluate("output") }
}

func TestWithChromiumEventSourceResumes(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	s := newSite(t)
	s.serve("model_server.mjs", "")
	s.roam(s.open("http://"+s.network.addr+"/", `
		const source = new EventSource(url);
		source.onmessage = ({ data }) => {
			show(data);
			if (data === '[DONE]') source.close();
		};`))
}

// The page has another origin than the gateway, so each return needs a preflight.
func TestWithChromiumFetchResumesAcrossOrigins(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	for name, constraint := range map[string]string{
		"allowed by the backend": "",
		"allowed by the gateway": "<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint>",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.roam(s.open(s.serve("model_server.mjs", constraint), `
				const { fetch } = await import('/kzfast.js');
				const response = await fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' });
				let rest = '';
				for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
					const lines = (rest + text).split('\n');
					rest = lines.pop();
					for (const line of lines) if (line.startsWith('data: ')) show(line.slice('data: '.length));
				}`))
		})
	}
}
