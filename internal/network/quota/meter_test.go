package quota

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"gregor/test/kit"
)

func ofAll(limit float64) Limits { return Limits{{User: Part{Default: true}}: limit} }

func TestMeterThrottlesAboveTheQuota(t *testing.T) {
	m, ann, bob := NewMeter(kafkas, 0), Client{"ann", "a"}, Client{"bob", "a"}
	if m.IsOn() || m.Count(new(Account), ann, 1e12, begin) != 0 {
		t.Error("there is a limit without a quota")
	}
	m.setLimits(ofAll(100))
	if wait := m.Count(new(Account), ann, 1500, begin); !m.IsOn() || wait != 5*time.Second {
		t.Errorf("ann waits %v", wait)
	}
	if wait := m.Count(new(Account), Client{"ann", "b"}, 100, begin); wait != 6*time.Second {
		t.Errorf("another client of ann waits %v", wait)
	}
	if wait := m.Count(new(Account), bob, 1000, begin); wait != 0 {
		t.Errorf("bob waits %v", wait)
	}
	m.setLimits(ofAll(160)) // applies immediately, and earlier usage still counts
	if wait := m.Count(new(Account), ann, 0, begin); wait != 0 {
		t.Errorf("with a higher quota ann waits %v", wait)
	}
	m.setLimits(nil)
	if m.IsOn() || m.Count(new(Account), ann, 1e12, begin) != 0 {
		t.Error("there is a limit after the quota was removed")
	}
}

// Ask must refuse an amount that would exceed the client's quota. A refused amount must not count
// as usage.
func TestRefusedAskIsNotCharged(t *testing.T) {
	m, ann := NewMeter(kafkas, 0), Client{User: "ann"}
	m.setLimits(ofAll(100))
	if most, ok := m.Most(new(Account), ann, begin); most != 1000 || !ok {
		t.Errorf("at most %v at once, %v", most, ok)
	}
	for _, step := range []struct {
		value float64
		wait  time.Duration
		ok    bool
	}{
		{900, 0, true},
		{200, time.Second, false},
		{200, time.Second, false},
		{100, 0, true},
		// This amount exceeds the quota of a whole window. It is granted, and the client is
		// throttled afterwards.
		{3000, 30 * time.Second, true},
		{3000, 60 * time.Second, false},
		{1, 30*time.Second + 10*time.Millisecond, false},
	} {
		if wait, ok := m.Ask(new(Account), ann, step.value, begin); wait != step.wait || ok != step.ok {
			t.Errorf("asked for %v: %v, %v, want %v, %v", step.value, wait, ok, step.wait, step.ok)
		}
	}
}

func TestThrottleTimeIsCapped(t *testing.T) {
	m := NewMeter(kafkas, time.Second)
	m.setLimits(ofAll(1))
	if wait := m.Count(new(Account), Client{User: "ann"}, 1e6, begin); wait != time.Second {
		t.Errorf("it waits %v", wait)
	}
}

// The meter frees the memory of clients that have become idle.
func TestMeterForgetsIdleClients(t *testing.T) {
	m := NewMeter(kafkas, 0)
	m.setLimits(ofAll(1))
	for i := range kit.Size(10_000, 100_000) {
		// This simulates 1000 different users per quota window of 11 seconds.
		m.Count(new(Account), Client{User: strconv.Itoa(i)}, 1, begin.Add(time.Duration(i)*11*time.Millisecond))
	}
	if n := len(m.rates); n > 3000 {
		t.Errorf("%d rates", n)
	}
	var b Buckets
	for i := range kit.Size(10_000, 100_000) {
		b.Take(ofAll(1), kafkas, Client{User: strconv.Itoa(i)}, 1, true, begin.Add(time.Duration(i)*11*time.Millisecond))
	}
	if n := len(b.byClient); n > 3000 {
		t.Errorf("%d buckets", n)
	}
}

// An Account caches a client's quota, and must not affect the throttle time. The test compares that
// time with an uncached calculation while the quota changes, the user changes, and idle rates
// expire.
func TestAccountChangesNoWait(t *testing.T) {
	t.Logf("seed %d", kit.Seed())
	window, random, now := Window{Samples: 3, Width: time.Second}, rand.New(rand.NewPCG(kit.Seed(), 2)), time.Unix(1e9, 0)
	m, rates := NewMeter(window, 0), map[string]*Rate{"a": NewRate(window), "b": NewRate(window)}
	var accounts [2]Account
	limit, user := 100.0, "a"
	m.setLimits(ofAll(limit))
	for i := range 5000 {
		now = now.Add(time.Duration(random.IntN(500)) * time.Millisecond)
		switch random.IntN(40) {
		case 0:
			limit = float64(50 + random.IntN(100))
			m.setLimits(ofAll(limit))
		case 1:
			user = map[string]string{"a": "b", "b": "a"}[user]
		case 2:
			now, m.prune = now.Add(time.Minute), 0
			m.removeExpired(now)
		}
		value := float64(random.IntN(50))
		rates[user].Add(value, now)
		got, _ := m.CountWithRoom(&accounts[random.IntN(2)], Client{User: user}, value, now)
		if want := rates[user].Wait(limit, now); got != want {
			t.Fatalf("request %d waits %v, want %v", i, got, want)
		}
	}
}

// With its account, a request takes no lock that clients with other quotas need.
func TestAccountNeedsNoLockOfTheMeter(t *testing.T) {
	m, ann := NewMeter(kafkas, 0), Client{User: "ann"}
	m.setLimits(ofAll(100))
	var account Account
	m.Count(&account, ann, 500, begin)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limitsMu.Lock()
	defer m.limitsMu.Unlock()
	waits := make(chan time.Duration)
	go func() {
		most, _ := m.Most(&account, ann, begin)
		wait, _ := m.Ask(&account, ann, most, begin)
		waits <- wait
	}()
	if wait := kit.Receive(t, "the throttle time", waits); wait != 5*time.Second {
		t.Errorf("ann waits %v, want 5s", wait)
	}
}

func BenchmarkCount(b *testing.B) {
	for name, limits := range map[string]Limits{"off": nil, "on": ofAll(1e12)} {
		b.Run(name, func(b *testing.B) {
			m, c, now := NewMeter(kafkas, 0), Client{"ann", "app"}, begin
			m.setLimits(limits)
			var account Account
			b.ReportAllocs()
			for b.Loop() {
				now = now.Add(time.Microsecond)
				m.Count(&account, c, 100, now)
			}
		})
	}
}
