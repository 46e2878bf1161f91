package logging

import (
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// LimitInterval is the minimum time between two identical log lines. It is also the interval at
	// which a [Limiter] reports how many lines it has suppressed.
	LimitInterval = time.Minute

	// These limits keep each table of a Limiter at a few megabytes. maxShares limits the number of
	// budgets, and maxLines the number of lines remembered to detect repetitions. There is one
	// budget per client and message class. A single client cannot fill a table, because there are
	// at most a few hundred classes.
	maxShares = 10_000
	maxLines  = 50_000
	// minShare is the number of distinct lines per client and message class that are logged even
	// after maxLines has been reached.
	minShare = 3
)

// Limiter limits the rate of log lines that clients can trigger. Each client (the source) has a
// separate budget for each kind of line (the class). So a flood of one kind from one client
// suppresses nothing else. Every suppressed line is counted and reported.
//
// The budgets of logged-in users and of anonymous addresses are in separate tables, so anonymous
// clients cannot crowd out users. When a table is full, all further clients share one budget for
// each class.
type Limiter struct {
	size   int
	report func(LeftOut)
	seed   maphash.Seed
	excess atomic.Int64

	mu               sync.Mutex
	users, addresses table
	sweeper          *time.Timer // nil while the tables are empty
	closed           bool

	// This mutex is held while [Limiter.sweep] runs and calls l.report, so that Close waits for
	// these calls. Lock it before mu.
	reporting sync.Mutex
}

// LeftOut counts the suppressed log lines of one kind from one client. It does not include
// repetitions that a later line with the same text has already reported.
type LeftOut struct {
	Source  Source
	Class   string
	Repeats int // Repeats counts suppressed repetitions of lines that were written.
	Excess  int // Excess counts lines that were suppressed because the budget was used up.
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
	// lines contains the recently written lines. The key is a hash of the text, because a client
	// can make the text very long.
	lines map[uint64]line
	// spent is how many lines Spend has counted against this budget in the current minute.
	spent  int
	excess int
}

type line struct {
	written time.Time
	repeats int // repeats counts the occurrences since the line was last written.
}

// NewLimiter returns a Limiter that allows the given number of lines a minute for each client and
// kind of line. The report function receives the counts of suppressed lines, and must not call the
// Limiter. The caller must call Close.
func NewLimiter(size int, report func(LeftOut)) *Limiter {
	return &Limiter{size: size, report: report, seed: maphash.MakeSeed()}
}

// NewLogLimiter returns a Limiter that writes the counts of suppressed lines to log.
func NewLogLimiter(log *slog.Logger) *Limiter {
	const linesPerShare = 50
	return NewLimiter(linesPerShare, func(left LeftOut) {
		log.Info("lines were left out of the log",
			"source", left.Source.String(), "kind", left.Class, "repeated", left.Repeats, "others", left.Excess)
	})
}

// Allow reports whether a line may be logged now. It also returns how often the line has occurred
// since it was last logged.
//
// The same text is allowed once a minute. The number of different texts is limited too, for each
// source and message class. The class must come from a fixed set of strings.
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

// Spend reports whether an event may be logged. If so, it charges the given cost, in lines, to the
// budget of the source and class. Unlike [Limiter.Allow], it does not suppress repetitions.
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

// Excess returns the total number of lines that were suppressed because their budget was used up.
func (l *Limiter) Excess() int64 { return l.excess.Load() }

// shareOf returns the budget of a source and class, and creates it if necessary. The caller holds
// l.mu.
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

// Reset reports the counts of suppressed lines now, and forgets which lines were written.
func (l *Limiter) Reset() { l.sweep(true) }

// Close calls Reset and stops the periodic reports. The Limiter still limits lines afterwards.
func (l *Limiter) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.Reset()
}

// sweep forgets the lines that were logged long enough ago, and reports how many lines were
// suppressed. If the argument is true, it forgets every line.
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
			// If repetitions of a line were suppressed, remember the line twice as long. Its next
			// occurrence can then report their number, so no separate summary is needed.
			if known.repeats > 0 {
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
		t.shares = nil // Release the memory, which an emptied map would keep.
	}
	return reports
}
