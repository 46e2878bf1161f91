package doctor

import (
	"testing"
	"time"

	"gregor/internal/network/refusal"
)

func TestOnlyLostRecordsAndLastingRefusalsAreWarnings(t *testing.T) {
	const long = 10 * time.Minute
	for _, c := range []struct {
		reason      refusal.Reason
		request     string
		silent      bool
		lasted, age time.Duration
		want        Status
	}{
		{refusal.InvalidRecord, "Produce", false, 0, 0, StatusWarning},
		{refusal.InvalidRecord, "Produce", false, 0, long, StatusNote},
		{refusal.Denied, "Produce", false, 0, 0, StatusWarning},
		{refusal.Denied, "Fetch", false, 0, 0, StatusNote},
		{refusal.Denied, "Fetch", false, long, 0, StatusWarning},
		{refusal.Denied, "OffsetFetch", false, long, 0, StatusNote},
		{refusal.Denied, "Metadata", false, long, 0, StatusWarning},
		{refusal.Denied, "DescribeConfigs", false, long, 0, StatusNote},
		{refusal.UnknownTopic, "Metadata", false, long, 0, StatusNote},
		{refusal.UnknownTopic, "Produce", false, 0, 0, StatusNote},
		{refusal.UnknownTopic, "Produce", true, 0, 0, StatusWarning},
		{refusal.Unavailable, "Produce", true, 0, 0, StatusNote},
		{refusal.Fenced, "EndTxn", false, 0, 0, StatusNote},
		{refusal.Fenced, "EndTxn", false, long, 0, StatusWarning},
		{refusal.TooFewReplicas, "Produce", false, long, 2 * time.Minute, StatusNote},
		{refusal.TooFewReplicas, "Produce", false, long, long, StatusOK},
		{refusal.LoginFailed, "", false, long, 0, StatusWarning},
		{refusal.Connection, "", false, long, 0, StatusNote},
		{"of a newer broker", "", false, 0, 0, StatusNote},
	} {
		f := healthy()
		last := f.Time.Add(-c.age)
		key := refusal.Key{Reason: c.reason, Request: c.request}
		f.Brokers[1].Refusals.Rows = []refusal.Row{{Key: key, Silent: c.silent, Since: last.Add(-c.lasted), Last: last}}
		got := StatusOK
		for _, finding := range judgeRefusals(f) {
			got = finding.Severity
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestOfTheConsolesRefusalsOnlyLastingFailedLoginsAreFindings(t *testing.T) {
	for _, c := range []struct {
		reason refusal.Reason
		lasted time.Duration
		want   int
	}{{refusal.Denied, 0, 0}, {refusal.Denied, time.Hour, 0}, {refusal.LoginFailed, 0, 0}, {refusal.LoginFailed, time.Hour, 1}} {
		f := healthy()
		key := refusal.Key{Reason: c.reason, ClientID: ConsoleClientID}
		f.Brokers[1].Refusals.Rows = []refusal.Row{{Key: key, Since: f.Time.Add(-c.lasted), Last: f.Time}}
		if found := judgeRefusals(f); len(found) != c.want {
			t.Errorf("%+v: got %v", c, found)
		}
	}
}

func TestTheRefusalsOfARollingRestartAreNoWarning(t *testing.T) {
	for _, reason := range []refusal.Reason{refusal.Unavailable, refusal.Sequence} {
		for pause, want := range map[time.Duration]Status{20 * time.Second: StatusNote, time.Second: StatusWarning} {
			f := healthy()
			tables := make([]refusal.Table, len(f.Brokers))
			for i := 100; i >= 0; i-- {
				broker := i % len(tables)
				row := tables[broker].Note(refusal.Event{Key: refusal.Key{Reason: reason}}, f.Time.Add(-time.Duration(i)*pause))
				f.Brokers[broker].Refusals.Rows = []refusal.Row{row}
			}
			if found := judgeRefusals(f); len(found) != 1 || found[0].Severity != want {
				t.Errorf("%s every %v: got %v, want one %s", reason, pause, found, want)
			}
		}
	}
}
