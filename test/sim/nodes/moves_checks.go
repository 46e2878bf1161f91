package nodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
)

// watchInterval is the time between two checks of the metadata. It is shorter than a replica needs
// to rejoin the ISR.
const watchInterval = 20 * time.Millisecond

// moveWatch checks the metadata while replicas move.
type moveWatch struct {
	world *world
	stop  context.CancelFunc

	mu         sync.Mutex
	last       *metadata.Image
	factors    map[metadata.UUID]int // the replication factor of each topic
	newFactors map[string]int        // the replication factor that a command is setting, by topic
	excused    map[int32]bool        // brokers that may be out of sync
	allExcused bool
	count      int    // the number of reassignments that have begun
	forbidden  string // why no reassignment may begin; "" if they are allowed
}

func (w *world) watchMoves() *moveWatch {
	ctx, stop := context.WithCancel(w.failed)
	watch := &moveWatch{world: w, stop: stop, factors: map[metadata.UUID]int{}, newFactors: map[string]int{}, excused: map[int32]bool{}}
	watch.look()
	w.goroutines.Go(func() {
		for clock.Sleep(ctx, watchInterval) {
			watch.look()
		}
	})
	return watch
}

func (v *moveWatch) look() {
	image := v.world.bootstrap.newestImage()
	v.mu.Lock()
	defer v.mu.Unlock()
	if image == nil || v.last != nil && image.Offset() <= v.last.Offset() {
		return
	}
	for t := range image.Topics() {
		for i, p := range t.Partitions {
			name := partitionName{t.Name, int32(i)}
			v.checkInSync(t.ID, name, p)
			if v.last != nil && v.last.TopicByID(t.ID) != nil {
				v.checkBeginning(name, v.last.Partition(t.Name, name.index), p)
			}
		}
	}
	v.last = image
}

// wanted returns the replicas that a partition has when its reassignment is complete.
func wanted(p *metadata.Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(p.Removing, id) })
}

// checkInSync checks that reassignments have neither changed a partition's replication factor
// unintentionally nor shrunk its ISR.
func (v *moveWatch) checkInSync(topic metadata.UUID, name partitionName, p *metadata.Partition) {
	if v.factors[topic] == 0 {
		v.factors[topic] = len(wanted(p))
	}
	factor := v.factors[topic]
	if len(wanted(p)) == v.newFactors[name.topic] {
		factor = min(len(wanted(p)), len(p.Replicas)-len(p.Adding))
	} else if len(wanted(p)) != factor {
		v.world.violate("a replication factor has changed: %v has the replicas %v, want %d", name, wanted(p), factor)
	}
	needed := factor
	for _, id := range p.Replicas {
		if v.excused[id] && !slices.Contains(p.Adding, id) {
			needed--
		}
	}
	if len(p.ISR) < needed && !v.allExcused {
		v.world.violate("a move has cost an in-sync replica: %v has the replicas %v and the ISR %v, want %d in sync",
			name, p.Replicas, p.ISR, needed)
	}
}

// checkBeginning counts a reassignment that has begun since the previous check. Reverting a
// reassignment does not count.
func (v *moveWatch) checkBeginning(name partitionName, old, now *metadata.Partition) {
	isNew := func(id int32) bool { return !old.IsReplica(id) }
	reordered := !old.IsReassigning() && !slices.Equal(old.Replicas, now.Replicas)
	if !reordered && !slices.ContainsFunc(now.Replicas, isNew) {
		return
	}
	v.count++
	v.world.logf("%v moves from %v to %v", name, wanted(old), wanted(now))
	if v.forbidden != "" {
		v.world.violate("a replica moves %s: %v goes from %v to %v", v.forbidden, name, wanted(old), wanted(now))
	}
}

func (v *moveWatch) begun() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.count
}

func (v *moveWatch) allowFactor(topic string, factor int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.newFactors[topic] = factor
}

// excuse allows the replicas on m to be out of sync, or all replicas if all is set.
func (v *moveWatch) excuse(m *machine, all bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.excused[m.id] = true
	v.allExcused = v.allExcused || all
}

// endExcuses requires all replicas to stay in sync again. Call it once the cluster has recovered
// from a fault.
func (v *moveWatch) endExcuses() {
	v.look()
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.excused)
	v.allExcused = false
}

// withoutMoves calls steps, and fails if a reassignment begins during the call. The when argument
// describes the situation for the failure message, such as "in a settled cluster".
func (w *moveWorld) withoutMoves(when string, steps func()) {
	forbid := func(when string) {
		w.watch.look()
		w.watch.mu.Lock()
		defer w.watch.mu.Unlock()
		w.watch.forbidden = when
	}
	forbid(when)
	steps()
	forbid("")
}

// awaitRest waits until the cluster serves, no reassignment is in progress, and all temporary
// settings of the balancing commands are removed.
func (w *moveWorld) awaitRest() {
	w.awaitService()
	w.await("a run has left something behind", w.nothingIsLeft)
	w.watch.endExcuses()
}

func (w *moveWorld) nothingIsLeft() error {
	image := w.image()
	for t := range image.Topics() {
		if i := slices.IndexFunc(t.Partitions, (*metadata.Partition).IsReassigning); i >= 0 {
			return fmt.Errorf("partition %s-%d is being reassigned", t.Name, i)
		}
	}
	now := maps.Collect(image.Configs())
	for _, resource := range slices.Concat(slices.Collect(maps.Keys(now)), slices.Collect(maps.Keys(w.settings))) {
		got := maps.Clone(now[resource])
		maps.DeleteFunc(got, isAutomaticSetting)
		want := w.wantedSettings(resource)
		if !maps.Equal(got, want) {
			return fmt.Errorf("the %v %q has the settings %v, want %v", resource.Kind, resource.Name, got, want)
		}
	}
	return nil
}

// wantedSettings returns the settings that the operator has given to a broker, or to a topic that
// is still there.
func (w *moveWorld) wantedSettings(resource metadata.ConfigResource) map[string]string {
	if resource.Kind == metadata.TopicConfig && w.image().Topic(resource.Name) == nil {
		return nil
	}
	return w.settings[resource]
}

// endMoves waits until the cluster has settled after the reassignments, and stops monitoring them.
// It then checks that they lost no synced record.
func (w *moveWorld) endMoves() {
	w.awaitRest()
	w.watch.stop()
	// The general check for lost records tolerates losses from a power failure. But a record that
	// was synced before a reassignment must survive one, so the new replica must be synced before
	// the old one is deleted.
	for _, r := range w.synced {
		if r.destroyed {
			w.fail("a move has cost a record that was on a disk: %s", r.value)
		}
	}
	w.syncDisks()
}
