package share

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeCoordinator runs the share coordinator's real state machine in memory, with no log behind it.
// A test can delay or refuse its operations.
type fakeCoordinator struct {
	t *testing.T

	mu      sync.Mutex
	machine *sharestate.Machine
	epoch   int32 // state epoch of the last initialization
	writes  int   // number of writes received
	hook    func(sharestate.Event) *kerr.Error
}

func coordinatorConfig() sharestate.Config {
	return sharestate.Config{
		UpdatesPerSnapshot: 10, WriteTimeoutMs: 5000, PruneInterval: time.Hour, MaxBatchBytes: 1 << 20,
		Exists: func([16]byte, int32) bool { return true },
	}
}

func newFakeCoordinator(t *testing.T, logger *slog.Logger) *fakeCoordinator {
	return &fakeCoordinator{t: t, machine: sharestate.NewMachine(coordinatorConfig, logger)}
}

func keyOf(tp ident.TopicIDPartition) sharestate.Key {
	return sharestate.Key{Group: group, TopicID: tp.TopicID, Partition: tp.Partition}
}

func (c *fakeCoordinator) answer(req kmsg.Request) (kmsg.Response, error) {
	return sharestate.Answer(req, func(e sharestate.Event) sharestate.Result {
		c.mu.Lock()
		hook := c.hook
		if e.Op == sharestate.Write {
			c.writes++
		}
		c.mu.Unlock()
		if hook != nil {
			if err := hook(e); err != nil {
				return sharestate.Result{Err: err, Text: err.Message}
			}
		}
		return c.decide(e)
	}), nil
}

func (c *fakeCoordinator) decide(e sharestate.Event) sharestate.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out coordinator.Effects[sharestate.Result]
	c.machine.Decide(1, e, clock.Time{}, &out)
	for _, r := range out.Records {
		c.machine.Apply(0, r)
	}
	return out.Replies[0].Body
}

// do performs an operation on behalf of the group coordinator or another leader.
func (c *fakeCoordinator) do(op sharestate.Op, tp ident.TopicIDPartition, s sharestate.State) sharestate.State {
	c.t.Helper()
	// A real partition leader reads the share state before it writes, so do the same.
	if op == sharestate.Write {
		c.decide(sharestate.Event{Op: sharestate.Read, Key: keyOf(tp), State: s})
	}
	r := c.decide(sharestate.Event{Op: op, Key: keyOf(tp), State: s})
	if r.Err != nil {
		c.t.Fatalf("cannot %s: %s", op, r.Text)
	}
	return r.State
}

// initialize creates or resets the group's share state for a partition, with the given start
// offset.
func (c *fakeCoordinator) initialize(tp ident.TopicIDPartition, startOffset int64) {
	c.t.Helper()
	c.epoch++
	c.do(sharestate.Initialize, tp, sharestate.State{StateEpoch: c.epoch, StartOffset: startOffset})
}

// intercept calls hook before each operation of type op. The hook may block, or return an error to
// refuse the operation.
func (c *fakeCoordinator) intercept(op sharestate.Op, hook func() *kerr.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hook = func(e sharestate.Event) *kerr.Error {
		if e.Op != op {
			return nil
		}
		return hook()
	}
}

// refuse makes every later operation op fail with err. A nil err lets them succeed again.
func (c *fakeCoordinator) refuse(op sharestate.Op, err *kerr.Error) {
	c.intercept(op, func() *kerr.Error { return err })
}

// hold blocks all operations of a kind. Sending on the channel releases one operation, and closing
// it releases all.
func (c *fakeCoordinator) hold(op sharestate.Op) chan<- struct{} {
	gate := make(chan struct{})
	c.intercept(op, func() *kerr.Error {
		select {
		case <-gate:
			return nil
		case <-c.t.Context().Done():
			return kerr.NotCoordinator
		}
	})
	return gate
}

func (c *fakeCoordinator) countWrites() int {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes
}

// wantStored waits until all goroutines are blocked, and checks the stored share state of partition
// t0. For example, "start 2, 3-4#1 accepted" means that the start offset is 2, and that offsets 3
// and 4 were delivered once and accepted.
func (f *fixture) wantStored(want string) {
	f.t.Helper()
	synctest.Wait()
	wantEqual(f, "the stored state", showState(f.coordinator.do(sharestate.Summarize, t0, sharestate.State{})), want)
}

func showState(s sharestate.State) string {
	text := fmt.Sprint("start ", s.StartOffset)
	for _, b := range s.Batches {
		text += fmt.Sprintf(", %d-%d#%d %s", b.First, b.Last, b.Deliveries,
			[]string{"available", "acquired", "accepted", "archiving", "archived"}[b.State])
	}
	return text
}
