package refusal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var start = time.Unix(1_700_000_000, 0)

func event(reason Reason, user, client, topic, host string) Event {
	return Event{Key: Key{Reason: reason, User: user, ClientID: client, Resource: Topic(topic)}, Host: host}
}

func TestAFloodDoesNotDisplaceOtherClients(t *testing.T) {
	for name, flood := range map[string]func(n string) Event{
		"topics":                func(n string) Event { return event(Denied, "User:a", "noisy", n, "h") },
		"client ids":            func(n string) Event { return event(Denied, "User:a", n, "other", "h") },
		"both, another reason":  func(n string) Event { return event(UnknownTopic, "User:a", n, n, "h") },
		"both, another user":    func(n string) Event { return event(Denied, "User:b", n, n, n) },
		"logins from all hosts": func(n string) Event { return event(LoginFailed, n, n, n, n) },
	} {
		var table Table
		quiet := []Event{event(Denied, "User:a", "early", "orders", "h"), event(Denied, "User:a", "late", "orders", "h")}
		now := start
		for _, e := range quiet {
			table.Note(e, now)
			for range 3 * MaxRows {
				now = now.Add(time.Millisecond)
				table.Note(flood(fmt.Sprint(now.UnixMilli())), now)
			}
		}
		rows := table.Rows(now)
		if total := table.Total(flood("").Reason); len(rows) > MaxRows || total < 6*MaxRows {
			t.Errorf("a flood of %s left %d rows and a total of %d", name, len(rows), total)
		}
		for _, e := range quiet {
			if !slices.ContainsFunc(rows, func(r Row) bool { return r.Key == e.Key }) {
				t.Errorf("a flood of %s has displaced the client %s", name, e.ClientID)
			}
		}
	}
}

func TestARowIsSmallAndPrintableAndOwnsItsText(t *testing.T) {
	var table Table
	long := strings.Repeat("\x1b\n\xffabcdefg", 3000)
	buffer := []byte("orders")
	var row Row
	for host := range 100 {
		e := event(Denied, long, long, unsafe.String(&buffer[0], len(buffer)), fmt.Sprint(host))
		e.Message = long
		row = table.Note(e, start)
	}
	clear(buffer)
	text := fmt.Sprint(row)
	if row.Count != 100 || len(text) > 1500 || strings.ContainsAny(text, "\x1b\n") || row.Resource.Name != "orders" {
		t.Errorf("got the row %q", text)
	}
}

func TestAPauseEndsASeriesAndAnHourEndsARow(t *testing.T) {
	var table Table
	for _, step := range []struct{ second, since, count int64 }{{0, 0, 1}, {60, 0, 2}, {121, 121, 3}, {4000, 4000, 1}} {
		row := table.Note(Event{}, time.Unix(step.second, 0))
		if row.Since.Unix() != step.since || row.Count != step.count {
			t.Errorf("got %+v, want %+v", row, step)
		}
	}
	if rows := table.Rows(time.Unix(8000, 0)); len(rows) > 0 {
		t.Errorf("%v has not expired", rows)
	}
}

func TestRowsOfBrokersWithDifferentClocksAreMerged(t *testing.T) {
	key := Key{Reason: Fenced, Resource: Resource{kmsg.ACLResourceTypeTransactionalId, "pay"}}
	var rows []Row
	for _, broker := range []struct {
		name      string
		skew, age time.Duration
	}{{"older", time.Hour, 9 * time.Second}, {"newer", -time.Hour, time.Second}} {
		now := start.Add(broker.skew)
		row := new(Table).Note(Event{Key: key, Host: broker.name, Message: broker.name}, now.Add(-broker.age))
		var resp kmsg.DescribeClusterResponse
		Answer{Now: now, Rows: []Row{row}}.Put(&resp)
		answer, err := AnswerIn(&resp, start)
		if err != nil {
			t.Fatal(err)
		}
		rows = Merge(append(rows, answer.Rows...))
	}
	r := rows[0]
	got := fmt.Sprintln(len(rows), r.Key == key, r.Count, r.Message, r.Hosts, start.Sub(r.Since), start.Sub(r.Last))
	if want := "1 true 2 newer [newer older] 9s 1s\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, err := AnswerIn(new(kmsg.DescribeClusterResponse), start); !errors.Is(err, ErrNoTable) {
		t.Errorf("got %v for Apache Kafka's response, want ErrNoTable", err)
	}
}

func FuzzAnswerIn(f *testing.F) {
	f.Add([]byte(`{"rows":[{"reason":"denied","resource":{"type":"TOPIC"},"hosts":["a"]},{},{}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var resp kmsg.DescribeClusterResponse
		resp.UnknownTags.Set(refusalsTag, text)
		answer, _ := AnswerIn(&resp, start)
		merged := Merge(answer.Rows)
		if again := Merge(merged); len(again) != len(merged) {
			t.Errorf("a second merge has turned %d rows into %d", len(merged), len(again))
		}
	})
}

func BenchmarkFloodOfNewRows(b *testing.B) {
	var table Table
	for i := 0; b.Loop(); i++ {
		table.Note(event(UnknownTopic, "User:a", "noisy", fmt.Sprint(i), "h"), start)
	}
}
