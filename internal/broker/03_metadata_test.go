package broker

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client requests a topic by id just before the broker learns of the topic. The broker waits
// briefly, and returns the topic. If the topic never appears, it returns UNKNOWN_TOPIC_ID.
func TestMetadataWaitsForANewTopicID(t *testing.T) {
	t.Parallel()
	tb := worldOf(t)
	handled := tb.connections(kmsg.Metadata)
	c := tb.dial()
	req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: topicID("new")}}}
	if got := kit.Do[*kmsg.MetadataResponse](c.Conn, req).Topics[0]; got.ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("got %+v, want UNKNOWN_TOPIC_ID", got)
	}
	<-handled
	c.Send(req)
	<-handled
	tb.createTopic("new", 1)
	if got := c.Receive(req, c.Corr).(*kmsg.MetadataResponse).Topics[0]; got.ErrorCode != 0 || deref(got.Topic) != "new" {
		t.Errorf("got %+v, want the topic new", got)
	}
}

func TestAFencedBrokerNamesItselfOnlyIfNoOtherIsLeft(t *testing.T) {
	t.Parallel()
	tb := startBroker(t, nil)
	other := *tb.registration
	other.BrokerID = 5
	tb.publish(&other)
	for _, step := range []struct{ fenced, want int32 }{{1, 5}, {5, 1}} {
		tb.publish(&metadata.FenceBrokerRecord{ID: step.fenced, Epoch: other.BrokerEpoch})
		got := kit.Do[*kmsg.MetadataResponse](tb.dial().Conn, &kmsg.MetadataRequest{Version: 12}).Brokers
		if len(got) != 1 || got[0].NodeID != step.want {
			t.Errorf("without broker %d the brokers are %+v, want %d", step.fenced, got, step.want)
		}
	}
}
