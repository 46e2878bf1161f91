package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/network/refusal"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsoleClientID is the client id of the web console.
const ConsoleClientID = "gregor-console"

// judgeRefusals returns one finding for each reason and severity among the brokers' refusals.
func judgeRefusals(f *facts) (found findings) {
	var rows []refusal.Row
	now := f.Time
	for _, b := range f.Brokers {
		rows = append(rows, b.Refusals.Rows...)
		if b.Refusals.Now.After(now) {
			now = b.Refusals.Now
		}
	}
	type class struct {
		reason   refusal.Reason
		severity Status
	}
	var classes []class
	byClass := map[class]*affected{}
	for _, row := range refusal.Merge(rows) {
		c := class{row.Reason, severityOfRefusal(row, now)}
		if c.severity == StatusOK {
			continue
		}
		if byClass[c] == nil {
			byClass[c] = &affected{}
			classes = append(classes, c)
		}
		a := byClass[c]
		a.lines = append(a.lines, describeRefusal(row, now))
		if row.Resource.IsTopic() && f.topic(row.Resource.Name) != nil {
			a.Topics = append(a.Topics, row.Resource.Name)
		}
	}
	for _, c := range classes {
		d := c.reason.Describe()
		if c.severity == StatusNote {
			d.Summary += " That may be harmless, or over."
		}
		found.addAbout(*byClass[c], c.severity, d.Summary, d.Advice)
	}
	return found
}

// severityOfRefusal gives a warning only for what a healthy cluster does not have: records that are
// lost, and refusals that go on. It returns StatusOK for a row that is not worth a note.
func severityOfRefusal(row refusal.Row, now time.Time) Status {
	age := now.Sub(row.Last)
	switch {
	case row.Reason == refusal.OldClient: // The check of problems names these clients.
		return StatusOK
	// The console finds out by trying what its user may see, and shows its user all other refusals.
	// Only somebody who keeps guessing passwords is news.
	case row.ClientID == ConsoleClientID && (row.Reason != refusal.LoginFailed || !row.GoesOn(now)):
		return StatusOK
	case age > refusal.Recent && stopsRecords(row):
		return StatusNote
	case age > refusal.Recent:
		return StatusOK
	case stopsRecords(row), row.GoesOn(now) && !mayBeProbe(row):
		return StatusWarning
	}
	return StatusNote
}

// stopsRecords reports whether a single such refusal keeps records from their topic.
// What a producer with acks=0 loses in a change of leaders does not count.
func stopsRecords(row refusal.Row) bool {
	if row.Reason == refusal.Denied {
		return isOneOf(row, kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn)
	}
	return row.Reason.IsFinal() || row.Silent && row.Reason != refusal.Unavailable
}

// mayBeProbe reports whether healthy programs repeat such a request: a check of a port, a look for
// a topic, or a question whose answer they can do without.
func mayBeProbe(row refusal.Row) bool {
	switch row.Reason {
	case refusal.Connection:
		return true
	case refusal.UnknownTopic:
		return isOneOf(row, kmsg.Metadata)
	case refusal.Denied:
		// Only monitors, such as the doctor, are denied offsets. A consumer fails earlier.
		return row.Resource.Type == kmsg.ACLResourceTypeCluster || strings.Contains(row.Request, "Describe") ||
			isOneOf(row, kmsg.OffsetFetch, kmsg.ListOffsets)
	}
	return false
}

func isOneOf(row refusal.Row, requests ...kmsg.Key) bool {
	return slices.ContainsFunc(requests, func(k kmsg.Key) bool { return k.Name() == row.Request })
}

func describeRefusal(row refusal.Row, now time.Time) string {
	var parts []string
	if row.Resource != (refusal.Resource{}) {
		parts = append(parts, named(row.Resource.Noun(), row.Resource.Name))
	}
	if row.ClientID != "" {
		parts = append(parts, named("client", row.ClientID))
	}
	parts = append(parts, strings.TrimSpace(row.User+" from "+strings.Join(row.Hosts, " and ")))
	if row.Silent {
		parts = append(parts, "with acks=0")
	}
	return fmt.Sprintf("%s, %s, last %s ago: %s",
		strings.Join(parts, ", "), words.Count(row.Count, "time"), roughly(now.Sub(row.Last).Seconds()), row.Message)
}
