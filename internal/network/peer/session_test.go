package peer_test

import (
	"context"
	"errors"
	"gregor/internal/network/peer"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A connection re-authenticates shortly before its SASL session expires. Requests sent meanwhile
// must wait and keep their order. They fail if the login fails.
func TestSessionIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		r := &remote{t, far}
		serve := func(req kmsg.Request) {
			_, correlation := r.read(req)
			r.write(correlation, req.ResponseKind())
		}
		go func() {
			_, correlation := r.read(kmsg.NewPtrApiVersionsRequest())
			r.write(correlation, versions())
		}()
		var refused error
		logins := 0
		session := peer.Session{
			Conn: near, Lifetime: time.Hour,
			Login: func(_ context.Context, ask func(kmsg.Request) (kmsg.Response, error)) (time.Duration, error) {
				logins++
				_, err := ask(kmsg.NewPtrSASLHandshakeRequest())
				return time.Hour, errors.Join(err, refused)
			},
		}
		c, err := peer.Dial(t.Context(), peer.Options{Dial: func(context.Context, string) (net.Conn, error) { return session, nil }})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if c.RenewsWithin(50*time.Minute) || !c.RenewsWithin(55*time.Minute) {
			t.Error("the connection does not expect its next login in 50 to 55 minutes")
		}
		results := make(chan error, 2)
		sendLate := func() {
			<-time.After(55 * time.Minute)
			for id := range int32(2) {
				c.Send(&kmsg.BrokerHeartbeatRequest{BrokerID: id}, func(_ kmsg.Response, err error) { results <- err })
			}
			serve(kmsg.NewPtrSASLHandshakeRequest())
		}
		sendLate()
		for id := range int32(2) {
			req := kmsg.NewPtrBrokerHeartbeatRequest()
			serve(req)
			if err := <-results; err != nil || req.BrokerID != id || logins != 1 {
				t.Fatalf("request %d in place %d after %d logins: %v", req.BrokerID, id, logins, err)
			}
		}
		refused = errors.New("wrong password")
		sendLate()
		for range 2 {
			if err := <-results; !errors.Is(err, refused) {
				t.Errorf("after a refused login: %v", err)
			}
		}
	})
}
