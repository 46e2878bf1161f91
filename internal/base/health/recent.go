package health

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

const (
	// defaultLasts is the default of [Recent.Lasts]. It is longer than the callers' retry
	// intervals, so that a failure is not forgotten between two attempts.
	defaultLasts = 2 * time.Minute
	// maxRecent limits the number of subjects (such as topic or group names) that a Recent tracks
	// for each kind of problem, because clients can invent such names. The limit applies to each
	// kind separately, so a flood of one kind cannot hide another kind.
	maxRecent = 1000
)

// Recent tracks recurring failures. It is for components that do not always learn when a failure
// has ended, for example because the client has given up.
//
// A failure is reported as a health problem only after it has kept recurring for a grace period. So
// a single failure during an election is never reported. The problem ends when Clear is called, or
// when the failure stops recurring.
//
// The zero value is ready for use. A Recent takes no other lock while it holds its own.
type Recent struct {
	// Lasts is how long a failure is remembered after its last occurrence. The default is two
	// minutes.
	Lasts time.Duration

	mu       sync.Mutex
	failures map[Kind]map[string]recurrence // The inner key is the subject.
	pruned   time.Time
}

type recurrence struct {
	detail      string
	first, last time.Time
}

// Note records one occurrence of a failure. It ignores a new subject if the kind already has
// maxRecent subjects.
func (r *Recent) Note(kind Kind, subject, detail string) {
	now := time.Now()
	subject = shortenSubject(subject)
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.pruned) >= time.Second {
		r.prune(now)
	}
	f, known := r.failures[kind][subject]
	if !known && len(r.failures[kind]) >= maxRecent {
		return
	}
	if !known {
		f.first = now
	}
	f.detail = shorten(detail)
	f.last = now
	if r.failures == nil {
		r.failures = map[Kind]map[string]recurrence{}
	}
	if r.failures[kind] == nil {
		r.failures[kind] = map[string]recurrence{}
	}
	r.failures[kind][subject] = f
}

// Clear forgets the failure with this kind and subject, if any.
func (r *Recent) Clear(kind Kind, subject string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.failures[kind], shortenSubject(subject))
}

// Report calls report for each failure that has kept recurring for the grace period of its kind.
func (r *Recent) Report(report Report) {
	for _, p := range r.problems() {
		report(p)
	}
}

func (r *Recent) problems() (found []Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prune(time.Now())
	if len(r.failures) == 0 {
		return nil
	}
	for _, d := range Kinds() {
		for subject, f := range r.failures[d.Kind] {
			if f.last.Sub(f.first) >= d.GracePeriod {
				found = append(found, Problem{Kind: d.Kind, Subject: subject, Detail: f.detail, Since: f.first})
			}
		}
	}
	return found
}

// prune forgets the failures that no longer recur. mu is held.
func (r *Recent) prune(now time.Time) {
	lasts := cmp.Or(r.Lasts, defaultLasts)
	r.pruned = now
	for kind, failures := range r.failures {
		maps.DeleteFunc(failures, func(_ string, f recurrence) bool { return now.Sub(f.last) > lasts })
		if len(failures) == 0 {
			delete(r.failures, kind)
		}
	}
}
