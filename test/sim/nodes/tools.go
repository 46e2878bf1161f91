package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/network/peer"
	"gregor/internal/node/recovery"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// toolDialTimeout is the default of socket.connection.setup.timeout.ms.
const toolDialTimeout = 10 * time.Second

// runRecover runs gregor recover --config FILE --execute on a stopped node, with the exports of
// other stopped nodes. Sometimes the tool is killed in the middle, and the operator runs it again.
func (w *world) runRecover(m *machine, exports []string) {
	if w.oneIn(4) {
		w.logf("run gregor recover on %v, to be killed soon", m)
		// This run is killed partway. The next run must cope with the half-finished state.
		_ = w.tryToRecover(m, exports, 1+w.random.Int64N(20))
	}
	w.logf("run gregor recover on %v", m)
	w.await("gregor recover does not get to work", func() error {
		err := w.tryToRecover(m, exports, 0)
		if errors.Is(err, recovery.ErrRunning) { // ZooKeeper has not noticed yet that a broker is gone
			return err
		}
		if errors.Is(err, recovery.ErrNotNeeded) {
			w.logf("%v", err)
		} else if err != nil {
			w.fail("gregor recover fails: %v", err)
		}
		return nil
	})
}

// exportTo runs gregor recover --export on all other nodes, copies the files to a machine, and
// returns their paths there.
func (w *world) exportTo(m *machine) (paths []string) {
	for _, other := range without(w.nodes(), m) {
		paths = append(paths, w.export(other, m))
	}
	return paths
}

func (w *world) export(from, to *machine) string {
	tool := w.newProcess(from)
	defer tool.end(false)
	content, err := recovery.Export(tool.recoveryOptions())
	if err != nil {
		w.fail("gregor recover --export fails on %v: %v", from, err)
	}
	path := fmt.Sprintf("/%v.export", from)
	must(vfs.WriteFile(to.disk, path, content, vfs.Synced))
	return path
}

// tryToRecover runs `gregor recover` once. If n is not 0, the tool is killed before its nth
// modification of the disk.
func (w *world) tryToRecover(m *machine, exports []string, n int64) error {
	tool := w.newProcess(m)
	defer tool.end(false)
	o := tool.recoveryOptions()
	o.From = exports
	plan, err := recovery.Prepare(tool.killed, o)
	if slices.ContainsFunc(plan.Losses, adviceOnStrays.MatchString) {
		w.logf("add --with-stray-logs, as the tool advises")
		o.WithStrays = true
		plan, err = recovery.Prepare(tool.killed, o)
	}
	if err != nil {
		return err
	}
	plan.Print(tool)
	w.noteLostSettings(plan.Losses)
	tool.disk.changesToEnd.Store(n)
	return plan.Execute(tool.killed, tool)
}

// noteLostSettings tells the checks about the topics whose settings gregor recover reports as lost.
// These topics have the default of min.insync.replicas from now on.
func (w *world) noteLostSettings(losses []string) {
	report := strings.Join(losses, "\n")
	for _, t := range w.ledger.allTopics() {
		if strings.Contains(report, "The settings of topic "+t.name+" are lost") {
			t.minISR = 1
		}
	}
}

func (p *process) recoveryOptions() recovery.Options {
	values, err := parseConfig(p.machine.propertiesFile())
	must(err)
	return recovery.Options{Config: values, FS: p.disk, Dial: p.port.dial, Now: p.machine.now}
}

// removeSetAside deletes the safety copies of data that the nodes have kept. It runs `gregor
// recover --remove-set-aside --execute` on each machine while the node is running.
func (w *world) removeSetAside() {
	for _, m := range w.nodes() {
		w.removeSetAsideOf(m)
	}
}

func (w *world) removeSetAsideOf(m *machine) (hasRemoved bool) {
	tool := w.newProcess(m)
	defer tool.end(false)
	plan, err := recovery.PrepareRemoval(tool.recoveryOptions())
	if err != nil {
		return false // there is no data that can be removed safely
	}
	w.logf("remove what %v has set aside", m)
	plan.Print(tool)
	if err := plan.Execute(tool.killed, tool); err != nil {
		w.fail("gregor recover --remove-set-aside fails: %v", err)
	}
	return true
}

// askBroker implements recovery.Ask. Like the tool, it opens a connection for each request, and
// gives up on a silent machine.
func (w *world) askBroker(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
	dialing, cancel := context.WithTimeout(ctx, toolDialTimeout)
	defer cancel()
	c, err := peer.Dial(dialing, peer.Options{Addr: addr, ClientID: "gregor-recover", Dial: w.clientPort.dial})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Do(ctx, req)
}

// runElection runs gregor recover --bootstrap-server --execute for one partition.
func (w *world) runElection(name partitionName) error {
	w.logf("run gregor recover for %v", name)
	plan, err := recovery.PrepareElections(w.failed, recovery.ElectionOptions{
		Bootstrap: w.bootstrap.list(),
		Ask:       w.askBroker,
		Topic:     name.topic,
		Partition: &name.index,
	})
	if err != nil {
		return err
	}
	plan.Print(w.history)
	return plan.Execute(w.failed, w.history)
}
