package health

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The limits of a summary. A node may have a problem with each of 100,000 replicas.
const (
	MaxExamples     = 20
	maxDetailBytes  = 1000
	maxSubjectBytes = 400 // the name of a group may have 32 KB
)

// Tally has the problems of one kind on one node.
type Tally struct {
	Kind Kind `json:"kind"`
	// Severity and Summary are for a reader that is older than the node, and does not know the kind.
	Severity Severity  `json:"severity"`
	Summary  string    `json:"summary"`
	Count    int       `json:"count"`
	Examples []Example `json:"examples"` // the first MaxExamples
}

// Example is a problem as others see it. It has an age and no time, because their clocks may differ.
type Example struct {
	Subject    string `json:"subject"`
	Detail     string `json:"detail"`
	AgeSeconds int64  `json:"ageSeconds"` // 0 if it is not known
}

// Summarize counts the problems that have outlasted the patience of their kind. It returns a tally for each of the kinds, also
// for those without a problem.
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
			if age < kinds[i].Patience {
				continue
			}
		}
		t := &tallies[i]
		t.Count++
		if len(t.Examples) < MaxExamples {
			t.Examples = append(t.Examples, Example{Subject: shortenSubject(p.Subject), Detail: shorten(p.Detail), AgeSeconds: int64(age.Seconds())})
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

// shortenSubject ends a long subject with a hash, so that it stays different from others. It leaves its own results as they are.
func shortenSubject(subject string) string {
	if len(subject) <= maxSubjectBytes {
		return subject
	}
	sum := sha256.Sum256([]byte(subject))
	end := fmt.Sprintf("…%x", sum[:8])
	return strings.ToValidUTF8(subject[:maxSubjectBytes-len(end)], "") + end
}

// Summary returns a tally for each kind.
func (b *Board) Summary() []Tally {
	return Summarize(Kinds(), b.Problems(), time.Now())
}

// Found returns the tallies of the kinds that the node has a problem of.
func (b *Board) Found() []Tally {
	return slices.DeleteFunc(b.Summary(), func(t Tally) bool { return t.Count == 0 })
}
