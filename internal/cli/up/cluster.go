package up

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/process"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/secure"
	"gregor/internal/cli/tool"
	"gregor/internal/freeport"
	"gregor/internal/holder"
)

const (
	// controllerPorts is how far a node's port for the quorum is above its port for clients.
	controllerPorts = 10_000
	// patience is how long a cluster that starts may take before up says what it waits for, and how long one that ends
	// may take before it is killed.
	patience          = 15 * time.Second
	maxBrokers        = 50
	maxVoters         = 5 // of more brokers than these, only the first are controllers too
	replicationFactor = 3
	minInSync         = 2
)

// layout is where the brokers of a cluster of up listen and keep their data.
type layout struct {
	brokers     int
	dir         string
	anyPorts    bool // --port 0
	clientPorts []int
	quorumPorts []int
	webURLs     []string
	secured     *secure.Cluster // nil: connections are open
	store       store

	registry     registryChoice
	registryURLs []string
}

// layOut chooses ports: port, port+1, ... and those 10000 above for the quorum; free ones if port is 0.
func layOut(brokers, port int, dir string) (layout, error) {
	l := layout{brokers: brokers, dir: dir, anyPorts: port == 0}
	for i := range brokers {
		client, quorum := port+i, port+i+controllerPorts
		if port == 0 {
			if err := chooseFree(&client, &quorum); err != nil {
				return l, err
			}
		}
		if quorum > 65535 {
			return l, tool.Usagef("--port %d: the brokers' quorum listens at ports %d above theirs, so it must be at most %d", port, controllerPorts, 65535-controllerPorts-brokers+1)
		}
		l.clientPorts, l.quorumPorts = append(l.clientPorts, client), append(l.quorumPorts, quorum)
	}
	return l, nil
}

func chooseFree(ports ...*int) (err error) {
	for _, port := range ports {
		if *port, err = freeport.Next(); err != nil {
			return err
		}
	}
	return nil
}

// portsFree refuses ports on which somebody listens: another cluster there would be taken for this one.
func (l layout) portsFree() error {
	for _, port := range slices.Concat(l.clientPorts, l.quorumPorts) {
		free, err := net.Listen("tcp", net.JoinHostPort("localhost", strconv.Itoa(port)))
		if err == nil {
			free.Close()
			continue
		}
		if !holder.IsAddrInUse(err) {
			return err
		}
		by := "another process"
		if p, ok := holder.OfPort(port); ok {
			by = p.String()
		}
		return fmt.Errorf("port %d is held by %s; stop it, or use other ports and another directory: gregor up --brokers %d --port %d --data DIR",
			port, by, l.brokers, l.clientPorts[0]+l.brokers)
	}
	return nil
}

func (l layout) seeds() (addrs []string) {
	for _, p := range l.clientPorts {
		addrs = append(addrs, net.JoinHostPort("localhost", strconv.Itoa(p)))
	}
	return addrs
}

func (l layout) voters() string {
	var list []string
	for i, p := range l.quorumPorts[:min(l.brokers, maxVoters)] {
		list = append(list, fmt.Sprintf("%d@localhost:%d", i+1, p))
	}
	return strings.Join(list, ",")
}

// file is where the properties of a broker are.
func (l layout) file(id int) string {
	if l.secured != nil {
		return l.secured.File(id)
	}
	return filepath.Join(l.dir, fmt.Sprintf("broker-%d.properties", id))
}

