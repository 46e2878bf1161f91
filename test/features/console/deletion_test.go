package console

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestRecordsAreDeletedExactlyAsPreviewed(t *testing.T) {
	auditFile := filepath.Join(t.TempDir(), "audit.log")
	b, s := start(t, "audit.log.file="+auditFile)
	kit.CreateTopic(t, s.Addr, "log", 2)
	producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	for i := range 10 {
		kit.Produce(t, producer, &kgo.Record{
			Topic: "log", Partition: int32(i % 2), Timestamp: time.Now().Add(time.Duration(i-10) * time.Hour),
		})
	}
	commit(t, admin, "slow", "log", 0, 1)
	commit(t, admin, "fast", "log", 0, 5)
	const firstOffsets = "td:nth-child(5)"

	b.open("/topic/delete-records?name=log")
	b.submit("ask", "partition=0", "before=offset", "at=3")
	b.see("main", "up to 3 records in 1 partition", "slow Empty 2")
	b.count("[aria-label=groups] tbody tr", 1)
	b.review("delete-records")
	b.refused("to confirm", "delete-records", "confirm=wrong")
	b.submit("ask") // The same preview again must load a page.
	b.count("[role=alert]", 0)
	b.destroy("delete-records", "log")
	b.see(firstOffsets, "3 0")
	kit.AwaitMatch(t, func() string {
		events, _ := os.ReadFile(auditFile)
		return string(events)
	}, `"result":"success".*"request":"delete-records".*at=3`)

	b.open("/topic/delete-records?name=log&before=time&at=510m")
	b.see("main", "up to 1 record in 2 partitions")
	b.submit("ask", "before=the end", "at=")
	kit.Produce(t, producer, &kgo.Record{Topic: "log"})
	b.act("delete-records", "confirm=log")
	b.see(firstOffsets, "5 5")
	b.review("topic")

	b.open("/topic/delete-records?name=log&before=the+end")
	_, err := admin.DeleteTopic(kit.Context(t), "log")
	kit.Must(t, err)
	kit.CreateTopic(t, s.Addr, "log", 2)
	b.refused("preview is stale", "delete-records", "confirm=log")
}
