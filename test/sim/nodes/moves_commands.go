package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/balance/leave"
	"gregor/internal/balance/plan"
	"gregor/internal/balance/run"
	"gregor/internal/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// commandLimit is how long a command may take.
const commandLimit = 3 * patience

// command is what gregor balance or gregor decommission does behind its options.
type command struct {
	name    string
	execute func(context.Context, run.Client, run.Options) error
	cancel  func(context.Context, run.Client, func(string)) error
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

func (w *moveWorld) startTool(name string, do func(context.Context, run.Client, func(string)) error) *tool {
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

// client sends each request on a new connection. Any broker is each in turn, so that the command meets metadata of different ages.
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
	conn, err := peer.Dial(ctx, peer.Options{Addr: addr, Dial: r.port.dial, ClientID: "tool", Timeout: 5 * requestTimeout})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(ctx, req)
}

func (w *moveWorld) startCommand(c command) *tool {
	parallel := 1 + w.random.IntN(3)
	return w.startTool(c.name, func(ctx context.Context, client run.Client, say func(string)) error {
		return c.execute(ctx, client, run.Options{Throttle: moveThrottle, RaiseThrottle: true, Parallel: parallel, Patience: 15 * time.Second, Say: say})
	})
}

// awaitTool returns the error of a tool.
func (w *moveWorld) awaitTool(t *tool) error {
	if sleep(t.ended, commandLimit) {
		w.fail("a command does not end")
	}
	w.pause(time.Millisecond)
	err := context.Cause(t.ended)
	if errors.Is(err, errSucceeded) {
		return nil
	}
	return err
}

// runDisturbed runs a command, and mostly disturbs it. It reports whether the command may have left work.
func (w *moveWorld) runDisturbed(c command) (disturbed bool) {
	before := w.watch.begun()
	t := w.startCommand(c)
	w.awaitFirstMove(t.ended, before)
	mayFail := true
	switch w.random.IntN(9) {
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
	default:
		w.mustSucceed(c, t)
		return false
	}
	if mayFail {
		_ = w.awaitTool(t) // the next run must complete whatever this one has left
	} else {
		w.mustSucceed(c, t)
	}
	return true
}

// cancelCommand runs the command with --cancel, beside the running one or after its death. That must leave nothing behind.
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

// awaitReassignments waits for the moves that no command looks after.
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

// balanceByHand adds brokers, and runs gregor balance.
func balanceByHand(world *world) {
	w := world.beginMoves()
	for range 1 + w.random.IntN(2) {
		w.addBroker()
	}
	balance := command{
		name: "gregor balance",
		execute: func(ctx context.Context, client run.Client, o run.Options) error {
			_, err := run.Execute(ctx, client, plan.Goal{Even: true}, o)
			return err
		},
		cancel: func(ctx context.Context, client run.Client, say func(string)) error {
			_, err := run.Cancel(ctx, client, say)
			return err
		},
	}
	if w.runDisturbed(balance) {
		w.awaitOthers(nil)
		w.mustSucceed(balance, w.startCommand(balance))
	}
	w.awaitRest()
	w.checkEven()
	w.withoutMoves("in a balanced cluster", func() { w.mustSucceed(balance, w.startCommand(balance)) })
	w.endMoves()
}

// checkEven checks that no broker has two replicas more than another.
func (w *moveWorld) checkEven() {
	counts := replicaCounts(w.image())
	for _, m := range w.brokers() {
		if counts[m.id]+1 < slices.Max(slices.Collect(maps.Values(counts))) {
			w.fail("the cluster is not even: the brokers %v have these numbers of replicas: %v", w.brokers(), counts)
		}
	}
}

// decommission adds a broker, and takes any broker out that the quorum can do without. Sometimes that broker is dead.
func decommission(world *world) {
	w := world.beginMoves()
	w.addBroker()
	leaving := pick(world, w.machinesThat(func(m *machine) bool {
		mayLeave := !m.isController() || w.dynamic && len(w.controllers()) > 2
		return m.isBroker() && mayLeave
	}))
	if replicaCounts(w.image())[leaving.id] == 0 {
		w.moveBulkTo(leaving)
	}
	task := leave.Task{Nodes: []int32{leaving.id}, IfPresent: true}
	remove := command{
		name: fmt.Sprintf("gregor decommission --id %d", leaving.id),
		execute: func(ctx context.Context, client run.Client, o run.Options) error {
			_, err := leave.Execute(ctx, client, task, o)
			return err
		},
		cancel: func(ctx context.Context, client run.Client, say func(string)) error {
			_, err := leave.Cancel(ctx, client, task, say)
			return err
		},
	}
	if w.oneIn(3) && !w.hasOnlyReplica(leaving) {
		w.end(leaving)
		w.awaitDown(leaving)
	}
	if w.runDisturbed(remove) {
		w.awaitOthers(leaving)
		w.mustSucceed(remove, w.startCommand(remove))
	}
	w.pause(100 * time.Millisecond)
	if count := replicaCounts(w.image())[leaving.id]; count > 0 {
		w.fail("a decommissioned broker has replicas: %v has %d", leaving, count)
	}
	if leaving.isRunning() {
		w.stop(leaving) // it has no replica, so it needs no excuse
		w.awaitDown(leaving)
		w.mustSucceed(remove, w.startCommand(remove))
	}
	w.machines = without(w.machines, leaving)
	w.endMoves()
	w.checkGone(leaving)
}

// moveBulkTo gives an empty broker a replica of each partition of the bulk topic.
func (w *moveWorld) moveBulkTo(m *machine) {
	for i, replicas := range w.bulk.replicas {
		w.await("the cluster reassigns no partition", func() error {
			return w.reassignTo(partitionName{w.bulk.name, int32(i)}, append([]int32{m.id}, replicas[1:]...))
		})
	}
	w.awaitReassignments()
	w.awaitService()
}

func (w *moveWorld) hasOnlyReplica(m *machine) bool {
	for _, name := range w.ledger.partitions() {
		if slices.Equal(w.image().Partition(name.topic, name.index).Replicas, []int32{m.id}) {
			return true
		}
	}
	return false
}

// awaitDown waits until these brokers are fenced or not registered.
func (w *moveWorld) awaitDown(machines ...*machine) {
	w.await("a broker that has ended is not fenced", func() error {
		for _, m := range machines {
			if b := w.image().Broker(m.id); b != nil && !b.Fenced {
				return fmt.Errorf("%v is not", m)
			}
		}
		return nil
	})
}

// awaitOthers waits for what is not the work of a command: until all brokers but one are unfenced, all partitions have a leader, and a
// reassignment by hand has ended. one may be nil.
func (w *moveWorld) awaitOthers(one *machine) {
	w.await("the cluster does not serve", func() error {
		for _, m := range without(w.brokers(), one) {
			if b := w.image().Broker(m.id); !m.hasStarted() || b.Fenced {
				return fmt.Errorf("%v is fenced, or has not started", m)
			}
		}
		v, err := w.anyView()
		for _, name := range w.ledger.partitions() {
			if err == nil {
				_, _, err = v.leader(name)
			}
		}
		return err
	})
	if w.reassignedByHand {
		w.awaitReassignments()
	}
}

// checkGone checks that a node is neither registered nor a voter.
func (w *moveWorld) checkGone(m *machine) {
	if w.image().Broker(m.id) != nil {
		w.fail("a decommissioned broker is still registered: %v", m)
	}
	if w.onZooKeeper() {
		return
	}
	w.await("a decommissioned node still votes", func() error {
		quorum, err := w.describeQuorum()
		if err == nil && findReplica(quorum.CurrentVoters, m) != nil {
			err = fmt.Errorf("%v does", m)
		}
		return err
	})
}
