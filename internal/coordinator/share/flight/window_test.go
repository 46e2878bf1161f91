package flight

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"gregor/internal/coordinator/sharestate"
)

const logSize, batchSize = 40, 4

// model is a naive reference for Window. It tracks the state of each record separately, and the
// state batches that the share coordinator would have stored.
type model struct {
	w       *Window
	now     int64
	records [logSize]entry
	stored  []sharestate.Batch
}

type entry struct {
	owner      string
	untilMs    int64
	deliveries int16
	accepted   bool
	dead       bool
	letters    int
}

func (m *model) release(e *entry) { e.owner, e.dead = "", e.deliveries >= m.w.MaxDeliveries }

func (m *model) fetch(t *rapid.T, g Grant) []Range {
	wanted := g.Wanted
	next, more := m.w.Next()
	for first := next / batchSize * batchSize; more && first < logSize; first += batchSize {
		_, more = m.w.Acquire(&g, first, first+batchSize-1)
	}
	for _, r := range g.Ranges {
		for o := r.First; o <= r.Last; o++ {
			e := &m.records[o]
			wanted--
			if e.owner != "" || e.accepted || e.dead || r.Deliveries != e.deliveries+1 ||
				g.Exact && wanted < 0 || o >= m.w.start+m.w.MaxLocks+batchSize {
				t.Fatalf("%+v delivers offset %d, which is %+v", g, o, *e)
			}
			*e = entry{owner: g.Owner, untilMs: m.now + m.w.LockMs, deliveries: r.Deliveries}
		}
	}
	return g.Ranges
}

func (m *model) acknowledge(t *rapid.T, owner string, a Ack) {
	records := m.records[a.First : a.Last+1]
	holdsAny := slices.ContainsFunc(records, func(e entry) bool { return e.owner == owner })
	lacksAny := slices.ContainsFunc(records, func(e entry) bool { return e.owner != owner && !e.accepted && !e.dead })
	err := m.w.Acknowledge(owner, []Ack{a}, m.now)
	applied := err == nil
	if applied != (holdsAny && !lacksAny) {
		t.Fatalf("%s acknowledges %+v with %v: %v", owner, records, a.Types, err)
	}
	for i := 0; applied && i < len(records); i++ {
		if records[i].owner != owner {
			continue
		}
		switch e, kind := &records[i], a.Types[i%len(a.Types)]; kind {
		case Release:
			m.release(e)
		case Renew:
			e.untilMs = m.now + m.w.LockMs
		default:
			e.owner, e.accepted, e.dead = "", kind == Accept, kind == Reject
		}
	}
}

func (m *model) each(f func(*entry)) {
	for i := range m.records {
		if m.records[i].owner != "" {
			f(&m.records[i])
		}
	}
}

func (m *model) store() int64 {
	for _, d := range m.w.Dead() {
		m.w.Archive([]Range{d.Range})
		for o := d.First; o <= d.Last; o++ {
			m.records[o].letters++
		}
	}
	s := m.w.Changes()
	m.stored = append(m.stored, s.Batches...)
	return s.StartOffset
}

func (m *model) failover(*rapid.T) {
	rules, start := m.w.Rules, m.store()
	m.w = New(start, m.stored)
	m.w.Rules = rules
	m.each(func(e *entry) { e.owner, e.deliveries = "", e.deliveries-1 })
}

// The test runs random operations on a share partition. A record must never be delivered while it
// is acquired or after it is finished. In the end, each record must be either accepted or sent to
// the dead-letter topic exactly once.
func TestEachRecordIsAcceptedOrBecomesOneDeadLetter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{w: New(0, nil)}
		m.w.Rules = Rules{LockMs: 2, MaxLocks: 10, MaxDeliveries: rapid.Int16Range(2, 5).Draw(t, "limit"), Renew: true, DeadLetters: true}
		owner := rapid.SampledFrom([]string{"a", "b"})
		t.Repeat(map[string]func(*rapid.T){
			"fetch": func(t *rapid.T) {
				m.fetch(t, Grant{
					Owner: owner.Draw(t, "owner"), NowMs: m.now,
					Wanted: rapid.Int64Range(1, 9).Draw(t, "wanted"), Exact: rapid.Bool().Draw(t, "exact"),
				})
			},
			"acknowledge": func(t *rapid.T) {
				types := rapid.SliceOfN(rapid.Int8Range(Accept, Renew), 1, 3).Draw(t, "types")
				first := min(max(0, m.w.start+rapid.Int64Range(-2, 8).Draw(t, "first")), logSize-3)
				m.acknowledge(t, owner.Draw(t, "owner"), Ack{first, first + int64(len(types)) - 1, types})
			},
			"pass": func(*rapid.T) {
				m.now++
				m.w.Expire(m.now)
				m.each(func(e *entry) {
					if e.untilMs <= m.now {
						m.release(e)
					}
				})
			},
			"store":    func(*rapid.T) { m.store() },
			"failover": m.failover,
		})
		m.w.ReleaseAll("a")
		m.w.ReleaseAll("b")
		m.each(m.release)
		for range logSize {
			for _, r := range m.fetch(t, Grant{Owner: "a", NowMs: m.now, Wanted: 9}) {
				m.acknowledge(t, "a", Ack{r.First, r.Last, []int8{Accept}})
			}
			m.store()
		}
		if m.store() != logSize ||
			slices.ContainsFunc(m.records[:], func(e entry) bool { return e.letters > 1 || e.accepted == (e.letters == 1) }) {
			t.Fatalf("at the end: start %d, %+v", m.w.start, m.records)
		}
	})
}

func TestDeletedRecordsAreSkippedUnlessHeld(t *testing.T) {
	w := New(0, nil)
	w.Rules = Rules{LockMs: 1, MaxLocks: 10, MaxDeliveries: 5}
	w.Acquire(&Grant{Owner: "a", Wanted: 1}, 0, 0)
	w.Skip(0, 1<<40)
	if err := w.Acknowledge("a", []Ack{{0, 0, []int8{Accept}}}, 0); err != nil {
		t.Fatal(err)
	}
	if next, ok := w.Next(); next != 1<<40+1 || !ok {
		t.Errorf("next is %d, %t", next, ok)
	}
}
