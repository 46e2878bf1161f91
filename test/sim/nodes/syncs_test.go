package nodes

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	onlyClusters = flag.String("nodes.clusters", "", "only these clusters of TestSerialSyncs, separated by commas")
	fewest       = flag.Int("nodes.partitions", kit.Size(12, 40), "the smaller number of partitions of TestSerialSyncs")
)

// sideBySide is how many partitions of one disk a broker must be able to sync at the same time.
const sideBySide = 64

// limit is the number of serial syncs that is allowed with a number of partitions.
type limit struct {
	fixed int
	// each is the number of syncs that every partition needs for itself. These syncs must run side
	// by side, so they count once for each started group of partitions.
	each  int
	group int // the size of such a group; 0 means sideBySide
}

func (l limit) with(partitions int) int {
	group := cmp.Or(l.group, sideBySide)
	return l.fixed + l.each*((partitions+group-1)/group)
}

// operation is something that a cluster does to all partitions of a topic. A limit that is not set
// allows no sync.
type operation struct {
	name    string
	prepare func(*syncWorld) // is not measured; may be nil
	run     func(*syncWorld) // returns when its client has the result

	wait      limit // until run returns
	after     limit // from then on, until the disks are quiet
	bystander limit // the longest wait of a producer and a consumer of another topic
	why       string
}

// syncCluster is a list of operations that run in order on one cluster.
type syncCluster struct {
	name       string
	operations []operation
	settings   []string // of all nodes, in the form key=value
}

// TestSerialSyncs runs each operation with N and with 10 N partitions, on disks whose syncs take a
// fixed time while nothing else takes any. It counts the syncs that run one after the other.
func TestSerialSyncs(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var all []string
	for _, c := range syncClusters() {
		all = append(all, c.name)
	}
	chosen := names(t, *onlyClusters, all)
	apis := map[kmsg.Key]bool{}
	for _, c := range syncClusters() {
		if len(chosen) > 0 && !slices.Contains(chosen, c.name) {
			continue
		}
		for _, partitions := range []int{*fewest, 10 * *fewest} {
			t.Run(fmt.Sprint(c.name, "/", partitions), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { c.measure(t, partitions, apis) })
			})
		}
	}
	if len(chosen) == 0 && !t.Failed() {
		checkAllAPIsAreCounted(t, apis)
	}
}

// checkAllAPIsAreCounted gets all APIs that the nodes serve, and whether an operation has sent
// each.
func checkAllAPIsAreCounted(t *testing.T, apis map[kmsg.Key]bool) {
	reasons := map[kmsg.Key]string{}
	for reason, keys := range withoutOperation {
		for _, key := range keys {
			reasons[key] = reason
		}
	}
	for key, sent := range apis {
		if sent == (reasons[key] != "") {
			t.Errorf("API %d (%s) needs either an operation or an entry in withoutOperation: sent %v, reason %q",
				key, key.Name(), sent, reasons[key])
		}
	}
}

func (c syncCluster) measure(t *testing.T, partitions int, apis map[kmsg.Key]bool) {
	w := newSyncWorld(partitions, optionsFromFlags(t))
	defer w.close()
	defer func() {
		if err := context.Cause(w.failed); err != nil {
			t.Errorf("%v\nadd -nodes.trace to see the logs of the nodes", err)
		}
	}()
	defer recoverAbort()
	w.startWith(settingsOf(c.settings))
	for _, key := range w.servedAPIs() {
		if _, known := apis[key]; !known {
			apis[key] = false
		}
	}
	for _, o := range c.operations {
		w.measure(t, o)
		maps.Copy(apis, w.sent)
	}
}

func (w *syncWorld) measure(t *testing.T, o operation) {
	w.logf("OPERATION %s", o.name)
	if o.prepare != nil {
		o.prepare(w)
		w.awaitQuiet()
	}
	clear(w.sent)
	w.syncMeter.takeCallers()
	stopWatching := w.watchBystander()
	serialSyncs := w.syncMeter.stopwatch()
	o.run(w)
	wait := serialSyncs()
	w.awaitQuiet()
	total := serialSyncs()
	bystander := stopWatching()

	// Background work may overlap the wait, so the second limit applies to the sum.
	waitLimit := o.wait.with(w.partitions)
	totalLimit := waitLimit + o.after.with(w.partitions)
	bystanderLimit := o.bystander.with(w.partitions)
	figures := fmt.Sprintf("%-46s wait %3d of %3d, in all %3d of %3d, bystander %2d of %2d",
		o.name, wait, waitLimit, total, totalLimit, bystander, bystanderLimit)
	if wait > waitLimit || total > totalLimit || bystander > bystanderLimit {
		t.Errorf("%s\ntoo many serial syncs; expected are: %s\n%s", figures, o.why, w.syncMeter.takeCallers())
	} else {
		t.Log(figures)
	}
}

// quietTime is how long the disks must be without a sync before an operation counts as finished. It
// is longer than the pauses of a follower.
const quietTime = 1100 * time.Millisecond

func (w *syncWorld) awaitQuiet() {
	w.pause(quietTime)
	for deadline := time.Now().Add(5 * patience); w.syncMeter.quietFor() < quietTime; {
		if isDue(deadline) {
			w.fail("the syncs do not end:\n%s", w.syncMeter.takeCallers())
		}
		w.pause(quietTime - w.syncMeter.quietFor())
	}
}

// watchBystander writes a record to another topic with acks=all and reads it, again and again while
// the disks are busy. The returned function stops that, and returns the longest round in syncs.
func (w *syncWorld) watchBystander() (stop func() int) {
	ctx, cancel := context.WithCancel(w.failed)
	var longest atomic.Int64
	ended := make(chan struct{})
	w.goroutines.Go(func() {
		defer close(ended)
		for clock.Sleep(ctx, syncTime/10) {
			select {
			case <-w.syncMeter.begun:
			case <-ctx.Done():
				return
			}
			serialSyncs := w.syncMeter.stopwatch()
			if err := w.writeAndReadAsBystander(); err != nil {
				w.violate("the client of another topic fails: %v", err)
			}
			longest.Store(max(longest.Load(), int64(serialSyncs())))
		}
	})
	return func() int {
		cancel()
		<-ended
		return int(longest.Load())
	}
}

func (w *syncWorld) writeAndReadAsBystander() error {
	name := partitionName{bystanderTopic, 0}
	req := produceRequest(name, -1, newBatch(nil, false, nil, "value"))
	req.TimeoutMillis = milliseconds(patience)
	offset, err := w.bystander.produce(w.first.brokerAddress(), req)
	if err != nil {
		return err
	}
	batches, _, err := w.bystander.fetch(w.first.brokerAddress(), name, -1, offset)
	if err == nil && len(batches) == 0 {
		return fmt.Errorf("the acknowledged offset %d is not served", offset)
	}
	return err
}
