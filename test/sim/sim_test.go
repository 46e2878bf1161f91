package sim

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"

	"gregor/test/kit"
)

var (
	seeds = flag.Int("sim.seeds", kit.Size(30, 400), "how many worlds to simulate")
	first = flag.Uint64("sim.seed", kit.Seed(), "the first one; with -sim.seeds=1 its trace is printed with -sim.trace")
	nodes = flag.Int("sim.nodes", 0, "how many nodes there are")
	kinds = flag.String("sim.faults", "", "only these kinds of faults, separated by commas")
	loses = flag.Int("sim.power", -1, "0: no machine loses power; 1: any does, with flushes; 2: one at a time, without")
	late  = flag.Float64("sim.late", -1, "the share of messages that come when nobody waits for them any more")
	stand = flag.Float64("sim.await", -1, "the share of produce requests that stand still before they wait for their commit")
	every = flag.Duration("sim.every", 0, "the average time between two faults")
	far   = flag.Duration("sim.distance", -1, "the least time of a message between a follower and its leader")
	meta  = flag.Bool("sim.metafuse", false, "a node that dies while writing does so in its metadata log")
	trace = flag.Bool("sim.trace", false, "print everything that happens")
)

func run(t *testing.T, seed uint64, o Options) Result {
	cryptotest.SetGlobalRandom(t, seed)
	return Run(seed, o)
}

// TestSeeds runs one simulation per seed, each with different faults. To replay a failing seed N,
// pass -sim.seed=N -sim.seeds=1.
func TestSeeds(t *testing.T) {
	n := *seeds
	if testing.Short() {
		n = min(n, 30)
	}
	for i := range n {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := focus(t, RandomOptions(seed))
			if *trace {
				o.Trace = os.Stdout
			}
			r := run(t, seed, o)
			if r.Err != nil {
				t.Errorf("seed %d: %v\n\t%v\n\tagain: go test ./test/sim -run TestSeeds -sim.seeds=1 -sim.seed=%d -sim.trace",
					seed, r.Err, r, seed)
			} else if testing.Verbose() {
				t.Log(r)
			}
		})
	}
}

// focus overrides the options of a simulation with those given as command-line flags.
func focus(t *testing.T, o Options) Options {
	if *nodes > 0 {
		o.Nodes = *nodes
		o.Replicas, o.MinISR = min(o.Replicas, *nodes), min(o.MinISR, *nodes)
	}
	if *loses >= 0 {
		o.Power = power(*loses)
	}
	if o.Power == powerLost {
		o.MinISR = min(2, o.Replicas)
	}
	if *stand >= 0 {
		o.SlowAwait = *stand
	}
	if *late >= 0 {
		o.Late = *late
	}
	if *every > 0 {
		o.Every = *every
	}
	if *far >= 0 {
		o.Distance = *far
	}
	o.MetadataFuse = *meta
	if *kinds == "" {
		return o
	}
	o.Kinds = nil
	for name := range strings.SplitSeq(*kinds, ",") {
		i := slices.Index(faultNames[:], name)
		if i < 0 {
			t.Fatalf("no such fault: %q; there are %q", name, faultNames)
		}
		o.Kinds = append(o.Kinds, fault(i))
	}
	return o
}

// Two simulations with the same seed must produce the same events.
func TestSameSeedSameTrace(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(3, 5)) {
		o := RandomOptions(seed)
		a, b := run(t, seed, o), run(t, seed, o)
		if a.Hash != b.Hash || a.Events != b.Events {
			t.Errorf("seed %d: first %v, then %v", seed, a, b)
		}
	}
}
