package console

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// site is a broker whose console is used without a browser, as by curl.
type site struct {
	*kit.Server
	t        *testing.T
	base     string
	producer *kgo.Client
}

// newSite starts a broker that has the topic "log".
func newSite(t *testing.T, partitions int, extra ...string) *site {
	s := kit.Start(t, kit.Options{Ours: true, Extra: withConsole(extra...)})
	kit.CreateTopic(t, s.Addr, "log", partitions)
	producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	return &site{s, t, consoleURL(t, s), producer}
}

const logRecords = "/topic/records?name=log"

var (
	tag        = regexp.MustCompile(`<[^>]*>`)
	valueName  = regexp.MustCompile(`\bv\d+\b`)
	firstOfLog = time.Date(2026, 1, 31, 14, 0, 0, 0, time.UTC)
	// keepOld keeps retention away from the records of site.write.
	keepOld = "log.retention.ms=-1"
)

// write produces the values {"name":"v0","n":0} and so on, a second apart, and returns their names.
func (s *site) write(from, to, partitions int) (names []string) {
	var records []*kgo.Record
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprint("v", i))
		records = append(records, &kgo.Record{
			Topic: "log", Partition: int32((i + 1) * 37 % partitions), Value: fmt.Appendf(nil, `{"name":"v%d","n":%[1]d}`, i),
			Timestamp: firstOfLog.Add(time.Duration(i) * time.Second),
		})
	}
	kit.Produce(s.t, s.producer, records...)
	return names
}

// fill produces so many records of 1,000 bytes.
func (s *site) fill(count int) {
	value := []byte(strings.Repeat("x", 1000))
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: "log", Value: value}
	}
	kit.Produce(s.t, s.producer, records...)
}

func wordsOf(body string) string {
	return strings.Join(strings.Fields(html.UnescapeString(tag.ReplaceAllString(body, " "))), " ")
}

// expect loads a page that must have the status and the texts, and returns its HTML.
func (s *site) expect(status int, path string, texts ...string) string {
	s.t.Helper()
	resp, body := get(s.t, s.base+path)
	if resp.StatusCode != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(wordsOf(body), text) }) {
		s.t.Fatalf("%s: want status %d with %q, got %d: %.2000s", path, status, texts, resp.StatusCode, wordsOf(body))
	}
	return body
}

// expectValues checks the values on all pages of a search.
func (s *site) expectValues(path string, want ...string) {
	s.t.Helper()
	var got []string
	for next := path; next != "" && len(got) <= len(want); {
		body := s.expect(http.StatusOK, next)
		got = append(got, valueName.FindAllString(wordsOf(body), -1)...)
		next = ""
		if link := regexp.MustCompile(`href="([^"]*)">(Older|Continue)<`).FindStringSubmatch(body); link != nil {
			next = "/topic/records" + html.UnescapeString(link[1])
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%s has %v, want %v", path, got, want)
	}
}

func TestOneRequestSearchesAWholeTopic(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, keepOld)
	s.write(0, 1, 1)
	s.fill(kit.Size(40_000, 400_000))
	s.write(1, 2, 1)
	s.expect(http.StatusOK, logRecords+"&from=oldest&text=name", "v0", "v1", "reached the end")
	s.expect(http.StatusOK, logRecords+"&text=name", "v0", "v1", "reached the end")
}

func TestPagesHaveEachRecordOnceInTheOrderOfTime(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{3, 1000} {
		s := newSite(t, partitions, keepOld)
		names := s.write(0, 80, partitions)
		s.expectValues(logRecords+"&from=oldest", names...)
		s.expectValues(logRecords+"&from=time&at=2026-01-31T14:00:10&to=2026-01-31T14:01", names[10:60]...)
		slices.Reverse(names)
		s.expectValues(logRecords, names...)
		s.expectValues(logRecords+"&to=2026-01-31T14:01&where="+url.QueryEscape("value.n >= 30"), names[20:50]...)
	}
}

func TestTheSearchFormTakesWhatPeopleTypeAndExplainsTheRest(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, keepOld)
	s.write(0, 6, 3)
	for _, at := range []string{"2026-01-31T14:00:04.000", "1769868004000", "2026-01-31+14:00:04"} {
		s.expectValues(logRecords+"&from=time&at="+at, "v4", "v5")
		s.expect(http.StatusOK, "/topic/delete-records?name=log&before=time&at="+at, "up to 4 records")
	}
	for _, at := range []string{"1900-01-01", "1970-01-01T00:00:00%2B01:00", "999999h"} {
		s.expectValues(logRecords+"&from=time&partition=1&at="+at, "v0", "v3")
	}
	s.expectValues(logRecords + "&from=time&at=7d")
	s.expectValues(logRecords + "&from=time&at=0")
	s.expectValues(logRecords + "&where=value.absent>1")
	s.expectValues(logRecords+"&from=oldest&resume=1:1", "v1", "v3", "v4")
	for query, reason := range map[string]string{
		"where=value.n>": "filter is not valid", "to=soon": "not a time", "from=time&at=1h&to=2h": "later end time", "after=x": "damaged",
		"resume=x": "damaged", "export=xml": "json or csv", "key-as=x": "no decoder", "export=csv&where=(": "filter is not valid",
	} {
		s.expect(http.StatusBadRequest, logRecords+"&"+query, reason)
	}
	s.expect(http.StatusNotFound, "/topic/record?name=log&partition=0&offset=9223372036854775807", "no record")
}

