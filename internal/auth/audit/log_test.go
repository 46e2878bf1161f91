package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
	"unicode/utf8"

	"gregor/test/kit"
)

// memory is an in-memory Destination. Its writes fail while the broken field is set.
type memory struct {
	mu       sync.Mutex
	broken   bool
	maxBytes int // maximum size of a line; 0 means no limit
	lines    [][]byte
}

func (m *memory) Write(_ context.Context, lines [][]byte, _ bool) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return 0, errors.New("no space left on device")
	}
	for i, line := range lines {
		if m.maxBytes > 0 && len(line) > m.maxBytes && i == 0 {
			return 0, ErrTooLarge
		}
		if m.maxBytes > 0 && len(line) > m.maxBytes {
			return i, nil
		}
		m.lines = append(m.lines, line)
	}
	return len(lines), nil
}

func (m *memory) Close() error { return nil }

func (m *memory) events(t *testing.T) (events []Event) {
	for _, line := range m.lines {
		var e Event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		events = append(events, e)
	}
	return events
}

// openLog returns an audit Log that is not connected to its topic yet, and a buffer with its
// logger's output.
func openLog(t *testing.T) (*Log, *kit.Buffer) {
	out := new(kit.Buffer)
	l := New(Settings{Topic: "audit"}, slog.New(slog.NewTextHandler(out, nil)))
	if err := l.Open(1); err != nil {
		t.Fatal(err)
	}
	return l, out
}

func deletion(user string, result Result, topics ...string) Event {
	e := Event{Client: Client{Principal: "User:" + user, Address: "10.0.0.7"}, Request: "DeleteTopics"}
	for _, topic := range topics {
		e.Resources = append(e.Resources, Resource{Type: "topic", Name: topic, Result: result})
	}
	return e
}

// tally counts a principal's written events of the given type, and that principal's events that
// were reported as dropped.
func tally(events []Event, kind Type, principal string) (written, dropped int) {
	for _, e := range events {
		switch {
		case e.Principal != principal:
		case e.Type == kind:
			written++
		case e.Type == Dropped:
			dropped += e.Times
		}
	}
	return written, dropped
}

func TestOffCostsNothing(t *testing.T) {
	l := New(Settings{}, nil)
	if err := l.Open(1); l != nil || err != nil || l.Topic() != "" {
		t.Fatalf("without a destination the log is %v, with the error %v", l, err)
	}
	l.Stopping(t.Context())
	l.CloseTopic(t.Context())
	l.Close()
}

// The audit log's destination is unavailable, and some clients generate a flood of events. The
// flood must not push other clients' events out of the queue. Every dropped event must be counted.
func TestFloodsDoNotPushOutOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func(old [lanes]int) { laneBytes = old }(laneBytes)
		laneBytes = [lanes]int{changes: 64 << 10, refusals: 16 << 10, logins: 16 << 10, failedLogins: 16 << 10}
		l, _ := openLog(t)
		const flood = 1500
		for i := range flood {
			l.Change(deletion("busy", Success, "t"), false)
			l.Change(deletion("nobody", Denied, "t"), false)
			l.Login(Event{Result: Success, Client: Client{Principal: "User:app", Address: "10.0.0.8"}})
			l.Login(Event{Result: Failed, Client: Client{Address: "10.1." + strconv.Itoa(i/250) + "." + strconv.Itoa(i%250)}})
		}
		l.Change(deletion("ann", Success, "payments"), false)
		l.Change(deletion("bob", Denied, "payments"), false)
		l.Login(Event{Result: Success, Client: Client{Principal: "User:cid", Address: "10.0.0.8"}})
		to := new(memory)
		l.OpenTopic(to)
		l.Close()
		events, dropped := to.events(t), 0
		for principal, c := range map[string]struct {
			kind Type
			sent int
		}{
			"User:ann": {Change, 1}, "User:bob": {Change, 1}, "User:cid": {Login, 1},
			"User:busy": {Change, flood}, "User:nobody": {Change, flood}, "User:app": {Login, flood}, "": {Login, flood},
		} {
			written, counted := tally(events, c.kind, principal)
			dropped += counted
			if written == 0 || written == flood {
				t.Errorf("%d of %d events of %q are written", written, c.sent, principal)
			}
		}
		written := len(slices.DeleteFunc(events, func(e Event) bool { return e.Type != Change && e.Type != Login }))
		if s := l.Stats()[0]; written+dropped != 4*flood+3 || s.Limited+s.Lost != int64(dropped) || s.Waiting != 0 {
			t.Errorf("of %d events %d are written and %d counted; the metrics are %+v", 4*flood+3, written, dropped, s)
		}
	})
}

func TestOnlyCheapEventsHaveARate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := openLog(t)
		for range eventsPerMinute + 5 {
			l.Change(deletion("admin", Success, "t"), false)
			l.Change(deletion("app", Success, "t"), true)
			l.Change(deletion("nobody", Denied, "t"), false)
		}
		to := new(memory)
		l.OpenTopic(to)
		l.Close()
		events := to.events(t)
		for principal, want := range map[string]int{"User:admin": 0, "User:app": 5, "User:nobody": 5} {
			if written, dropped := tally(events, Change, principal); dropped != want || written+dropped != eventsPerMinute+5 {
				t.Errorf("%s: %d events are written and %d dropped, want %d dropped", principal, written, dropped, want)
			}
		}
	})
}

