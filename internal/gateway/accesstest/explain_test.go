package accesstest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/testutil/accessmodel"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

type explainFunc = func(api.Inquiry) (*api.Explanation, error)

// maxAsked is how many gateways of a test are asked through their admin socket, which costs more than the request itself.
const maxAsked = 50

// An explainer has each request explained from the file, and also by the running gateway.
type explainer struct {
	t           *testing.T
	url, config string
	started     int
	sources     map[string]explainFunc
	predictions map[*accessmodel.Observation][]prediction

	outcomes      map[api.Outcome]int
	disagreements map[string]int
}

type prediction struct {
	*api.Explanation
	source    string
	questions []accessmodel.Question
}

func newExplainer(t *testing.T, lab *accessmodel.Lab, port int) *explainer {
	x := &explainer{t: t, url: fmt.Sprint("http://127.0.0.1:", port), outcomes: make(map[api.Outcome]int), disagreements: make(map[string]int)}
	lab.Inspect = func(o *accessmodel.Observation) {
		if raw := bytesOf(o); raw != nil {
			for source := range x.sources {
				x.predictions[o] = append(x.predictions[o], x.predict(source, raw))
			}
		}
	}
	return x
}

// start is an [accessmodel.Starter].
func (x *explainer) start(file string) (stop func()) {
	cfg := testkit.Must(check.LoadAnywhere(file, conf.Options{}))
	offline, discard, err := gateway.Offline(cfg)
	if err != nil {
		x.t.Fatal(err)
	}
	admin := &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", cfg.Gateway.Operators.Socket)
	}}}
	running := func(q api.Inquiry) (e *api.Explanation, err error) {
		res := testkit.Must(admin.Post("http://kzfast/api/v1/explain", "application/json", bytes.NewReader(testkit.Must(json.Marshal(q)))))
		defer res.Body.Close()
		err = json.NewDecoder(res.Body).Decode(&e)
		return e, err
	}
	x.config, x.sources = string(testkit.Must(os.ReadFile(file))), map[string]explainFunc{"file": offline, "running gateway": running}
	x.predictions = make(map[*accessmodel.Observation][]prediction)
	if x.started++; x.started > maxAsked {
		delete(x.sources, "running gateway")
	}
	stopGateway := inProcess(x.t)(file)
	return func() {
		admin.CloseIdleConnections()
		discard()
		stopGateway()
	}
}

// bytesOf returns the request as HTTP/1, into which the gateway translates HTTP/2. It is nil if HTTP/2 forbids the request.
func bytesOf(o *accessmodel.Observation) []byte {
	r := o.Request
	if r.Version != accessmodel.HTTP2 {
		return []byte(r.HTTP1(o.ID))
	}
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, f := range r.HTTP2Header(o.ID) {
		encoder.WriteField(hpack.HeaderField{Name: strings.ToLower(f.Name), Value: f.Value})
	}
	var head http2.Request
	head.Begin(1 << 20)
	switch {
	case new(http2.Decoder).Decode(&head, block.Bytes()) != nil || head.End(r.Body == "") != nil:
		return nil
	case r.Body != "" && head.Length < 0:
		return fmt.Appendf(head.Text, "%x\r\n%s\r\n0\r\n\r\n", len(r.Body), r.Body)
	}
	return append(head.Text, r.Body...)
}

// predict gives each subrequest of the explanation to the mock login server, and asks again with its response.
func (x *explainer) predict(source string, raw []byte) prediction {
	p, q := prediction{source: source}, api.Inquiry{URL: x.url, Raw: raw, Client: netip.MustParseAddr("127.0.0.1"), IsLocal: true}
	for {
		if p.Explanation = testkit.Must(x.sources[source](q)); len(p.Subrequests) <= len(q.AuthStatus) {
			return p
		}
		sub := p.Subrequests[len(q.AuthStatus)]
		w, r := httptest.NewRecorder(), httptest.NewRequest(sub.Method, sub.URL, nil)
		for _, line := range sub.Headers {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Add(name, value)
		}
		p.questions = append(p.questions, accessmodel.AnswerLogin(w, r))
		if q.AuthStatus = append(q.AuthStatus, w.Code); q.AuthHeaders == nil {
			for _, name := range slices.Sorted(maps.Keys(w.Header())) { // as a server writes them
				q.AuthHeaders = append(q.AuthHeaders, name+": "+w.Header().Get(name))
			}
		}
	}
}