func TestTheNewestRecordsAreFoundAcrossAGap(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "log.cleanup.policy=compact", "log.cleaner.backoff.ms=50", "log.cleaner.min.cleanable.ratio=0", "log.roll.ms=60000")
	records := []*kgo.Record{{Topic: "log", Key: []byte("a"), Value: []byte("v0"), Timestamp: firstOfLog}}
	for range 30_000 {
		records = append(records, &kgo.Record{Topic: "log", Key: []byte("b"), Value: []byte("v1"), Timestamp: firstOfLog})
	}
	kit.Produce(t, s.producer, records...)
	kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Key: []byte("c"), Value: []byte("v2")})
	kit.Until(t, "the topic is compacted", func() bool { return len(kit.ReadPartition(t, s.Addr, "log", 0, 30_002)) == 3 })
	s.expectValues(logRecords, "v2", "v1", "v0")
	s.expect(http.StatusNotFound, "/topic/record?name=log&partition=0&offset=7", "no record")
}

func TestAbortedRecordsAreMarkedAndNotExported(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	producer := kit.Client(t, s.Addr, kgo.TransactionalID("transfer"))
	for i := range 3 {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, &kgo.Record{Topic: "log", Value: fmt.Append(nil, "v", i)})
		if i < 2 {
			kit.Must(t, producer.EndTransaction(kit.Context(t), i == 0))
		}
	}
	s.expect(http.StatusOK, logRecords, "2 aborted", "4 undecided")
	s.expect(http.StatusOK, "/topic/record?name=log&partition=0&offset=0", "Transaction committed")
	s.expect(http.StatusOK, "/topic/record?name=log&partition=0&offset=2", "Transaction aborted")
	s.expectValues(logRecords+"&export=json", "v0", "v2")
	s.expect(http.StatusOK, logRecords+"&export=csv", ",undecided")
	s.expect(http.StatusOK, "/topics", "log 5 1", "transactions has fewer", "Show 1 internal topic")
	for query, want := range map[string]bool{"": false, "?internal=true": true, "?filter=state": true} {
		if got := strings.Contains(s.expect(http.StatusOK, "/topics"+query), "__transaction_state"); got != want {
			t.Errorf("/topics%s lists the internal topic: %v, want %v", query, got, want)
		}
	}
}

func TestSendAgainKeepsEveryByte(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	kit.CreateTopic(t, s.Addr, "retry", 1)
	headers := []kgo.RecordHeader{{Key: "h"}, {Key: "h", Value: []byte{}}, {Key: "", Value: []byte("\xff\r\n")}}
	originals := []*kgo.Record{{Key: []byte{}, Headers: headers}, {Value: []byte{}}, {Key: []byte{0}, Value: make([]byte, 1_040_000)}}
	producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(2<<20))
	content := func(r *kgo.Record) string {
		return kit.ShowRecord(&kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers})
	}
	for i, original := range originals {
		original.Topic, original.Partition = "log", 2
		kit.Produce(t, producer, original)
		page := fmt.Sprint(s.base, "/topic/record?name=log&partition=2&offset=", original.Offset)
		post(t, page, "action=send-again")
		post(t, page, "action=send-again", "topic=retry")
		for _, copied := range []*kgo.Record{
			kit.ReadPartition(t, s.Addr, "log", 2, original.Offset+2)[original.Offset+1],
			kit.ReadPartition(t, s.Addr, "retry", 0, int64(i+1))[i],
		} {
			if content(copied) != content(original) {
				t.Errorf("the copy in %s is %s, want %s", copied.Topic, content(copied), content(original))
			}
		}
	}
}

func TestAUUIDIsWrittenAsItIsShown(t *testing.T) {
	t.Parallel()
	const id = "123e4567-e89b-42d3-a456-426614174000"
	s := newSite(t, 1)
	post(t, s.base+"/topic/produce?name=log", "action=produce", "key-format=UUID", "key="+id, "value-format=hex")
	if got := kit.ReadPartition(t, s.Addr, "log", 0, 1)[0]; len(got.Key) != 16 || got.Value == nil {
		t.Errorf("got %s, want a key of 16 bytes and an empty value", kit.ShowRecord(got))
	}
	s.expect(http.StatusOK, logRecords, id)
}

func TestAvroIsReadAndWrittenAsPeopleMeanIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, withRegistry)
	post(t, s.base+"/subjects", "action=register-schema", "subject=log-value", "format=AVRO", `schema={"type":"record","name":"O","fields":[
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},{"name":"item","type":"string"}]}`)
	post(t, s.base+"/topic/produce?name=log", "action=produce", "value-format=schema", `value={"price":"19.99","item":"tea\u0090"}`)
	const record = "/topic/record?name=log&partition=0&offset=0"
	if got, want := s.expect(http.StatusOK, record+"&download=value"), "\x00\x00\x00\x00\x01\x04\x07\xcf\x0atea\u0090"; got != want {
		t.Errorf("the value is %q, want %q", got, want)
	}
	for _, path := range []string{record, logRecords + "&where=value.price>19"} {
		s.expect(http.StatusOK, path, "19.99", `tea\u0090`)
	}
}

func TestATypedTimeCountsUntilAnotherStartIsChosen(t *testing.T) {
	b, s := start(t)
	kit.CreateTopic(t, s.Addr, "log", 1)
	kit.Produce(t, kit.Client(t, s.Addr), &kgo.Record{Topic: "log", Timestamp: time.Now().Add(-time.Hour)}, &kgo.Record{Topic: "log"})
	b.open(logRecords)
	b.submit("ask", "at=30m")
	b.see("[name=from] :checked", "time")
	b.count("tbody tr", 1)
	b.eval(`() => {
		const from = document.forms.ask.elements.from;
		from.value = "newest";
		from.dispatchEvent(new Event("change", {bubbles: true}));
	}`)
	b.submit("ask")
	b.count("tbody tr", 2)
}
