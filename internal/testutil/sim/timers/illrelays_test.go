//go:build linux

package timers

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Without a cluster key, a relayed client has the address of the member that relays it.
func TestRelaysOfOneUserAreNoFurtherAddresses(t *testing.T) { simulate(t, failThroughRelays) }

func failThroughRelays(r *rig) {
	illAddress, isIll := r.Host("gw3").Addr.String()+":", false
	r.serve("chat", func(w http.ResponseWriter, req *http.Request) {
		if isIll && strings.HasPrefix(req.RemoteAddr, illAddress) {
			closeWithError(w, req)
		} else {
			echoMessages(w, req)
		}
	})
	balancer := publicService("balancer", "ws", "properties", elements("kz:balancer.policy", "round-robin", "kz:balancer.mode", "relay"))
	key := regexp.MustCompile(`<kz:key-file>.*</kz:key-file>`)
	var members []*member
	for i := range 3 {
		members = append(members, r.start(memberHost(i), key.ReplaceAllString(r.cluster(memberHost(i), 3), "")+balancer+balancedProxy()))
	}
	// visitAll has each user visit through each member, three times in a row, so that round robin leads it to all.
	visitAll := func(users, rounds int) {
		for range rounds {
			for i := range 9 * users {
				r.SetName("balancer.test", members[i/3%3].host)
				r.Host(fmt.Sprint("user", i/9)).Start("user", nil).Do(func() { _ = visit(publicURI) })
				time.Sleep(200 * time.Millisecond)
			}
			time.Sleep(time.Second)
		}
	}
	time.Sleep(5 * time.Second)
	visitAll(3, 1)

	isIll = true
	time.Sleep(5 * time.Second)
	if visitAll(1, 20); members[0].sum("gateway_balancer_member_avoided") > 0 {
		r.errorf("one user has got the member avoided")
	}
	if visitAll(2, 10); members[0].sum("gateway_balancer_member_avoided") == 0 {
		r.errorf("two users and their relays do not get the member avoided")
	}
}
