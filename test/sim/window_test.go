package sim

import (
	"os"
	"testing"
	"time"

	"gregor/test/kit"
)

// Followers are far from their leaders, and producers write often, so nearly every fault meets
// several responses on their way.
func TestFaultsInTheMiddleOfAWindow(t *testing.T) {
	var all Interruptions
	const withTruncations = 15 // Few seeds have any.
	for seed := range kit.Seeds(kit.Size(5, 60), withTruncations) {
		o := Options{
			Nodes: 3, Replicas: 3, MinISR: 2, Power: power(seed % 2),
			Distance: 100 * time.Millisecond, Pause: 60 * time.Millisecond,
			Loss: 0.002, Slow: 0.02, SlowBy: time.Second,
			Faults: 20 * time.Second, Every: 700 * time.Millisecond,
			Kinds: []fault{faultKill, faultFlap, faultOneWay, faultOvertake, faultOvertake, faultReassign, faultRetention},
		}
		if *trace {
			o.Trace = os.Stdout
		}
		r := run(t, seed, o)
		if r.Err != nil {
			t.Errorf("seed %d: %v\n\t%v", seed, r.Err, r)
		}
		all.LostConnections += r.Interruptions.LostConnections
		all.LeaderChanges += r.Interruptions.LeaderChanges
		all.Truncations += r.Interruptions.Truncations
	}
	if all.LostConnections == 0 || all.LeaderChanges == 0 || all.Truncations == 0 {
		t.Errorf("not every kind of fault has met a window: %+v", all)
	}
	t.Logf("%+v", all)
}
