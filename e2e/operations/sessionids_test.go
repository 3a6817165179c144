//go:build linux

package operations

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func operatorOf(t *testing.T, m *harness.Member) *harness.Operator {
	return &harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}
}

func TestSessionIDNamesNoSessionAfterARestart(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	if err := m.Connect(t, "/echo").Echo("before"); err != nil {
		t.Fatal(err)
	}
	var page api.SessionPage
	operatorOf(t, m).Request("GET sessions", &page)
	old := page.Items[0]

	m.Kill()
	r.LaunchAgain(m)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
	bystander := m.Connect(t, "/echo")
	if err := bystander.Echo("after"); err != nil {
		t.Fatal(err)
	}

	wantGone(t, m, fmt.Sprintf("sessions/%s/%d", url.PathEscape(old.Member), old.ID))

	// If the new session had the same ID by chance, the time of opening would tell the two apart.
	operatorOf(t, m).Request("GET sessions", &page)
	notNewer := url.QueryEscape("opened<=" + old.Opened.Format(time.RFC3339Nano))
	wantGone(t, m, fmt.Sprintf("sessions/%s/%d?filter=%s", url.PathEscape(old.Member), page.Items[0].ID, notNewer))
	if err := bystander.Echo("still here"); err != nil {
		t.Errorf("the client of the new process: %v", err)
	}
}

// wantGone tries to close the session at path, and expects to be told that it does not exist.
func wantGone(t *testing.T, m *harness.Member, path string) {
	t.Helper()
	operator := operatorOf(t, m)
	request, _ := http.NewRequest(http.MethodDelete, operator.Base+path, nil)
	response, err := operator.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusNotFound || !strings.Contains(string(body), "no longer exists") {
		t.Errorf("DELETE %s: status %d, %s", path, response.StatusCode, body)
	}
}