func TestLargeChangeIsSplitWithTheChangedResourcesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := openLog(t)
		e := deletion("ann", Denied, slices.Repeat([]string{"made-up"}, 1000)...)
		e.Resources = append(e.Resources, Resource{Type: "topic", Name: "payments", Result: Success})
		e.Omitted = map[Result]int{Denied: 7}
		l.Change(e, false)
		to := new(memory)
		l.OpenTopic(to)
		l.Close()
		parts, listed, omitted := to.events(t)[1:], 0, 0
		for i, part := range parts {
			listed += len(part.Resources)
			omitted += part.Omitted[Denied]
			if part.Part != i+1 || part.Parts != len(parts) || len(to.lines[i+1]) > MaxResourceBytes {
				t.Errorf("event %d is part %d of %d, with %d bytes", i+1, part.Part, part.Parts, len(to.lines[i+1]))
			}
		}
		if first := parts[0]; first.Result != Success || first.Resources[0].Name != "payments" || listed != 1001 || omitted != 7 {
			t.Errorf("%d resources are listed and %d omitted, and the first is %+v", listed, omitted, first.Resources[0])
		}
	})
}

func TestEventsWaitForABrokenDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := openLog(t)
		to := &memory{broken: true, maxBytes: 400}
		l.OpenTopic(to)
		l.Change(deletion("ann", Success, strings.Repeat("x", 400)), false)
		l.Change(deletion("ann", Success, "payments"), false)
		kit.AwaitText(t, out.String, "cannot write the audit log", "no space left")
		to.mu.Lock()
		to.broken = false
		to.mu.Unlock()
		kit.AwaitText(t, out.String, "works again")
		l.Close()
		if written, dropped := tally(to.events(t), Change, "User:ann"); written != 1 || dropped != 1 {
			t.Errorf("%d changes are written and %d dropped, want one, and the one that is too large", written, dropped)
		}
	})
}

func TestStopLogsTheChangesThatCannotBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := openLog(t)
		l.OpenTopic(&memory{broken: true})
		l.Change(deletion("ann", Success, "payments"), false)
		l.Login(Event{Result: Success})
		l.Stopping(t.Context())
		l.CloseTopic(t.Context())
		l.Close()
		if text := out.String(); !strings.Contains(text, "payments") || !strings.Contains(text, "events=2") {
			t.Errorf("the node's log lacks the change or the count:\n%s", text)
		}
	})
}

// The audit topic is unavailable during shutdown. The audit log may use at most half of the
// shutdown timeout. The node needs the rest to hand over its partitions and to answer its clients.
func TestUnavailableTopicLeavesTheStopItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := openLog(t)
		defer l.Close()
		l.OpenTopic(&memory{broken: true})
		const allowed = 5 * time.Second
		ctx, cancel := context.WithTimeout(t.Context(), allowed)
		defer cancel()
		began := time.Now()
		l.Stopping(ctx)
		l.CloseTopic(ctx)
		if took := time.Since(began); took > allowed/2 {
			t.Errorf("the audit log has taken %v of %v", took, allowed)
		}
	})
}

// Whatever text a client supplies, an audit event must be encoded as one line of printable JSON of
// limited size. Short, valid UTF-8 must not be changed.
func FuzzLine(f *testing.F) {
	for _, text := range []string{
		"a\nb\r\"}\n{\"type\":\"stop\"}", "\xff\xc0", "\u0085\u2028\u202e\x7f\x1b[2J\U000e0001", "Zoë <&> 😀", strings.Repeat("€", 5000),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		e := Event{Client: Client{Principal: text}, Resources: []Resource{{Name: Clip(text)}}}
		e.clip()
		line := e.line()
		var read Event
		if err := json.Unmarshal(line, &read); err != nil || !utf8.Valid(line) || len(line) > 13*maxTextBytes {
			t.Fatalf("%v: %d bytes: %q", err, len(line), line)
		}
		if bytes.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("a character does not print: %q", line)
		}
		kept, _, _ := strings.Cut(read.Principal, "...("+strconv.Itoa(len(text))+" bytes)")
		if utf8.ValidString(text) && (!strings.HasPrefix(text, kept) || len(text) <= maxTextBytes && read.Principal != text) {
			t.Errorf("%q is read as %q", text, read.Principal)
		}
	})
}

func TestDestinationThatFailsIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := openLog(t)
		defer l.Close()
		to := &memory{broken: true}
		l.OpenTopic(to)
		<-time.After(time.Minute)
		kit.ExpectProblems(t, l.ReportProblems, "audit_log_failing topic")
		to.mu.Lock()
		to.broken = false
		to.mu.Unlock()
		<-time.After(time.Minute)
		kit.ExpectProblems(t, l.ReportProblems)
	})
}
