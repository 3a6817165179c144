//go:build linux

package operations

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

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

	operator := operatorOf(t, m)
	request, _ := http.NewRequest(http.MethodDelete, fmt.Sprintf("%ssessions/%s/%d", operator.Base, url.PathEscape(old.Member), old.ID), nil)
	response, err := operator.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusNotFound || !strings.Contains(string(body), "no longer exists") {
		t.Errorf("closing session %d of the previous process: status %d, %s", old.ID, response.StatusCode, body)
	}
	if err := bystander.Echo("still here"); err != nil {
		t.Errorf("the client of the new process: %v", err)
	}
}
