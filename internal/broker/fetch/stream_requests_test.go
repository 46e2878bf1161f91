package fetch

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamBody builds a request of a stream with a depth of 4.
func streamBody(session, epoch int32, mode fetchstream.Mode, offsets ...int64) *kmsg.FetchRequest {
	body := followerBody(session, epoch, time.Minute, offsets...)
	terms := fetchstream.Request{Depth: 4, Modes: bytes.Repeat([]byte{byte(mode)}, len(offsets))}
	body.UnknownTags.Set(wire.FetchStreamTag, terms.Append(nil))
	return body
}

// openStream returns a stream for one partition, in which the requests with epochs 1 to 3 wait.
func openStream(t *testing.T) (f *fixture, session int32, waiting []*testRequest) {
	f = newFixture(t, 1, []int32{1, testFollower}, replica.Options{})
	session = f.send(streamBody(0, initialEpoch, fetchstream.Open, 0)).session
	for epoch := range int32(3) {
		waiting = append(waiting, f.sendOn(&testRequest{inStream: true}, streamBody(session, epoch+1, fetchstream.Confirm)))
	}
	return f, session, waiting
}

func TestStreamBelongsToOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, session, waiting := openStream(t)
		f.produce(0)
		confirmation := streamBody(session, 4, fetchstream.Confirm, 1)
		f.sendOn(&testRequest{connection: 1, inStream: true}, confirmation).expect("FETCH_SESSION_ID_NOT_FOUND", 0)
		if got := f.replica(0).Log().HighWatermark(); got != 0 {
			t.Errorf("the high watermark is %d", got)
		}
		// Nor can a refused request end a stream on another connection.
		f.sendOn(&testRequest{connection: 1, denied: true}, confirmation)
		f.produce(0)
		waiting[0].expect("0: records", 0)
		waiting[1].expect("0: records", 0)
		waiting[2].closed()
	})
}

func TestRefusalEndsTheWaitingRequestsOfAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, session, waiting := openStream(t)
		f.sendOn(&testRequest{denied: true}, streamBody(session, 4, fetchstream.Confirm, 0))
		f.produce(0)
		waiting[0].expect("", 0)
		waiting[1].expect("FETCH_SESSION_ID_NOT_FOUND", 0)
		waiting[2].expect("FETCH_SESSION_ID_NOT_FOUND", 0)
	})
}

func TestNothingWaitsBehindTheRequestsOfAStream(t *testing.T) {
	for name, happen := range map[string]func(last *testRequest){
		"another request": func(last *testRequest) { last.otherRequest() },
		"a shutdown":      func(last *testRequest) { last.draining() },
		"a closed socket": func(last *testRequest) { last.closed() },
	} {
		synctest.Test(t, func(t *testing.T) {
			_, _, waiting := openStream(t)
			happen(waiting[2])
			for i, r := range waiting {
				<-r.done
				if r.took > 0 {
					t.Errorf("after %s, request %d waits for %v", name, i, r.took)
				}
			}
		})
	}
}

func TestStreamKeepsNoMoreRequestsThanItsDepth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, session, waiting := openStream(t)
		for epoch := int32(4); epoch <= 6; epoch++ {
			waiting = append(waiting, f.send(streamBody(session, epoch, fetchstream.Confirm)))
		}
		synctest.Wait()
		waiting[0].expect("", 0)
		waiting[1].expect("", 0)
		waiting[2].expect("", time.Minute)
		waiting[5].closed()
	})
}
