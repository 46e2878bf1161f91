package logging

import (
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// LimitInterval is how often a line may be repeated, and how often a [Limiter] reports what it has left out.
	LimitInterval = time.Minute

	// maxShares and maxLines bound a table to a few megabytes. The classes are fixed by the program, and one source has a few hundred
	// at most, so it cannot fill a table.
	maxShares = 10_000
	maxLines  = 50_000
	// minShare is how many lines each share keeps in a table that has maxLines.
	minShare = 3
)

// Limiter limits the lines that clients can cause. Each source has a share of its own for each class of lines, so a flood hides neither
// the lines of other sources nor other classes of the same source. Nothing is left out without being counted.
//
// Users and addresses have a table each, so clients without a login cannot take the room of users. The sources that find their table
// full use one share together.
type Limiter struct {
	size   int
	report func(LeftOut)
	seed   maphash.Seed
	excess atomic.Int64

	mu               sync.Mutex
	users, addresses table
	sweeper          *time.Timer // nil while the tables are empty
	closed           bool

	reporting sync.Mutex // held from a sweep to the end of its reports, so that Close waits for them; taken before mu
}

// LeftOut counts the lines of one share that were not written, and that no later line has counted.
type LeftOut struct {
	Source  Source
	Class   string
	Repeats int // repetitions of lines that were written
	Excess  int // other lines
}

type table struct {
	shares map[shareKey]*share
	lines  int
}

type shareKey struct {
	source Source
	class  string
}

type share struct {
	lines  map[uint64]line // by a hash of the text, whose length a client chooses
	spent  int             // by Spend, since the last sweep
	excess int
}

type line struct {
	written time.Time
	repeats int // since then
}

// NewLimiter returns a Limiter whose shares have room for size lines a minute. report must not call it. The caller must call Close.
func NewLimiter(size int, report func(LeftOut)) *Limiter {
	return &Limiter{size: size, report: report, seed: maphash.MakeSeed()}
}

// NewLogLimiter returns a Limiter for the lines of a log, which says in that log what it has left out.
func NewLogLimiter(log *slog.Logger) *Limiter {
	const linesPerShare = 50
	return NewLimiter(linesPerShare, func(left LeftOut) {
		log.Info("lines were left out of the log", "source", left.Source.String(), "kind", left.Class, "repeated", left.Repeats, "others", left.Excess)
	})
}

// Allow reports whether a line may be written now: once a minute, if its share has room. times is the number of occurrences since it
// was last written. class must be one of a fixed set of texts; text tells the lines of a class apart.
func (l *Limiter) Allow(source Source, class, text string) (times int, ok bool) {
	hash, now := maphash.String(l.seed, text), time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	t, s := l.shareOf(source, class)
	known, found := s.lines[hash]
	switch {
	case found && now.Sub(known.written) < LimitInterval:
		known.repeats++
		s.lines[hash] = known
		return 0, false
	case found:
	case len(s.lines) >= l.size, len(s.lines) >= minShare && t.lines >= maxLines:
		s.excess++
		l.excess.Add(1)
		return 0, false
	default:
		t.lines++
	}
	if s.lines == nil {
		s.lines = map[uint64]line{}
	}
	s.lines[hash] = line{written: now}
	return known.repeats + 1, true
}

// Spend is Allow for lines that are written each time they occur. This one counts as cost lines of its share.
func (l *Limiter) Spend(source Source, class string, cost int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, s := l.shareOf(source, class)
	if s.spent >= l.size {
		s.excess++
		l.excess.Add(1)
		return false
	}
	s.spent += cost
	return true
}

// Excess returns how many lines have found no room in their share so far.
func (l *Limiter) Excess() int64 { return l.excess.Load() }

// shareOf finds or adds a share. The caller holds l.mu.
func (l *Limiter) shareOf(source Source, class string) (*table, *share) {
	t := &l.users
	if source.Principal == "" && source.Address != "" {
		t = &l.addresses
	}
	key := shareKey{source, class}
	if t.shares[key] == nil && len(t.shares) >= maxShares {
		key.source = Source{}
	}
	s := t.shares[key]
	if s != nil {
		return t, s
	}
	if t.shares == nil {
		t.shares = map[shareKey]*share{}
	}
	s = new(share)
	t.shares[key] = s
	if l.sweeper == nil && !l.closed {
		l.sweeper = time.AfterFunc(LimitInterval, func() { l.sweep(false) })
	}
	return t, s
}

// Reset reports all that was left out so far, and forgets all lines.
func (l *Limiter) Reset() { l.sweep(true) }

// Close is the last Reset. Later lines are still limited, but nothing is reported by itself.
func (l *Limiter) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.Reset()
}

// sweep forgets old lines, or all lines, and reports what was left out.
func (l *Limiter) sweep(all bool) {
	l.reporting.Lock()
	defer l.reporting.Unlock()
	l.mu.Lock()
	now := time.Now()
	reports := append(l.users.sweep(now, all), l.addresses.sweep(now, all)...)
	switch {
	case l.sweeper == nil:
	case l.users.shares == nil && l.addresses.shares == nil:
		l.sweeper.Stop()
		l.sweeper = nil
	default:
		l.sweeper.Reset(LimitInterval)
	}
	l.mu.Unlock()
	for _, r := range reports {
		l.report(r)
	}
}

func (t *table) sweep(now time.Time, all bool) (reports []LeftOut) {
	for key, s := range t.shares {
		left := LeftOut{Source: key.source, Class: key.class, Excess: s.excess}
		s.spent, s.excess = 0, 0
		for hash, known := range s.lines {
			keep := LimitInterval
			if known.repeats > 0 { // if the line goes on occurring, it is written again and counts its repetitions itself
				keep *= 2
			}
			if all || now.Sub(known.written) >= keep {
				left.Repeats += known.repeats
				delete(s.lines, hash)
				t.lines--
			}
		}
		if left.Repeats+left.Excess > 0 {
			reports = append(reports, left)
		}
		if len(s.lines) == 0 {
			delete(t.shares, key)
		}
	}
	if len(t.shares) == 0 {
		t.shares = nil // a map does not shrink
	}
	return reports
}