// properties is the configuration of a broker. It is a file, so that the broker can be started again by hand.
func (l layout) properties(id int) []byte {
	var b bytes.Buffer
	set := func(key, value string) { fmt.Fprintf(&b, "%s=%s\n", key, value) }
	fmt.Fprintf(&b, "# Broker %d of the cluster that `gregor up --brokers %d` starts, which writes this file anew.\n", id, l.brokers)
	set("node.id", strconv.Itoa(id))
	listeners := fmt.Sprintf("PLAINTEXT://localhost:%d", l.clientPorts[id-1])
	if id <= maxVoters {
		set("process.roles", "broker,controller")
		listeners += fmt.Sprintf(",CONTROLLER://localhost:%d", l.quorumPorts[id-1])
	} else {
		set("process.roles", "broker")
	}
	set("controller.quorum.voters", l.voters())
	set("controller.listener.names", "CONTROLLER")
	set("listeners", listeners)
	set("inter.broker.listener.name", "PLAINTEXT")
	set("log.dirs", filepath.ToSlash(filepath.Join(l.dir, fmt.Sprintf("broker-%d", id))))
	replicas, inSync := min(replicationFactor, l.brokers), min(minInSync, l.brokers-1)
	set("default.replication.factor", strconv.Itoa(replicas))
	set("min.insync.replicas", strconv.Itoa(inSync))
	set("offsets.topic.replication.factor", strconv.Itoa(replicas))
	set("transaction.state.log.replication.factor", strconv.Itoa(replicas))
	set("transaction.state.log.min.isr", strconv.Itoa(inSync))
	set("share.coordinator.state.topic.replication.factor", strconv.Itoa(replicas))
	set("share.coordinator.state.topic.min.isr", strconv.Itoa(inSync))
	set("group.initial.rebalance.delay.ms", "0")
	for _, line := range l.overrides(id) {
		fmt.Fprintln(&b, line)
	}
	return b.Bytes()
}

// overrides are the settings of a broker that depend on this start, as key=value.
func (l layout) overrides(id int) []string {
	return slices.Concat(l.webSettings(id), registrySettings(l.registryURLs, id), l.store.settings())
}

// write makes the directory and the files of all brokers.
func (l layout) write() error {
	if _, err := os.Stat(filepath.Join(l.dir, "meta.properties")); err == nil {
		return fmt.Errorf("%s holds the data of a single broker; use another directory for a cluster (gregor up --brokers %d --data DIR)", l.dir, l.brokers)
	}
	if err := os.MkdirAll(l.dir, 0o755); err != nil {
		return err
	}
	for id := 1; id <= l.brokers; id++ {
		if err := os.WriteFile(l.file(id), l.properties(id), 0o644); err != nil {
			return err
		}
	}
	// A cluster keeps its size: voters that are gone would still count for the majority.
	if _, err := os.Stat(l.file(l.brokers + 1)); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s holds the data of a cluster of more than %d brokers; start as many again, or use another directory (gregor up --brokers %d --data DIR)", l.dir, l.brokers, l.brokers)
	}
	return nil
}

// runCluster starts a cluster of several brokers on this machine, each a process of its own, and shows it until ctx
// ends or no broker is left.
func runCluster(ctx context.Context, l layout, data, level string, io tool.IO) int {
	began := time.Now()
	fail := func(err error) int {
		fmt.Fprintln(io.Err, "gregor up:", upHint(err, l.clientPorts[0]))
		return 1
	}
	if err := l.portsFree(); err != nil {
		return fail(err)
	}
	if err := l.chooseHTTP(); err != nil {
		return fail(err)
	}
	prepare := l.write
	if l.secured != nil {
		prepare = func() error { return l.format(ctx, io) }
	}
	if err := prepare(); err != nil {
		return fail(err)
	}
	self, err := os.Executable()
	if err != nil {
		return fail(err)
	}
	s := &screen.Screen{Out: io.Out, Terminal: tool.IsTerminal(io.Out), Width: func() int { return tool.Columns(io.Out) }}
	var nodes []*broker
	for id := 1; id <= l.brokers; id++ {
		w, end := s.Prefixed(fmt.Sprintf("[%d] ", id))
		n, err := startNode(self, id, l.file(id), level, l.overrides(id), w, end)
		if err != nil {
			endCluster(s, nodes)
			return fail(err)
		}
		nodes = append(nodes, n)
	}
	return showCluster(ctx, s, l, nodes, data, began)
}

