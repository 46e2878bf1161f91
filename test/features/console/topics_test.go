package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestTopics(t *testing.T) {
	b, _ := start(t)
	// Use only the keyboard. Follow the link that skips the menu, and then press Tab to get past
	// the page's tabs, the Pause control and the filter.
	b.open("/topics")
	kit.Must(t, chromedp.Do(b.ctx, chromedp.KeyEvent("\t\r")))
	b.count("main:focus", 1)
	b.navigate(chromedp.KeyEvent("\t\t\t\t\t\tlog\r"))
	b.see("h1", "log")
	b.destroy("add-partitions", "log", "partitions=52")
	b.follow("Next")
	b.count("tbody tr", 2)

	b.follow("Settings")
	b.see("table", "retention.ms 604800000 (7 days) default How long records are kept")
	b.follow("retention.ms")
	b.refused("write a duration", "set", "value=soon", "confirm=log")
	b.destroy("set", "log", "value=60000")
	b.see("table", "this topic retention.ms 60000")
	b.act("unset", "confirm=log")
	b.count("#unset", 0)

	b.open("/broker/settings?name=1&filter=message.max")
	b.follow("message.max.bytes")
	b.destroy("set", "1", "value=2000000")
	b.open("/topic/settings?name=log&filter=max.message")
	b.see("table", "2000000 (1.9 MiB) this broker")

	b.follow("Partitions")
	b.destroy("delete-topic", "log")
	b.see("#topics", "No topics")
	b.open("/topic?name=log")
	b.see("[role=alert]", "is no topic")
	b.open("/acls")
	b.see("main", "no authorizer")
}

func TestRecords(t *testing.T) {
	b, s := start(t)
	kit.CreateTopic(t, s.Addr, "log", 2)
	producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	began := time.Now().UTC().Add(-time.Hour).Truncate(time.Second)
	var records []*kgo.Record
	for i := range 40 {
		records = append(records, &kgo.Record{
			Topic: "log", Partition: int32(i % 2), Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, "v", i),
			Timestamp: began.Add(time.Duration(i) * time.Second),
		})
	}
	kit.Produce(t, producer, records...)
	values := func(want string) {
		t.Helper()
		b.count(".progress", 0)
		if got := b.text("td:nth-child(5)"); got != want {
			t.Errorf("got the values %q, want %q", got, want)
		}
	}
	b.open("/topic/records?name=log&from=oldest")
	b.follow("Continue")
	values("v25 v26 v27 v28 v29 v30 v31 v32 v33 v34 v35 v36 v37 v38 v39")
	b.submit("ask", "key=k3")
	values("v3")
	b.submit("ask", "key=", "text=7")
	values("v7 v17 v27 v37")
	b.submit("ask", "text=", "from=time", "at="+began.Add(39*time.Second).Format(time.DateTime))
	values("v39")
	b.submit("ask", "from=offset", "at=18", "partition=0")
	values("v36 v38")
	b.refused("partitions 0 to 1", "ask", "partition=2")

	b.follow("Records")
	b.see("#status", "Live")
	b.see("td:nth-child(5)", "v39 v38 v37")
	kit.Produce(t, producer, &kgo.Record{Topic: "log", Value: []byte("late"), Timestamp: began})
	b.see("td:nth-child(5)", "late v39 v38")
	b.eval(`() => document.getElementById("pause").click()`)
	b.see("#status", "Paused")

	b.follow("Produce")
	b.refused("is not JSON", "produce", "value={", "value-format=JSON")
	b.act("produce", `value={"a":1}`, "partition=1", "headers=h=x\nnone\nblank=")
	b.see("main", "Partition 1 Offset 20", "Key null", `JSON, 7 B { "a": 1 }`, "h x none null blank empty")
	b.follow("Produce")
	b.act("produce", "key=00 ff", "key-format=hex", "value-format=null")
	b.see("main", "binary, 2 B 00000000 00 ff", "Value null")
	resp, body := get(t, b.eval(`() => document.querySelector("a[href*=download]").href`))
	if body != "\x00\xff" || resp.Header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("the download is %q with %v", body, resp.Header)
	}
}
