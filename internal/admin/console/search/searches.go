package search

import (
	"context"
	"crypto/rand"
	"runtime"
	"slices"
	"sync"
	"time"

	"gregor/internal/admin/console/view"
)

// keptSearches is how many searches can be found again. Each has only one page of shortened rows.
const keptSearches = 64

// Searches is what the searches of all sessions of a console share.
type Searches struct {
	Budget  *Budget
	Cursors *Cursors

	ctx     context.Context
	running sync.WaitGroup

	mu     sync.Mutex
	recent []*Search // recent begins with the search that was used longest ago.
}

// New returns an empty Searches. All searches stop when ctx ends.
func New(ctx context.Context) *Searches {
	return &Searches{Budget: NewBudget(runtime.GOMAXPROCS(0)), Cursors: NewCursors(), ctx: ctx}
}

// Wait waits until no search runs.
func (all *Searches) Wait() { all.running.Wait() }

// Owner is what a request must have in common with a search to be shown its matches.
type Owner struct {
	Session any // Session must be comparable. No other session can get the matches.
	TopicID [16]byte
	Address string
}

// Add returns a new search, which begins when it is watched. It calls row for each match.
func (all *Searches) Add(owner Owner, source Source, q *Query, row func(*Decoded) view.Row) *Search {
	s := &Search{
		ID: rand.Text(), all: all, owner: owner, source: source, query: q, row: row,
		page: newPage(q), due: q.Partitions, dueSince: time.Now(),
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.recent = append(all.recent, s)
	if len(all.recent) > keptSearches {
		all.forgetOne()
	}
	return s
}

// forgetOne forgets the oldest search of the user who has the most. So a script that loads many
// pages does not make another user's search start over.
func (all *Searches) forgetOne() {
	counts, most := map[string]int{}, 0
	for _, s := range all.recent {
		counts[s.source.User]++
		most = max(most, counts[s.source.User])
	}
	i := slices.IndexFunc(all.recent, func(s *Search) bool { return counts[s.source.User] == most })
	all.recent = slices.Delete(all.recent, i, i+1)
}

// Forget forgets the searches of a session that has ended. They refer to its clients, which have
// the user's password and a copy of the cluster's state.
func (all *Searches) Forget(session any) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.recent = slices.DeleteFunc(all.recent, func(s *Search) bool { return s.owner.Session == session })
}

// Find returns a recent search of the owner, or nil.
func (all *Searches) Find(owner Owner, id string) *Search {
	all.mu.Lock()
	defer all.mu.Unlock()
	i := slices.IndexFunc(all.recent, func(s *Search) bool { return s.ID == id && s.owner == owner })
	if i < 0 {
		return nil
	}
	s := all.recent[i]
	all.recent = append(slices.Delete(all.recent, i, i+1), s)
	return s
}
