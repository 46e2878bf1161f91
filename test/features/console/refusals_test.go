package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

func TestRefusalsSayWhyRecordsDoNotArrive(t *testing.T) {
	b, s := start(t)
	kit.CreateTopic(t, s.Addr, "profiles", 1, "cleanup.policy", "compact")
	b.open("/topics")
	b.follow("Refusals")
	producer := kit.Client(t, s.Addr, kgo.ClientID("<b>shipper</b>"), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	kit.Produce(t, producer, &kgo.Record{Topic: "profiles"})
	kit.Dial(t, s.Addr).Ask(9, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("porfiles")}}})
	b.see("#refusals", "invalid record", "<b>shipper</b>", "without key", "acks=0", "unknown topic", "porfiles")
	b.see("#advice", "A compacted topic needs keys")
	b.check()
	b.review("refusals")
	b.open("/topic/refusals?name=profiles")
	b.count("tbody tr", 1)
}
