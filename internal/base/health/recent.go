package health

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

const (
	// defaultLasts is longer than the pauses between the attempts of all loops that use the default.
	defaultLasts = 2 * time.Minute
	// maxRecent limits the memory, and the number of subjects that clients can make up. Each kind has that many, so none hides another.
	maxRecent = 1000
)

// Recent has the failures of attempts that are repeated, for a part that does not always learn of their end: the client may give
// up, or the work may no longer be needed. A failure is a problem once it has recurred for the patience of its kind. It ends with
// Clear, or when it no longer recurs. So a single failure during an election never becomes a problem by growing old.
//
// The zero value is ready for use. Its lock is a leaf.
type Recent struct {
	// Lasts is how long a failure counts after its last occurrence; 0: two minutes.
	Lasts time.Duration

	mu       sync.Mutex
	failures map[Kind]map[string]recurrence // by subject
	pruned   time.Time
}

type recurrence struct {
	detail      string
	first, last time.Time
}

// Note notes one occurrence of a failure. While there are too many others of its kind, it is dropped.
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

// Clear ends a failure, if there is one.
func (r *Recent) Clear(kind Kind, subject string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.failures[kind], shortenSubject(subject))
}

// Report reports the failures that are problems.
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
			if f.last.Sub(f.first) >= d.Patience {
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
