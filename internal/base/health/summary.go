package health

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// These limits keep a summary small even if each of 100,000 replicas has a problem.
const (
	MaxExamples    = 20
	maxDetailBytes = 1000
	// A problem's subject needs a limit too, because it may be a group id of up to 32 KB.
	maxSubjectBytes = 400
)

// Tally summarizes the problems of one kind on one node.
type Tally struct {
	Kind Kind `json:"kind"`
	// Severity and Summary let gregor doctor display a kind of problem that a later release has
	// added.
	Severity Severity `json:"severity"`
	Summary  string   `json:"summary"`
	Count    int      `json:"count"`
	// Examples contains the first MaxExamples problems.
	Examples []Example `json:"examples"`
}

// Example is one of the problems that a [Tally] counts. It is sent to other processes, whose clocks
// may differ, so it carries an age instead of a start time.
type Example struct {
	Subject    string `json:"subject"`
	Detail     string `json:"detail"`
	AgeSeconds int64  `json:"ageSeconds"` // AgeSeconds is 0 if the age is unknown.
}

// Summarize counts the problems that have outlasted the grace period of their kind. It returns one
// tally for each element of kinds, even if the count is zero.
func Summarize(kinds []Description, problems []Problem, now time.Time) []Tally {
	tallies := make([]Tally, len(kinds))
	place := map[Kind]int{}
	for i, d := range kinds {
		tallies[i] = Tally{Kind: d.Kind, Severity: d.Severity, Summary: d.Summary}
		place[d.Kind] = i
	}
	for _, p := range problems {
		i, known := place[p.Kind]
		if !known {
			continue
		}
		var age time.Duration
		if !p.Since.IsZero() {
			age = max(now.Sub(p.Since), 0)
			if age < kinds[i].GracePeriod {
				continue
			}
		}
		t := &tallies[i]
		t.Count++
		if len(t.Examples) < MaxExamples {
			t.Examples = append(t.Examples, Example{
				Subject:    shortenSubject(p.Subject),
				Detail:     shorten(p.Detail),
				AgeSeconds: int64(age.Seconds()),
			})
		}
	}
	return tallies
}

func shorten(detail string) string {
	if len(detail) <= maxDetailBytes {
		return detail
	}
	return strings.ToValidUTF8(detail[:maxDetailBytes], "") + "…"
}

// shortenSubject truncates a long subject and appends a hash, so that different subjects stay
// different. Applying it twice gives the same result as applying it once.
func shortenSubject(subject string) string {
	if len(subject) <= maxSubjectBytes {
		return subject
	}
	sum := sha256.Sum256([]byte(subject))
	end := fmt.Sprintf("…%x", sum[:8])
	return strings.ToValidUTF8(subject[:maxSubjectBytes-len(end)], "") + end
}

// Summary counts the board's current problems, and returns one Tally for each kind of problem.
func (b *Board) Summary() []Tally {
	return Summarize(Kinds(), b.Problems(), time.Now())
}

// Found is like Summary, but omits the kinds without any problem.
func (b *Board) Found() []Tally {
	return slices.DeleteFunc(b.Summary(), func(t Tally) bool { return t.Count == 0 })
}
