package server

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// vacantPeers knows no coordinator, except for a moment at the time of return.
type vacantPeers struct {
	Peers
	returns time.Time
}

func (p vacantPeers) Route(ctx context.Context) (Route, error) {
	if time.Since(p.returns).Abs() < time.Second {
		return Route{Coordinator: "node2"}, nil
	}
	<-ctx.Done()
	return Route{}, ctx.Err()
}

func TestAForwardedRequestEndsAfterAnUninterruptedVacancy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, s := time.Now(), &handler{Cluster: &Cluster{}}
		s.Peers = vacantPeers{returns: began.Add(vacancyMax / 2)}
		limit, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		ctx, stop := s.whileLeads(limit, Route{Coordinator: "node2"})
		defer stop()
		<-ctx.Done()
		if took := time.Since(began); !errors.Is(context.Cause(ctx), errReplaced) || took < vacancyMax*3/2 || took > 2*vacancyMax {
			t.Errorf("ended after %v: %v", took, context.Cause(ctx))
		}
	})
}
