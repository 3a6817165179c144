package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// timeseries is the history of the figures that the request names, of this member.
func (s *Server) timeseries(r *http.Request) (list []api.Series, err error) {
	seconds := cmp.Or(r.FormValue("range"), "300")
	n, err := strconv.Atoi(seconds)
	reach := time.Duration(n) * time.Second
	if err != nil || !slices.Contains(record.Reaches(), reach) {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: "range must be 300, 3600 or 86400"}
	}
	known := record.FigureNames()
	for _, name := range strings.Split(r.FormValue("figure"), ",") {
		if !slices.Contains(known, name) {
			return nil, &api.Problem{
				Status: http.StatusBadRequest, Title: fmt.Sprintf("there is no figure %.40q", name), Detail: "figures are " + strings.Join(known, ", "),
			}
		}
		if len(list) == len(known) {
			break
		}
		start, step, values := s.history.Series(name, reach)
		list = append(list, api.Series{Member: s.o.Members.Self().ID, Figure: name, Start: start, Step: step.Seconds(), Values: values})
	}
	return list, nil
}