func (x *explainer) compare(observations []*accessmodel.Observation) {
	for _, o := range observations {
		if x.predictions[o] == nil {
			if x.outcomes["invalid HTTP/2"]++; o.Response.Status != 0 && o.Response.Status != http.StatusBadRequest || len(o.Arrivals) > 0 {
				x.t.Errorf("not explained, but served with %d: %s", o.Response.Status, o.Request)
			}
		}
		for _, p := range x.predictions[o] {
			x.outcomes[p.Outcome]++
			if subject := p.disagreement(o); subject != "" {
				if x.disagreements[subject]++; x.disagreements[subject] <= *examples {
					x.t.Errorf("the explanation from the %s is wrong about %s\nrequest: %s\nexplained: %s\nresponse: %+v\narrivals: %+v\nquestions: %+v\n%s",
						p.source, subject, o.Request, testkit.Must(json.Marshal(p.Explanation)), o.Response, o.Arrivals, o.Questions, x.config)
				}
			}
		}
	}
}

func (x *explainer) report() {
	x.t.Logf("explained: %v", x.outcomes)
	if len(x.disagreements) > 0 {
		x.t.Errorf("disagreements: %v", x.disagreements)
	}
	for _, o := range []api.Outcome{api.OutcomeForward, api.OutcomeFile, api.OutcomeRedirect, api.OutcomeLogin, api.OutcomeRefuse} {
		if x.outcomes[o] == 0 {
			x.t.Errorf("no request had the outcome %q, so none was compared", o)
		}
	}
}

// disagreement names what p has got wrong, or returns "".
func (p prediction) disagreement(o *accessmodel.Observation) string {
	var location []string
	for _, line := range p.Headers {
		if name, value, _ := strings.Cut(line, ": "); strings.EqualFold(name, "Location") {
			location = append(location, value)
		}
	}
	switch {
	case p.Outcome == api.OutcomeUnknown || p.Outcome == "":
		return "the outcome"
	case !slices.Equal(slices.Compact(p.questions), slices.Compact(slices.Clone(o.Questions))): // the gateway may retry one
		return "the questions for the login server"
	case p.Status == http.StatusRequestEntityTooLarge && o.Response.Status == http.StatusMethodNotAllowed && o.Request.Version == accessmodel.HTTP2 && o.Request.IsChunked:
		// A directory may respond before the DATA frame is read.
	case p.Backend == nil && p.Status != o.Response.Status:
		return "the status"
	case !slices.Equal(location, o.Response.Header.Values("Location")):
		return "the location"
	case p.Backend != nil:
		return p.backendDisagreement(o)
	case p.Outcome == api.OutcomeFile && o.Request.Method != http.MethodHead:
		if string(testkit.Must(os.ReadFile(p.Files[len(p.Files)-1].Path))) != o.Response.Body {
			return "the file"
		}
	case p.Status == http.StatusRequestEntityTooLarge && o.Request.IsChunked: // the head may have left before the body was measured
	case len(o.Arrivals) > 0:
		return "whether the request is refused"
	}
	return ""
}

// random matches what differs between two handshakes, or two gateways.
var random = regexp.MustCompile(`(Sec-WebSocket-Key: |Via: 1.1 \w+-).*`)

func (p prediction) backendDisagreement(o *accessmodel.Observation) string {
	if len(o.Arrivals) == 0 {
		return "whether the request is forwarded"
	}
	for _, a := range o.Arrivals {
		switch b := p.Backend; {
		case a.Method != b.Method || !strings.HasSuffix(b.URL, "://"+b.Address+a.Target):
			return "the backend's method or URL"
		case random.ReplaceAllString(a.Header.String(), "$1") != random.ReplaceAllString(strings.Join(b.Headers, "\r\n")+"\r\n", "$1"):
			return "the backend's headers"
		}
	}
	return ""
}
