package peer_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestResponsesInAnyOrderReachTheirRequestsOnlyIfAskedFor(t *testing.T) {
	for anyOrder, want := range map[bool][]int32{true: {2, 4, 0, 3}, false: nil} {
		synctest.Test(t, func(t *testing.T) {
			c, r := connect(t, peer.Options{AnyOrder: anyOrder})
			var got, correlations []int32
			for i := range int32(5) {
				c.Send(heartbeatOf(i), func(resp kmsg.Response, err error) {
					if err == nil && resp.(*kmsg.BrokerHeartbeatResponse).ThrottleMillis == i {
						got = append(got, i)
					}
				})
				_, correlation := r.read(kmsg.NewPtrBrokerHeartbeatRequest())
				correlations = append(correlations, correlation)
			}
			for _, i := range []int32{2, 4, 0, 3, 3} {
				r.write(correlations[i], &kmsg.BrokerHeartbeatResponse{Version: 1, ThrottleMillis: i})
			}
			synctest.Wait()
			if !slices.Equal(got, want) || !errors.Is(c.Err(), peer.ErrProtocol) {
				t.Errorf("any order: %v: got the responses %v and then %v, want %v and then ErrProtocol", anyOrder, got, c.Err(), want)
			}
		})
	}
}

func TestUnansweredRequestTimesOutWhileOthersAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, r := connect(t, peer.Options{AnyOrder: true, Timeout: 10 * time.Second})
		began := time.Now()
		c.Send(heartbeatOf(0), func(kmsg.Response, error) {})
		r.read(kmsg.NewPtrBrokerHeartbeatRequest())
		for range 3 {
			time.Sleep(3 * time.Second)
			c.Send(heartbeatOf(1), func(kmsg.Response, error) {})
			r.heartbeat()
		}
		<-c.Done()
		if took := time.Since(began); took != 10*time.Second || !errors.Is(c.Err(), peer.ErrTimeout) {
			t.Errorf("got %v after %v, want ErrTimeout after 10s", c.Err(), took)
		}
	})
}
