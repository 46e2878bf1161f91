package nodes

import (
	"fmt"
	"testing"

	"gregor/test/kit"
)

// TestMirrors simulates two clusters that mirror each other in turn, while servers and the link
// fail and commands are interrupted.
func TestMirrors(t *testing.T) {
	o := optionsFromFlags(t)
	o.Mirror = true
	checkSeeds(t, kit.Size(5, 50), o)
}

// TestInterruptedMirrorCommands interrupts every command of gregor mirror at each of its steps, in
// each way, and repeats it.
func TestInterruptedMirrorCommands(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	o := optionsFromFlags(t)
	o.Mirror = true
	if len(o.Layouts) == 0 {
		o.Layouts = []string{"single", "zookeeper-and-broker"}
	}
	seed := *firstSeed
	for _, kind := range []InterruptionKind{DiesBefore, DiesAfter, LosesAnswer} {
		for step, hasMore := 1, true; hasMore; step++ {
			o.Interruption = &Interruption{step, kind}
			seed++
			hasMore = false
			t.Run(fmt.Sprint(kind, "-", step), func(t *testing.T) {
				r := checkSeed(t, seed, o)
				hasMore = r.Err == nil && !r.IsUninterrupted
				if step == 1 && r.IsUninterrupted {
					t.Error("no command has a step, so nothing was interrupted")
				}
			})
		}
	}
}
