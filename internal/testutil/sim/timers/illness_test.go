//go:build linux

package timers

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/wsproto"
)

// An illness is one way in which the last of three members can fail its clients, and what operators are told about it.
type illness struct {
	isFirewalled                 bool // else its backend fails
	alarm, reason, symptom, hint string
	isSite                       bool // the service is an http.proxy
}

func TestOperatorsSeeAnIllMember(t *testing.T) {
	for _, c := range []illness{
		{false, "member_failing", "failing", "have failed", "backend of service chat", false},
		{true, "member_unreached", "unreached", "redirected to it have not arrived", "to clients", false},
	} {
		t.Run(c.reason, func(t *testing.T) { simulate(t, c.play) })
		c.isSite = true
		t.Run(c.reason+" site", func(t *testing.T) { simulate(t, c.play) })
	}
}

func (c illness) play(r *rig) {
	isIll, illAddr := false, r.Host("gw3").Addr
	r.serve("chat", func(w http.ResponseWriter, req *http.Request) {
		if isIll && !c.isFirewalled && strings.HasPrefix(req.RemoteAddr, illAddr.String()+":") {
			closeWithError(w, req)
		} else {
			echoMessages(w, req)
		}
	})
	services, public := publicService("balancer", "ws", "properties", elements("kz:balancer.mode", "redirect"))+balancedProxy(), publicURI
	if c.isSite {
		toSite := strings.NewReplacer(">proxy<", ">http.proxy<", "ws:", "http:", "ws.bind", "http.bind", "/own", "/own/")
		services, public = toSite.Replace(services), toSite.Replace(public)
	}
	members := r.startCluster(3, services)
	viewer, ill := members[0], members[2]
	inside := []string{viewer.ip, members[1].ip, ill.ip, r.Host("chat").Addr.String()}
	r.Filter(func(p kernel.Packet) kernel.Verdict {
		return kernel.Verdict{Drop: isIll && c.isFirewalled && p.To.Addr() == illAddr && !slices.Contains(inside, p.From.Addr().String())}
	})
	r.SetName("balancer.test", viewer.host)
	if viewer.series("gateway_balancer_member_success_ratio{") != nil || viewer.sees(ill).Success != nil {
		r.errorf("a member without clients has a share")
	}
	go r.sendVisitors(publicURI)
	viewer.awaitSum(3, "gateway_balancer_member_success_ratio")

	isIll = true
	for _, m := range members {
		m.awaitSum(1, "gateway_balancer_member_avoided", ill.id(), c.reason)
	}
	time.Sleep(10 * time.Second)
	for _, m := range members {
		c.wantShown(m, ill, public)
	}

	isIll = false
	viewer.awaitSum(0, "gateway_balancer_member_avoided")
	r.eventually("the alarm ends", func() bool { return !viewer.hasAlarm(c.alarm, "is avoided") })
	viewer.wantOnlyAlarms(c.alarm)
	r.wantLogged = []string{"gw1 WARN member avoided event=balancer.member_avoided member=" + ill.id(), "gw1 member readmitted"}
}

func (c illness) wantShown(m, ill *member, public string) {
	if alarms := m.alarms(); len(alarms) != 1 || alarms[0].About != ill.id() || !m.hasAlarm(c.alarm, "member gw3 is avoided", c.symptom, c.hint) {
		m.r.errorf("%s has the alarms %+v, want only %s", m.host.Name, alarms, c.alarm)
	}
	if seen := m.sees(ill); seen.Success == nil || *seen.Success != 0 || !strings.Contains(seen.Avoided, c.symptom) {
		m.r.errorf("%s sees %+v", m.host.Name, seen)
	}
	m.awaitSum(0, "gateway_balancer_member_success_ratio", ill.id())
	m.awaitOutput("members", "SUCCESS", " 100%\n", " 0%  ", c.symptom)
	m.awaitOutput("balancer", "suspect", " 100%\n", " 0%  ", c.symptom)
	m.awaitOutput("balancer --kind http "+strings.Replace(public, ".test", ".test:80", 1), c.symptom)
}

// sees returns the entry of another member in m's overview.
func (m *member) sees(other *member) api.Member {
	var c api.Cluster
	m.get("cluster", &c)
	return c.Members[slices.IndexFunc(c.Members, func(o api.Member) bool { return o.ID == other.id() })]
}

// closeWithError is a backend that accepts a WebSocket, and closes it with 1011.
func closeWithError(w http.ResponseWriter, req *http.Request) {
	if c, _, _, err := ws.UpgradeHTTP(req, w); err == nil {
		defer c.Close()
		wsutil.WriteServerMessage(c, ws.OpClose, ws.NewCloseFrameBody(ws.StatusInternalServerError, ""))
	}
}

// sendVisitors starts five clients a second for five minutes. Each follows redirects, and stays for up to a second. Each has
// an address of its own, since a balancer sends an address that has missed a member elsewhere, which delays the verdict.
func (r *rig) sendVisitors(uri string) {
	for i := range 1500 {
		time.Sleep(200 * time.Millisecond)
		r.Host(fmt.Sprint("visitor", i)).Start("visitor", func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if c, err := client.Dial(ctx, uri, client.Options{Ping: -1, NoResume: true, DialContext: new(net.Dialer).DialContext}); err == nil {
				c.Read(ctx)
				c.Close(wsproto.CodeNormal, "")
			}
		})
	}
}
