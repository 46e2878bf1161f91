package console

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

const markup = `"'><img src=x onerror=injected=1>&a=#/..`

func TestHostileInput(t *testing.T) {
	b, s := startWithScram(t)
	kit.CreateTopic(t, s.Addr, "log", 1)
	const name, shown = markup + "\n\ndata: \u202e", markup + `\n\ndata: \u202e`
	b.open("/") // open the page first, so that the names arrive as server-sent events
	producer := kit.Client(t, s.Addr, kgo.TransactionalID(name))
	kit.Must(t, producer.BeginTransaction())
	records := []*kgo.Record{
		{Topic: "log", Key: []byte(name), Value: []byte(name), Headers: []kgo.RecordHeader{{Key: name, Value: []byte(name)}}},
	}
	quotes := bytes.Repeat([]byte(`"`), 20000) // five times as long in HTML
	for range 24 {
		records = append(records, &kgo.Record{
			Topic: "log", Key: quotes, Value: quotes, Headers: slices.Repeat([]kgo.RecordHeader{{Key: "h", Value: quotes[:2000]}}, 60),
		})
	}
	kit.Produce(t, producer, records...)
	member := keepConsuming(t, s.Addr, name, name, "log")
	b.see(".groups .box", markup)
	b.check()
	for _, path := range []string{"/topic/records?name=log", "/topic/record?name=log&partition=0&offset=0", "/transactions", "/groups"} {
		b.open(path)
		b.see("table", shown)
	}
	b.follow(shown)
	b.see("#members", shown)
	b.count("#offsets tbody tr", 1)
	member.Close()
	b.act("delete-group", "confirm="+shown)
	b.open("/topic/record?name=log&partition=0&offset=1")

	// The console skips a batch that is huge when decompressed, but must still show later batches.
	kit.CreateTopic(t, s.Addr, "packed", 1)
	packer := kit.Client(t, s.Addr, kgo.ProducerBatchMaxBytes(32<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	kit.Produce(t, packer, &kgo.Record{Topic: "packed", Value: make([]byte, 17<<20)})
	kit.Produce(t, packer, &kgo.Record{Topic: "packed", Value: []byte("small")})
	b.open("/topic/records?name=packed&from=oldest")
	b.see(".problem", "offsets 0 to 0")
	b.see("table", "small")

	b.open("/users")
	b.act("create-user", "name="+markup, "password=x")
	b.follow(markup)
	b.follow("ACLs")
	b.act("create-acl", "principal=User:"+markup, "type=group", "resource="+markup)
	b.follow("User:" + markup)
	b.see("h2", markup)
	b.open("/topics?done=" + url.QueryEscape(markup) + "&filter=" + url.QueryEscape(markup))
	b.count(".message", 0)
	b.refused("INVALID_TOPIC", "create-topic", "name="+markup, "settings=a=</textarea>"+markup)

	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form method="post" action="%s/topic?name=log">
			<input name="action" value="delete-topic"><input name="confirm" value="log"><button>Go</button></form>`, b.base)
	}))
	defer other.Close()
	kit.Must(t, chromedp.Do(b.ctx, chromedp.Navigate(other.URL)))
	resp, err := chromedp.RunResponse(b.ctx, chromedp.Click("button"))
	kit.Must(t, err)
	if resp.Status != http.StatusForbidden {
		t.Fatalf("the form of another site got status %d", resp.Status)
	}
	b.open("/topics")
	b.follow("log")
}
