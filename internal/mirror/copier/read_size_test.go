package copier

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASharedSizeFollowsItsLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s SharedSize
		transfer := func(bytesPerSecond int) (longest time.Duration) {
			for range 20 {
				wanted, began := min(s.Bytes(), 8<<20), time.Now()
				time.Sleep(time.Duration(wanted) * time.Second / time.Duration(bytesPerSecond))
				s.Note(wanted, wanted, began)
				longest = max(longest, time.Since(began))
			}
			return longest
		}
		if longest := transfer(30_000); longest > 10*time.Second {
			t.Errorf("a request on a slow link has taken %v", longest)
		}
		transfer(100 << 20)
		if got := s.Bytes(); got < 8<<20 {
			t.Errorf("requests on a fast link have %d bytes, want 8 MiB", got)
		}

		t.Log("Apache Kafka gives up a large read from tiered storage")
		s.Note(8<<20, 0, time.Now())
		if got := s.Bytes(); got >= 8<<20 {
			t.Errorf("the next request has %d bytes, want fewer than that one", got)
		}
		transfer(100 << 20)
		if got := s.Bytes(); got >= 8<<20 {
			t.Errorf("requests have grown to %d bytes again at once", got)
		}
	})
}
