package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestDeletedTopicComesBackFromTheTrash(t *testing.T) {
	b, s := start(t, "deleted.topic.retention.ms=3600000")
	kit.CreateTopic(t, s.Addr, "log", 1)
	producer := kit.Client(t, s.Addr)
	kit.Produce(t, producer, &kgo.Record{Topic: "log", Value: []byte("kept")})
	commit(t, kadm.NewClient(producer), "readers", "log", 0, 1)
	b.open("/topic?name=log")
	b.see("main", "restore it from the trash for 1h")
	b.destroy("delete-topic", "log")
	kit.CreateTopic(t, s.Addr, "log", 1)

	b.follow("Trash")
	b.see("#trash", "log 1", "complete")
	b.review("trash")
	b.follow("log")
	b.refused("already exists", "restore-topic")
	b.act("restore-topic", "as=earlier", "settings=deletion.protection=true")
	b.refused("To lift the protection", "delete-topic", "confirm=earlier")
	b.open("/topic/delete-records?name=earlier&before=the+end")
	b.refused("To lift the protection", "delete-records", "confirm=earlier")
	b.open("/topic/records?name=earlier")
	b.see("main", "kept")
	b.open("/group?name=readers")
	b.see("main", "earlier")

	b.open("/topic?name=log")
	b.destroy("delete-topic", "log")
	b.follow("Trash")
	b.follow("log")
	b.destroy("purge-topic", "log")
	b.see("#trash", "No deleted topics")
}

func TestOnlyChangesThatRemoveRecordsNeedTheTopicsName(t *testing.T) {
	b, _ := start(t, "remote.log.storage.url=file://"+t.TempDir(),
		"rlmm.config.remote.log.metadata.topic.replication.factor=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1")
	b.open("/topics")
	b.act("create-topic", "name=log",
		"settings=remote.storage.enable=true\nremote.log.delete.on.disable=true\nremote.log.recovery.timeout.ms=-1")
	b.open("/topic/settings?name=log&key=retention.ms")
	b.act("set", "value=-1")
	b.refused("can remove records", "set", "value=31536000000")
	b.open("/topic/settings?name=log&key=remote.log.recovery.timeout.ms")
	b.refused("confirm", "set", "value=0", "confirm=other")
	b.open("/topic/settings?name=log&key=remote.storage.enable")
	b.refused("can remove records", "set", "value=false")
	b.destroy("unset", "log")
}
