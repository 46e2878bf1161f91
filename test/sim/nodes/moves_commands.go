package nodes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/clock"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// commandLimit is how long a command may take.
const commandLimit = 3 * patience

// command is a run of gregor balance or gregor decommission, without the parsing of options.
type command struct {
	name    string
	execute func(context.Context, run.Client, run.Options) error
	cancel  func(context.Context, run.Client, func(string)) error
}

func balanceCommand(name string, goal plan.Goal) command {
	return command{
		name: name,
		execute: func(ctx context.Context, client run.Client, o run.Options) error {
			_, err := run.Execute(ctx, client, goal, o)
			return err
		},
		cancel: func(ctx context.Context, client run.Client, say func(string)) error {
			_, err := run.Cancel(ctx, client, say)
			return err
		},
	}
}

func decommissionCommand(name string, task leave.Task) command {
	return command{
		name: name,
		execute: func(ctx context.Context, client run.Client, o run.Options) error {
			outcome, err := leave.Execute(ctx, client, task, o)
			for _, text := range outcome.Summary {
				o.Say(text)
			}
			return err
		},
		cancel: func(ctx context.Context, client run.Client, say func(string)) error {
			_, err := leave.Cancel(ctx, client, task, say)
			return err
		},
	}
}

// tool is a process on the operator's computer that runs a command.
type tool struct {
	port      *port
	interrupt context.CancelFunc
	ended     context.Context // its cause is the error of the command, or errSucceeded

	bootstrap *bootstrapServers
	addresses map[int32]string
	turn      atomic.Int64
}

var errSucceeded = errors.New("succeeded")

func (w *world) startTool(name string, do func(context.Context, run.Client, func(string)) error) *tool {
	w.logf("run %s", name)
	t := &tool{port: w.network.attach(clientHost, false), bootstrap: &w.bootstrap, addresses: map[int32]string{}}
	for _, m := range w.brokers() {
		t.addresses[m.id] = m.brokerAddress()
	}
	ctx, interrupt := context.WithCancel(w.failed)
	ended, end := context.WithCancelCause(context.Background())
	t.interrupt = interrupt
	t.ended = ended
	w.goroutines.Go(func() {
		defer interrupt()
		defer t.port.close(false)
		err := do(ctx, t.client, func(text string) { w.logf("%s says: %s", name, text) })
		if err == nil {
			err = errSucceeded
		}
		w.logf("%s ends: %v", name, err)
		end(err)
	})
	return t
}

// client returns a requestor that opens a new connection for each request. Requests that need no
// particular broker go to all brokers in turn, so that the command sees metadata of different ages.
func (t *tool) client(broker int32) kmsg.Requestor { return toolRequestor{t, broker} }

type toolRequestor struct {
	*tool
	broker int32
}

func (r toolRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	addr := r.addresses[r.broker]
	servers := r.bootstrap.list()
	if r.broker == run.AnyBroker && len(servers) > 0 {
		addr = servers[int(r.turn.Add(1))%len(servers)]
	}
	if addr == "" {
		return nil, fmt.Errorf("broker %d has no address", r.broker)
	}
	conn, err := peer.Dial(ctx, peer.Options{Addr: addr, Dial: r.port.dial, ClientID: "adminclient-1", Timeout: 5 * requestTimeout})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(ctx, req)
}

func (w *moveWorld) startCommand(c command) *tool {
	parallel := 1 + w.random.IntN(3)
	return w.startTool(c.name, func(ctx context.Context, client run.Client, say func(string)) error {
		return c.execute(ctx, client, run.Options{
			Throttle: moveThrottle, RaiseThrottle: true, Parallel: parallel, WaitTimeout: 15 * time.Second, Say: say,
		})
	})
}

// awaitTool waits for a tool to end, and returns its error.
func (w *world) awaitTool(t *tool) error {
	if clock.Sleep(t.ended, commandLimit) {
		w.fail("a command does not end")
	}
	w.pause(time.Millisecond)
	err := context.Cause(t.ended)
	if errors.Is(err, errSucceeded) {
		return nil
	}
	return err
}

// runTool runs a command until it succeeds.
func (w *world) runTool(name string, do func(context.Context, run.Client, func(string)) error) {
	w.await(name+" fails", func() error { return w.awaitTool(w.startTool(name, do)) })
}

// runDisturbed runs a command, and usually disrupts it with a random fault. It reports whether the
// command's work may be unfinished.
func (w *moveWorld) runDisturbed(c command) (disturbed bool) {
	before := w.watch.begun()
	t := w.startCommand(c)
	w.awaitFirstMove(t.ended, before)
	mayFail := true
	switch w.random.IntN(11) {
	case 0:
		w.logf("kill %s", c.name)
		t.port.close(false)
		t.interrupt()
	case 1:
		w.logf("interrupt %s", c.name)
		t.interrupt()
	case 2:
		_ = w.awaitTool(w.startCommand(c)) // one of the two may be refused
	case 3:
		w.cancelCommand(c, t)
	case 4, 5:
		w.failServer()
	case 6:
		w.deleteBulk()
		mayFail = false
	case 7:
		w.reassignByHand()
	case 8, 9:
		w.failPower()
	default:
		w.mustSucceed(c, t)
		return false
	}
	if mayFail {
		_ = w.awaitTool(t) // it may fail; running the command again must finish the work
	} else {
		w.mustSucceed(c, t)
	}
	return true
}

// cancelCommand runs the command a second time with --cancel. In half of the calls, it kills the
// original run first. No reassignment or throttle may remain afterwards.
func (w *moveWorld) cancelCommand(c command, running *tool) {
	if w.oneIn(2) {
		running.port.close(false)
		running.interrupt()
	}
	err := w.awaitTool(w.startTool(c.name+" --cancel", c.cancel))
	if err != nil {
		w.fail("%s --cancel fails: %v", c.name, err)
	}
	if w.awaitTool(running) != nil {
		w.await("a cancelled run has left something behind", w.nothingIsLeft)
	}
}

func (w *moveWorld) mustSucceed(c command, t *tool) {
	err := w.awaitTool(t)
	if err != nil {
		w.fail("%s fails without a cause: %v", c.name, err)
	}
}

// awaitReassignments waits for the reassignments that no running command supervises.
func (w *moveWorld) awaitReassignments() {
	w.await("a reassignment does not end", func() error {
		for _, name := range w.ledger.partitions() {
			if w.image().Partition(name.topic, name.index).IsReassigning() {
				return fmt.Errorf("%v is being reassigned", name)
			}
		}
		return nil
	})
}
