package search

import (
	"context"
	"crypto/rand"
	"runtime"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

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
	recent  *lru.Cache[string, *Search]
}

// New returns an empty Searches. All searches stop when ctx ends.
func New(ctx context.Context) *Searches {
	recent, _ := lru.New[string, *Search](keptSearches) // This fails only for a size that is not positive.
	return &Searches{Budget: NewBudget(runtime.GOMAXPROCS(0)), Cursors: NewCursors(), ctx: ctx, recent: recent}
}

// Wait waits until no search runs.
func (all *Searches) Wait() { all.running.Wait() }

// Add returns a new search, which begins when it is watched. It calls row for each match. The
// comparable owner must identify the session, so that nobody else can get the session's records.
func (all *Searches) Add(owner any, source Source, q *Query, row func(*Decoded) view.Row) *Search {
	s := &Search{
		ID: rand.Text(), all: all, owner: owner, source: source, query: q, row: row,
		page: newPage(q), due: q.Partitions, dueSince: time.Now(),
	}
	all.recent.Add(s.ID, s)
	return s
}

// Find returns a recent search of the owner, or nil.
func (all *Searches) Find(owner any, id string) *Search {
	if s, ok := all.recent.Get(id); ok && s.owner == owner {
		return s
	}
	return nil
}
