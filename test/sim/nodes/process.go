package nodes

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/node"
	"gregor/internal/zookeeper"
)

// stopLimit is how long a server may take to stop after SIGTERM.
const stopLimit = 30 * time.Second

// process is one run of a server or of a tool, from its start to its end.
type process struct {
	world     *world
	machine   *machine
	port      *port
	disk      *processDisk
	firstLine int // the line of the simulation's log at which the process started
	began     time.Time
	stopping  bool // the operator has sent SIGTERM

	node      atomic.Pointer[node.Node] // nil until a node has started
	terminate context.CancelFunc        // sends SIGTERM
	started   atomic.Bool               // the server serves
	exiting   atomic.Bool               // the process has begun to exit, which may take a while
	ended     atomic.Bool               // the process has exited or was killed, and has no more effects
	killed    context.Context           // cancelled when the process exits or is killed
	kill      context.CancelFunc

	// hasSavedBackup is set once the broker has begun to upload its part of the cluster's backup to
	// the remote store.
	hasSavedBackup atomic.Bool
}

func (w *world) newProcess(m *machine) *process {
	if !m.isRunning() {
		m.disk.Kill() // releases the file locks of earlier processes
	}
	p := &process{world: w, machine: m, port: w.network.attach(m.host, m.foreign.Load()), firstLine: w.history.end(), began: time.Now()}
	w.processes = append(w.processes, p)
	p.disk = &processDisk{Mem: m.disk, process: p, unreadable: m.unreadable}
	p.killed, p.kill = context.WithCancel(context.Background())
	return p
}

// launch starts the server of a machine, and does not wait for it.
func (w *world) launch(m *machine) { w.launchUntil(m, 0) }

// launchUntil is like launch, but kills the server before its nth change of the disk, unless n is
// 0.
func (w *world) launchUntil(m *machine, n int64) {
	p := w.newProcess(m)
	p.disk.changesToEnd.Store(n)
	m.process = p
	ctx, terminate := context.WithCancel(p.killed)
	p.terminate = terminate
	if m.isZooKeeper {
		w.goroutines.Go(func() { p.runZooKeeper(ctx) })
		return
	}
	if m.isBroker() && !m.foreign.Load() {
		w.bootstrap.add(m.brokerAddress(), p)
	}
	file := m.propertiesFile()
	before := readTree(m.disk, dataRoot)
	w.goroutines.Go(func() { p.runNode(ctx, file, before) })
}

// runNode does what kafka-server-start.sh does. before is the content of the disks before the
// start.
func (p *process) runNode(ctx context.Context, propertiesFile []byte, before tree) {
	defer p.end(false)
	values, err := parseConfig(propertiesFile)
	if err != nil {
		p.exited(err)
		return
	}
	n, err := node.Start(ctx, node.Options{
		Config: values,
		Logs:   logging.New(p, p.world.options.LogLevel),
		Dial:   p.port.dial,
		Now:    p.machine.now,
		Store:  p.world.bucket.clientOf(p),
		Hooks:  node.Hooks{Listen: p.port.listen, Disk: func(vfs.FS) vfs.FS { return p.disk }},
	})
	if err != nil {
		if ctx.Err() == nil {
			p.exited(err)
			p.world.checkRefusal(p, before)
		}
		return
	}
	p.node.Store(n)
	p.started.Store(true)
	p.world.checkClusterID(p, n.ClusterID())
	select {
	case <-ctx.Done():
	case <-n.Failed():
		p.exited(n.Err())
	}
	stopping, cancel := context.WithTimeout(p.killed, stopLimit)
	defer cancel()
	_ = n.Close(stopping) // the node logs the error
}

// runZooKeeper does what zookeeper-server-start.sh does.
func (p *process) runZooKeeper(ctx context.Context) {
	defer p.end(false)
	server, err := zookeeper.Start(ctx, zookeeper.Config{
		DataDir:           dataRoot + "/zookeeper",
		ClientPortAddress: p.machine.host,
		ClientPort:        zooKeeperPort,
		TickTime:          500 * time.Millisecond,
		PreAllocBytes:     -1,
		Hooks:             zookeeper.Hooks{Listen: p.port.listen, Disk: p.disk},
	}, logging.New(p, max(p.world.options.LogLevel, slog.LevelInfo)).Part("zookeeper"))
	if err != nil {
		if ctx.Err() == nil {
			p.exited(err)
		}
		return
	}
	p.started.Store(true)
	select {
	case <-ctx.Done():
	case <-server.Done():
		p.exited(server.Err())
	}
	_ = server.Close(context.Background()) // the server logs the error
}

// exited is called when a server ends by its own decision.
func (p *process) exited(reason error) {
	p.exiting.Store(true)
	p.log("EXIT %v", reason)
	p.world.checkExit(p, reason)
}

// end disconnects the process from the network and the disk.
func (p *process) end(powerLost bool) {
	if p.ended.Swap(true) {
		return
	}
	p.port.close(powerLost)
	p.kill()
}

// Write adds the output of the process to the history. It strips the timestamps, because the
// history has its own.
func (p *process) Write(output []byte) (int, error) {
	for text := range bytes.Lines(output) {
		if _, rest, ok := bytes.Cut(text, []byte("] ")); ok && text[0] == '[' {
			text = rest
		}
		p.log("%s", bytes.TrimSpace(text))
	}
	return len(output), nil
}

func (p *process) log(format string, args ...any) {
	if !p.ended.Load() {
		text := fmt.Sprintf(format, args...)
		p.world.history.add(p.machine, text)
		p.world.checkLogLine(p, text)
	}
}
