package logging

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var ann, bob = Source{Principal: "User:ann"}, Source{Principal: "User:bob"}

// pass advances the synctest clock by d, and waits until all other goroutines are blocked.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// limiterOf returns a Limiter, and a function that returns its reports since the last call.
func limiterOf(t *testing.T, size int) (*Limiter, func() []LeftOut) {
	var mu sync.Mutex
	var reports []LeftOut
	l := NewLimiter(size, func(r LeftOut) {
		mu.Lock()
		defer mu.Unlock()
		reports = append(reports, r)
	})
	t.Cleanup(l.Close)
	return l, func() []LeftOut {
		mu.Lock()
		defer mu.Unlock()
		taken := reports
		reports = nil
		return taken
	}
}

// Every suppressed repetition of a log line is counted exactly once. The count is attached to the
// next occurrence that is logged. If the line does not occur again, the count is reported
// separately.
func TestRepeatsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, reported := limiterOf(t, 5)
		for i := range 20 {
			if _, ok := l.Allow(ann, "read", "orders"); ok != (i == 0) {
				t.Fatalf("occurrence %d is written: %v", i, ok)
			}
		}
		pass(LimitInterval)
		if times, ok := l.Allow(ann, "read", "orders"); !ok || times != 20 {
			t.Errorf("a minute later: %d times, %v; want 20 times", times, ok)
		}
		l.Allow(ann, "read", "orders")
		pass(3 * LimitInterval)
		if got, want := reported(), []LeftOut{{Source: ann, Class: "read", Repeats: 1}}; !slices.Equal(got, want) {
			t.Errorf("reports %v, want %v", got, want)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.sweeper != nil || l.users.lines != 0 {
			t.Errorf("an idle limiter has a timer, or %d lines", l.users.lines)
		}
	})
}

func TestFloodHidesOnlyItsOwnClass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, reported := limiterOf(t, 5)
		for i := range 2 * maxLines {
			l.Allow(ann, "describe", strconv.Itoa(i))
		}
		if _, ok := l.Allow(bob, "describe", "payments"); !ok {
			t.Error("the line of another user is left out")
		}
		if _, ok := l.Allow(ann, "delete", "payments"); !ok {
			t.Error("the line of another class is left out")
		}
		pass(LimitInterval)
		if got, want := reported(), []LeftOut{{Source: ann, Class: "describe", Excess: 2*maxLines - 5}}; !slices.Equal(got, want) {
			t.Errorf("reports %v, want %v", got, want)
		}
		if _, ok := l.Allow(ann, "describe", "payments"); !ok {
			t.Error("the share is still full a minute later")
		}
	})
}

func TestManyAddressesTakeBoundedMemoryAndHideNoUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, reported := limiterOf(t, 10)
		const addresses, each = maxShares + 500, 8
		counted := 0
		for i := range addresses * each {
			times, _ := l.Allow(SourceOf("", fmt.Sprintf("/10.0.%d.%d", i/each/256, i/each%256)), "login", strconv.Itoa(i))
			counted += times
		}
		if shares, lines := len(l.addresses.shares), l.addresses.lines; shares > maxShares+1 || lines > maxLines+minShare*shares {
			t.Errorf("the table has %d shares and %d lines", shares, lines)
		}
		for i := range 10 {
			if _, ok := l.Allow(ann, "login", strconv.Itoa(i)); !ok {
				t.Errorf("line %d of a user is left out", i)
			}
		}
		l.Close()
		for _, r := range reported() {
			counted += r.Excess
		}
		if counted != addresses*each {
			t.Errorf("%d of %d lines were written or counted", counted, addresses*each)
		}
	})
}

func TestSpendRenewsEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := limiterOf(t, 4)
		got := []bool{l.Spend(ann, "login", 3), l.Spend(ann, "login", 3), l.Spend(ann, "login", 1), l.Spend(bob, "login", 1)}
		pass(LimitInterval)
		got = append(got, l.Spend(ann, "login", 1))
		if want := []bool{true, true, false, true, true}; !slices.Equal(got, want) || l.Excess() != 1 {
			t.Errorf("allowed %v with an excess of %d, want %v and 1", got, l.Excess(), want)
		}
	})
}

func TestClientsAreIdentifiedByUserOrAddress(t *testing.T) {
	for _, c := range [][3]string{
		{"User:ann", "/10.0.0.7", "User:ann"},
		{"User:ANONYMOUS", "/10.0.0.7", "10.0.0.7"},
		{"", "/2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64"},
		{"", "::1", "::1"},
		{"", "", "others"},
	} {
		if got := SourceOf(c[0], c[1]).String(); got != c[2] {
			t.Errorf("%q at %q is %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
