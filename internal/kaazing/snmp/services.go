package snmp

import (
	"strconv"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// serviceFields are what serviceSummary gives, in its order.
const serviceFields = `["serviceConnected","totalBytesReceived","totalBytesSent","totalCurrentSessions","totalCurrentNativeSessions",` +
	`"totalCurrentEmulatedSessions","totalCumulativeSessions","totalCumulativeNativeSessions","totalCumulativeEmulatedSessions",` +
	`"totalExceptionCount","latestException","latestExceptionTime","lastSuccessfulConnectTime","lastFailedConnectTime",` +
	`"lastHeartbeatPingResult","lastHeartbeatPingTimestamp","heartbeatPingCount","heartbeatPingSuccesses","heartbeatPingFailures",` +
	`"heartbeatRunning","notificationsEnabled"]`

// services is E.3. Each service that has sessions of clients has a row, whether it runs or
// not: the page counts them.
func (a *agent) services() (l objects) {
	for i, s := range a.o.Services.Services() {
		if !managed(&s) {
			continue
		}
		v := a.serviceValues(i+1, &s)
		l.row([]int{3, 1}, []int{1, i + 1}, 1, i+1, flag(s.State == "up"))
		l.row([]int{3, 1}, []int{1, i + 1}, 3, v...)
		l.row([]int{3, 1}, []int{1, i + 1}, 24, func() any { return a.loggedIn(i + 1) }, asJSON(v))
	}
	l.add(serviceFields, 3, 2, 0)
	return l
}

// serviceValues are the columns from connected to enableNotifications. What is not known of
// a service's back end is 0.
func (a *agent) serviceValues(index int, s *api.Service) []any {
	var fault any
	if s.LastError != "" {
		fault = s.LastError
	}
	connected, probed := s.State != "withdrawn", ""
	if len(s.Connects) > 0 {
		probed = "Successfully pinged service connects"
		if !connected {
			probed = "Failed to ping service connects"
		}
	}
	return []any{
		flag(connected), s.BytesIn, s.BytesOut,
		s.Sessions.Total(), s.Sessions.WebSocket, s.Sessions.Emulated, s.Opened.Total(), s.Opened.WebSocket, s.Opened.Emulated,
		s.Errors, fault, millis(s.LastErrorAt), uint64(0), uint64(0),
		probed, uint64(0), 0, 0, 0, 0, flag(a.switched[index]),
	}
}

// loggedIn are the users of a service's sessions that are shown.
func (a *agent) loggedIn(index int) any {
	users := make(map[string]string)
	for _, r := range a.look() {
		if r.service == index && r.User != "" {
			users[strconv.Itoa(int(r.ID))] = r.User
		}
	}
	return asJSON(users)
}
