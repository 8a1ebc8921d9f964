package rest

import (
	"net/http/httptest"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// TestSubscriberKeepsNewestEvent checks that a slow client receives only the newest event for each replica.
func TestSubscriberKeepsNewestEvent(t *testing.T) {
	s := &subscriber{wake: make(chan struct{}, 1)}
	for _, may := range []bool{true, false} {
		s.add([]route.Event{{Key: "d/n", Name: "may-promote-change",
			Data: v1.EventMayPromoteChange{ResourceName: "d", NodeName: "n", MayPromote: may}}})
	}
	out := httptest.NewRecorder()
	if err := sendEvents(out, s.take()); err != nil {
		t.Fatal(err)
	}
	const want = "event: may-promote-change\n" +
		"data: {\"resource_name\":\"d\",\"node_name\":\"n\",\"may_promote\":false}\n\n"
	if out.Body.String() != want {
		t.Errorf("the client received %q, want %q", out.Body.String(), want)
	}
}
