package admin

import (
	"fmt"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
)

// A Bean has the attributes that KAAZING Gateway showed in JMX under that name, for
// scripts that move over. What kzfast does not have is not there.
type Bean struct {
	Name       string         `json:"name"`
	Attributes map[string]any `json:"attributes"`
}

// beans are those of this member and its services, and of its sessions if they are asked
// for, [selection.MaxRows] at most.
func (s *Server) beans(r *http.Request) ([]Bean, error) {
	self := s.o.Members.Self()
	root := fmt.Sprintf("org.kaazing.gateway.server.management:root=gateways,gatewayId=%q", self.ID)
	list := []Bean{s.gatewayBean(root, &self)}
	prefixes := make(map[string]string) // by service
	for _, v := range api.WithoutPools(s.o.Services.Services()) {
		prefixes[v.Name] = fmt.Sprintf("%s,subtype=services,serviceType=%s,serviceId=%q", root, v.Type, v.Name)
		list = append(list, serviceBean(prefixes[v.Name], &v))
	}
	if r.FormValue("sessions") == "" {
		return list, nil
	}
	end := len(list) + selection.MaxRows
	err := s.o.Sessions.Each(r.Context(), AllClients, func(batch []api.Session) bool {
		for i := range batch {
			if len(list) == end {
				return false
			}
			list = append(list, sessionBean(prefixes[batch[i].Service], &batch[i]))
		}
		return true
	})
	return list, err
}

func (s *Server) gatewayBean(root string, self *api.Member) Bean {
	balancers, members := make(map[string][]string), []string{self.ID}
	for _, b := range s.o.Balancer.Balancers() {
		for _, t := range b.Targets {
			if t.State != "refused" {
				balancers[b.URI] = append(balancers[b.URI], t.URI)
			}
		}
	}
	for _, m := range s.o.Members.Others() {
		if m.Alive() {
			members = append(members, m.ID)
		}
	}
	a := map[string]any{
		"Id": self.ID, "ProductInfo": "kzfast " + self.Version, "TotalCurrentSessions": self.Sessions,
		"StartTime": self.Started.UnixMilli(), "Uptime": time.Since(self.Started).Milliseconds(),
		"InstanceKey": self.Instance, "ClusterMembers": members, "ClusterBalancerMap": balancers,
	}
	if f := self.Figures; f != nil {
		a["TotalBytesReceived"], a["TotalBytesSent"] = f.BytesInTotal, f.BytesOutTotal
	}
	return Bean{root + ",name=summary", a}
}

func serviceBean(prefix string, v *api.Service) Bean {
	return Bean{prefix + ",name=summary", map[string]any{
		"NumberOfCurrentSessions":            v.Sessions.Total(),
		"NumberOfCurrentNativeSessions":      v.Sessions.WebSocket,
		"NumberOfCurrentEmulatedSessions":    v.Sessions.Emulated,
		"NumberOfCumulativeSessions":         v.Opened.Total(),
		"NumberOfCumulativeNativeSessions":   v.Opened.WebSocket,
		"NumberOfCumulativeEmulatedSessions": v.Opened.Emulated,
		"NumberOfExceptions":                 v.Errors,
		"LatestException":                    v.LastError,
		"TotalBytesReceivedCount":            v.BytesIn,
		"TotalBytesSentCount":                v.BytesOut,
	}}
}

func sessionBean(prefix string, v *api.Session) Bean {
	return Bean{fmt.Sprintf("%s,name=sessions,sessionId=id-%d", prefix, v.ID), map[string]any{
		"Id": v.ID, "ReadBytes": v.BytesIn, "WrittenBytes": v.BytesOut, "Principals": v.User,
		"CreateTime": v.Opened.UnixMilli(), "RemoteAddress": v.From(), "SessionTypeName": v.Transport,
	}}
}
