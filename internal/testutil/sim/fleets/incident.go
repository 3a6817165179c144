//go:build linux

package fleets

import (
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	deployTime = 8 * time.Second // of each member's backend

	outageLength  = 15 * time.Second
	outageStagger = time.Second // between the recoveries of two backends

	shortOutageLength = 3 * time.Second

	failingUserTime  = 20 * time.Second
	failingUserPause = time.Second / 2

	pictures       = 12
	pictureQuery   = "/chat?picture"
	pictureRequest = "GET " + pictureQuery

	// A WebSocket counts as a success this long after its start at the latest.
	successTime = 5 * time.Second
)

// playIncident returns when all members should serve again.
func (f *fleet) playIncident() {
	f.thinIfRare()
	var repairs sync.WaitGroup
	switch f.Get("incident") {
	case "deploy":
		for _, m := range f.members {
			f.takeDown(m)
			time.Sleep(deployTime)
			f.bringUp(m)
			repairs.Go(func() { f.checkReadmission(m, maxReturnAfterDeploy) })
		}
	case "outage":
		for _, m := range f.members {
			f.takeDown(m)
		}
		time.Sleep(outageLength)
		for _, m := range f.members {
			f.bringUp(m)
			repairs.Go(func() { f.checkReadmission(m, maxReturnAfterDeploy) })
			time.Sleep(outageStagger)
		}
	case "short-outage":
		for _, m := range f.members {
			f.takeDown(m)
		}
		time.Sleep(shortOutageLength)
		for _, m := range f.members {
			f.bringUp(m)
			repairs.Go(func() { f.checkReadmission(m, maxReturnAfterDeploy) })
		}
	case "failing-user":
		f.playFailingUser()
	case "error-page-9":
		f.playErrorPage(9 * time.Second)
	case "error-page-40":
		f.playErrorPage(40 * time.Second)
	}
	repairs.Wait()
}

func (f *fleet) takeDown(m *member) {
	f.w.Notef("the backend of %s goes down", m.name)
	for _, c := range f.clients {
		c.isExposed = true // each backend has its turn
	}
	m.isDown = true
	m.backend.drop(m)
}

func (f *fleet) bringUp(m *member) {
	f.w.Notef("the backend of %s is up", m.name)
	m.isDown = false
}

// playErrorPage has the last member fail the pictures of one page, with no success in between, and then keeps its users away.
func (f *fleet) playErrorPage(quiet time.Duration) {
	usual := f.pace
	f.pace = quietPace
	time.Sleep(successTime + time.Second)
	f.w.Notef("%d pictures fail at %s", pictures, f.last().name)
	f.hostOf("reader").Start("reader", nil).Do(func() { f.loadPictures(f.last(), pictures) })
	time.AfterFunc(quiet, func() { f.pace = usual })
	f.checkReadmission(f.last(), max(quiet, maxReturnAfterDeploy))
}

// playFailingUser has one user fail again and again at the last member, whose other users stay away meanwhile.
func (f *fleet) playFailingUser() {
	usual := f.pace
	f.pace = quietPace
	time.Sleep(successTime + time.Second)
	f.w.Notef("one user keeps failing at %s", f.last().name)
	f.hostOf("unlucky").Start("unlucky", nil).Do(func() {
		for until := f.now() + failingUserTime; f.now() < until; time.Sleep(failingUserPause) {
			if f.isPlainHTTP() {
				f.loadPictures(f.last(), 1)
			} else {
				f.sendOneMessage(f.last(), rejectedPrefix)
			}
		}
	})
	f.pace = usual
	f.checkReadmission(f.last(), maxReturnAfterDeploy)
}

// loadPictures asks m at its own URL, as a page does that has come from there.
func (f *fleet) loadPictures(m *member, count int) {
	browser := &http.Client{Timeout: plainTimeout, Transport: &http.Transport{DialContext: new(net.Dialer).DialContext}}
	defer browser.CloseIdleConnections()
	for i := range count {
		response, err := browser.Get(fmt.Sprint("http://", m.domain(), pictureQuery, "=", i))
		if err != nil {
			f.w.Failf("no-error-page", "%v", err)
			return
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusInternalServerError {
			f.w.Failf("no-error-page", "picture %d has the status %s", i, response.Status)
		}
	}
}
