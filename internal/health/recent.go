package health

import (
	"maps"
	"sync"
	"time"
)

const (
	// defaultLasts is longer than the pauses between the attempts of all loops that use the default.
	defaultLasts = 2 * time.Minute
	// maxRecent limits the memory, and the number of subjects that clients can make up.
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
	failures map[key]recurrence
	pruned   time.Time
}

type recurrence struct {
	detail      string
	first, last time.Time
}

// Note notes one occurrence of a failure. While there are too many others, it is dropped.
func (r *Recent) Note(kind Kind, subject, detail string) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.pruned) >= time.Second {
		r.prune(now)
	}
	f, known := r.failures[key{kind, subject}]
	if !known && len(r.failures) >= maxRecent {
		return
	}
	if !known {
		f.first = now
	}
	f.detail = detail
	f.last = now
	if r.failures == nil {
		r.failures = map[key]recurrence{}
	}
	r.failures[key{kind, subject}] = f
}

// Clear ends a failure, if there is one.
func (r *Recent) Clear(kind Kind, subject string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.failures, key{kind, subject})
}

// Report reports the failures that are problems.
func (r *Recent) Report(report Report) {
	r.mu.Lock()
	r.prune(time.Now())
	failures := maps.Clone(r.failures)
	r.mu.Unlock()
	if len(failures) == 0 {
		return
	}
	patience := map[Kind]time.Duration{}
	for _, d := range Kinds() {
		patience[d.Kind] = d.Patience
	}
	for k, f := range failures {
		if f.last.Sub(f.first) >= patience[k.kind] {
			report(Problem{Kind: k.kind, Subject: k.subject, Detail: f.detail, Since: f.first})
		}
	}
}

// prune forgets the failures that no longer recur. mu is held.
func (r *Recent) prune(now time.Time) {
	lasts := r.Lasts
	if lasts == 0 {
		lasts = defaultLasts
	}
	r.pruned = now
	maps.DeleteFunc(r.failures, func(_ key, f recurrence) bool { return now.Sub(f.last) > lasts })
}
