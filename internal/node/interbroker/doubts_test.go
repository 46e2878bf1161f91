package interbroker

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerWithSilentFollowers appends markers, but never commits them.
type brokerWithSilentFollowers struct {
	LocalBroker
	markers int
}

func (b *brokerWithSilentFollowers) WriteTxnMarkers(req *kmsg.WriteTxnMarkersRequest, _ func(*kmsg.WriteTxnMarkersResponse)) {
	b.markers += len(req.Markers)
}

func TestADoubtWaitsForTheAppendOfItsMarkerButNotForTheFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &brokerWithSilentFollowers{}
		transactions := Transactions{broker: func() LocalBroker { return b }}
		transactions.writeMarker(kmsg.WriteTxnMarkersRequestMarker{})
		if b.markers != 1 {
			t.Errorf("%d markers are appended when the round goes on, want 1", b.markers)
		}
	})
}
