package access

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestCachedLoginExpiresAndNeedsTheSameCredentialsAddressAndConditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newProofs()
		expect := func(what string, key proofKey, under conditions, wantCheck bool) {
			checked := false
			_, _ = all.findOrMake(key, under, func() (proof, error) {
				checked = true
				return proof{until: time.Now().Add(time.Minute)}, nil
			})
			if checked != wantCheck {
				t.Errorf("%s: checked is %v, want %v", what, checked, wantCheck)
			}
		}
		here := netip.MustParseAddr("192.0.2.1")
		key := all.key(here, basic, "ann", "secret")
		expect("the first login", key, conditions{}, true)
		expect("the second login", key, conditions{}, false)
		expect("the same letters", all.key(here, basic, "anns", "ecret"), conditions{}, true)
		expect("another address", all.key(here.Next(), basic, "ann", "secret"), conditions{}, true)
		<-time.After(time.Minute)
		expect("at its end", key, conditions{}, true)
		expect("other settings", key, conditions{policy: &policy{}}, true)
	})
}
