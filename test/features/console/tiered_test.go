package console

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestATieredTopicShowsItsCopyLag(t *testing.T) {
	b, s := start(t, "remote.log.storage.url=file://"+filepath.ToSlash(t.TempDir()),
		"rlmm.config.remote.log.metadata.topic.num.partitions=1")
	kit.CreateTopic(t, s.Addr, "plain", 1)
	kit.CreateTopic(t, s.Addr, "tiered", 1, "remote.storage.enable", "true")
	kit.Produce(t, kit.Client(t, s.Addr), &kgo.Record{Topic: "tiered"}, &kgo.Record{Topic: "tiered"})
	b.open("/topic?name=tiered")
	b.see("main", "Copy lag in offsets 2", "First local offset")
	b.open("/topic?name=plain")
	b.count("thead th", 7)
}
