package gateway

import (
	"io"
	"net/http"
	"slices"
	"testing"
)

func TestPublicServiceRemovesTheIdentityHeadersOfItsNeighbor(t *testing.T) {
	t.Parallel()
	login := localAddr(t)
	serve(t, login, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	forwardAuth := acceptOptions("<kz:forward.auth>http://" + login + "/</kz:forward.auth>" +
		"<kz:forward.auth.headers>Remote-User,Remote-Roles,Authorization</kz:forward.auth.headers>")
	forged := []string{asJoe, "Remote-User: root", "Remote_User: root", "Remote-Roles: ROOT"}
	for name, rule := range map[string]string{"realm": protected + properties(remoteUser), "forward authentication": forwardAuth} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newSharedBackend(t)
			start(t, b.realm("Basic", "")+b.service("/admin/", rule)+
				b.service("/", "")+b.service("/decoded/", properties("<kz:handover>restart</kz:handover>"))+b.service("ws://"+b.at+"/chat/", ""))
			for _, c := range []struct {
				path    string
				carrier []string
			}{{"/x", nil}, {"/x", upgradeHeaders}, {"/decoded/x", upgradeHeaders}, {"/chat/x", upgradeHeaders}} {
				h := b.forwards("GET "+c.path, c.path, with(c.carrier, forged...)...)
				if h["Remote-User"] != nil || h["Remote_user"] != nil || h["Remote-Roles"] != nil || h["Authorization"] == nil {
					t.Errorf("%s: the backend has received %v, want the credentials and no identity", c.path, h)
				}
			}
		})
	}
}

func TestPublicServiceRemovesIdentityTrailers(t *testing.T) {
	t.Parallel()
	b, trailers := newSharedBackend(t), make(chan http.Header, 1)
	b.answer = func(r *http.Request, _ http.Header) (int, string) {
		_, _ = io.Copy(io.Discard, r.Body)
		trailers <- r.Trailer
		return http.StatusOK, ""
	}
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected+properties(remoteUser)))
	if _, r := b.try("POST", "/x", b.at, "Transfer-Encoding: chunked", "", "0", "Remote-User: root", "Checksum: 1"); r == nil {
		t.Fatal("the backend has received nothing")
	}
	if got := <-trailers; got.Get("Remote-User") != "" || got.Get("Checksum") != "1" {
		t.Errorf("the backend has received the trailers %v", got)
	}
}

// A proxy in front may log users in for the services of another port, or of another backend.
func TestUnrelatedServiceKeepsIdentityHeaders(t *testing.T) {
	t.Parallel()
	b, otherBackend := newSharedBackend(t), newSharedBackend(t)
	otherBackend.at = b.at
	otherPort := localAddr(t)
	start(t, b.realm("Basic", "")+b.service("/admin/", protected+properties(remoteUser))+
		otherBackend.service("/", "")+b.service("http://"+otherPort+"/", ""))
	b.at = otherPort
	for name, via := range map[string]*sharedBackend{"port": b, "backend": otherBackend} {
		if h := via.forwards("GET /x", "/x", "Remote-User: ann"); !slices.Equal(h["Remote-User"], []string{"ann"}) {
			t.Errorf("another %s: the backend has received %v", name, h)
		}
	}
}