// showCluster shows the cluster until it ends.
func showCluster(ctx context.Context, s *screen.Screen, l layout, nodes []*broker, data string, began time.Time) int {
	watching, stop := context.WithCancel(ctx)
	statuses := make(chan clusterStatus)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		watchCluster(watching, l, func(c clusterStatus) {
			select {
			case statuses <- c:
			case <-watching.Done():
			}
		})
	}()
	ended := make(chan *broker, len(nodes))
	for _, n := range nodes {
		go func() { <-n.Done; ended <- n }()
	}
	slow := time.NewTimer(patience)
	defer slow.Stop()
	serves, left, code := false, len(nodes), 0
	for code == 0 && left > 0 && ctx.Err() == nil {
		select {
		case c := <-statuses:
			if !serves && len(c.brokers) < l.brokers {
				continue
			}
			if !serves {
				serves = true
				text := l.store.mention(upClusterText(l, data, time.Since(began)))
				s.Line(withRegistry(withConsole(text, l.webURLs...), l.registryURLs))
			}
			s.SetStatus(c.String())
		case n := <-ended:
			left--
			if ctx.Err() != nil {
				break
			}
			if !serves {
				s.Line(fmt.Sprintf("Broker %d ended before the cluster was ready (%s).", n.id, n.Outcome()))
				code = 1
				break
			}
			s.Line(fmt.Sprintf("Broker %d ended (%s). The other brokers keep running. To restart it: %s %s", n.id, n.Outcome(), tool.ScriptPath("kafka-server-start.sh"), n.file))
		case <-slow.C:
			if !serves {
				s.Line("The brokers have not formed a cluster yet; their logs are above, --log-level INFO shows more.")
			}
		case <-ctx.Done():
		}
	}
	stop()
	<-watched
	s.SetStatus("")
	if left == 0 && ctx.Err() == nil {
		s.Line("All brokers have ended.")
		code = 1
	}
	endCluster(s, nodes)
	if code == 0 {
		s.Line("Stopped. The data is kept in " + data + ".")
	}
	return code
}

// endCluster ends all brokers and waits for them.
func endCluster(s *screen.Screen, nodes []*broker) {
	var children []*process.Child
	for _, n := range nodes {
		children = append(children, n.Child)
	}
	for _, i := range process.EndAll(children, patience) {
		s.Line(fmt.Sprintf("Broker %d did not end within %v and was killed.", nodes[i].id, patience))
	}
}

func upClusterText(l layout, data string, took time.Duration) string {
	seeds, connect := strings.Join(l.seeds(), ","), "--bootstrap-server "+l.seeds()[0]
	security := ""
	if l.secured != nil {
		admin := tool.FromHere(l.secured.Admin())
		connect += " --command-config " + admin
		security = "\nClients need TLS and a login. Those of the user admin are in " + admin + ".\n"
	}
	kill := ""
	if l.brokers > 1 {
		command := "SIGNAL=KILL %s --config=%s"
		if runtime.GOOS == "windows" {
			command = "%s --signal KILL --config %s"
		}
		kill = "\nOr kill a broker and see the others take over: " + fmt.Sprintf(command, tool.ScriptPath("kafka-server-stop.sh"), tool.FromHere(l.file(2)))
	}
	return fmt.Sprintf(`A Kafka cluster of %[1]d broker%[9]s listens at %[2]s; its data is in %[3]s (started in %[4]d ms).
%[10]s
Type next, in a second terminal:

  %[6]s %[5]s --create --topic hello --partitions 3
  %[6]s %[5]s --describe --topic hello
  %[7]s %[5]s describe --status
%[8]s
Ctrl-C ends all of them.
`, l.brokers, seeds, data, took.Milliseconds(), connect,
		tool.ScriptPath("kafka-topics.sh"), tool.ScriptPath("kafka-metadata-quorum.sh"), kill, tool.Plural(l.brokers), security)
}
