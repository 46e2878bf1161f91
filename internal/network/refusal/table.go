package refusal

import (
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/logging"
)

const (
	// MaxRows limits a table to a few megabytes.
	MaxRows = 1000
	// keptRows is the number of rows that a full table keeps. Dropping many rows at once spreads
	// the cost of choosing them over many refusals.
	keptRows = MaxRows * 3 / 4
	// Retention is how long a row stays after its last refusal.
	Retention = time.Hour
	// Recent is how long a refusal counts as a present problem.
	Recent = 5 * time.Minute
)

// Table has the refusals of the last hour. Its zero value is empty, and it is safe for concurrent
// use. It takes no other lock under its own.
type Table struct {
	mu     sync.Mutex
	rows   map[Key]*Row
	totals map[Reason]int64
}

// Note adds a refusal, and returns a copy of its row.
func (t *Table) Note(e Event, now time.Time) Row {
	key := e.printable()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rows == nil {
		t.rows = map[Key]*Row{}
		t.totals = map[Reason]int64{}
	}
	row := t.rows[key]
	if row == nil || row.hasExpired(now) {
		if len(t.rows) >= MaxRows {
			t.makeRoom(now)
		}
		row = &Row{Key: key.clone()}
		t.rows[row.Key] = row
	}
	row.add(e, now)
	t.totals[e.Reason]++
	return *row
}

// Rows returns a copy of the rows, in no particular order.
func (t *Table) Rows(now time.Time) []Row {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(now)
	rows := make([]Row, 0, len(t.rows))
	for _, r := range t.rows {
		rows = append(rows, *r)
	}
	return rows
}

// Total counts all refusals for a reason, including those whose rows are gone.
func (t *Table) Total(reason Reason) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.totals[reason]
}

func (r *Row) hasExpired(now time.Time) bool { return now.Sub(r.Last) > Retention }

func (t *Table) expire(now time.Time) {
	maps.DeleteFunc(t.rows, func(_ Key, r *Row) bool { return r.hasExpired(now) })
}

// makeRoom drops the oldest rows of those who have the most rows.
//
// Each call of takeTurns shares the places equally among some groups, and a later call overrules
// an earlier one. So the calls go from what a client can invent freely, such as topic names and
// client ids, to what it cannot invent. A flood then displaces only the rows that differ from it in
// nothing but the invented names.
func (t *Table) makeRoom(now time.Time) {
	t.expire(now)
	rows := slices.SortedFunc(maps.Values(t.rows), func(a, b *Row) int { return b.Last.Compare(a.Last) })
	rows = takeTurns(rows, func(r *Row) Resource { return r.Resource })
	rows = takeTurns(rows, func(r *Row) string { return r.ClientID })
	rows = takeTurns(rows, func(r *Row) Reason { return r.Reason })
	rows = takeTurns(rows, (*Row).source)
	rows = takeTurns(rows, func(r *Row) bool { return r.Reason.NeedsNoLogin() })
	for _, r := range rows[min(len(rows), keptRows):] {
		delete(t.rows, r.Key)
	}
}

// source returns the row's user, or its address if no user has logged in.
func (r *Row) source() logging.Source {
	if r.Reason.NeedsNoLogin() {
		return logging.SourceOf("", r.Hosts[0])
	}
	return logging.SourceOf(r.User, r.Hosts[0])
}

// takeTurns returns the first row of each group, then the second row of each group, and so on.
func takeTurns[Group comparable](rows []*Row, groupOf func(*Row) Group) []*Row {
	turns := make([][]*Row, len(rows))
	taken := map[Group]int{}
	for _, r := range rows {
		group := groupOf(r)
		turn := taken[group]
		turns[turn] = append(turns[turn], r)
		taken[group]++
	}
	return slices.Concat(turns...)
}
