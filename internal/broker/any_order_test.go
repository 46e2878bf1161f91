package broker

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A long poll holds up later responses, unless a node has asked for responses in any order.
func TestOnlyANodeThatAsksGetsResponsesInAnyOrder(t *testing.T) {
	for anyOrder, want := range map[bool][]kmsg.Key{true: {kmsg.Metadata, kmsg.Fetch}, false: {kmsg.Fetch, kmsg.Metadata}} {
		tb := startBroker(t, nil)
		tb.createTopic("t", 1)
		node, err := peer.Dial(t.Context(), peer.Options{Addr: tb.addr, AnyOrder: anyOrder})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Close)
		answered := make(chan kmsg.Key, 2)
		note := func(resp kmsg.Response, err error) {
			if err == nil {
				answered <- kmsg.Key(resp.Key())
			}
		}
		poll := fetchRequest(18, "t", 0)
		poll.MinBytes = 1
		poll.MaxWaitMillis = int32(time.Hour.Milliseconds())
		arrived := tb.connections(kmsg.Metadata)
		node.Send(poll, note)
		node.Send(kmsg.NewPtrMetadataRequest(), note)
		<-arrived
		kit.Until(t, "Metadata is answered", func() bool { return !anyOrder || len(answered) == 1 })
		kit.Do[*kmsg.ProduceResponse](tb.dial().Conn, produceRequest(9, "t", 0, 1, batch("a")))
		kit.Until(t, "both requests are answered", func() bool { return len(answered) == 2 })
		if got := []kmsg.Key{<-answered, <-answered}; !slices.Equal(got, want) {
			t.Errorf("any order: %v: got the responses %v, want %v", anyOrder, got, want)
		}
	}
}
