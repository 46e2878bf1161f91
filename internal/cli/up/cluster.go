package up

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/process"
	"gregor/internal/cli/profile"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

// clusterTimeout is how long `gregor up` waits for the cluster to form before it prints a hint. It
// is also how long the brokers get to stop before they are killed.
const clusterTimeout = 15 * time.Second

// runCluster starts each broker as a child process, and displays the cluster's status until ctx
// ends or no broker is left.
func (s *start) runCluster(ctx context.Context, l *layout) int {
	if err := s.prepare(ctx, l); err != nil {
		return s.fail(err)
	}
	self, err := os.Executable()
	if err != nil {
		return s.fail(err)
	}
	out := &screen.Screen{Out: s.io.Out, Terminal: tool.IsTerminal(s.io.Out), Width: func() int { return tool.Columns(s.io.Out) }}
	var nodes []*broker
	for _, described := range l.Nodes {
		w, end := out.Prefixed(fmt.Sprintf("[%d] ", described.ID))
		n, err := startNode(self, described.ID, described.File, s.level.Value(), w, end)
		if err != nil {
			endCluster(out, nodes)
			return s.fail(err)
		}
		nodes = append(nodes, n)
	}
	stopClaiming := func() {}
	defer func() { stopClaiming() }()
	return showCluster(ctx, out, l, nodes, s.data.Value(), func() error {
		props, err := l.clientSettings()
		if err != nil {
			return err
		}
		var ids []int32
		for _, b := range l.Brokers() {
			ids = append(ids, int32(b.ID))
		}
		if err := s.applyFile(ctx, l.Bootstrap(), ids, props, out.Line); err != nil {
			return err
		}
		if err := s.createTopics(ctx, l.Bootstrap(), props, out.Line); err != nil {
			return err
		}
		text := s.withStore(upClusterText(l, s.data.Value(), time.Since(s.began)))
		out.Line(withRegistry(withConsole(text, l.webURLs...), l.registryURLs))
		stopClaiming = s.adoptStore(ctx, l.toolOptions(), out.Line)
		return nil
	})
}

// showCluster updates the status line until ctx ends or the brokers exit, then stops the brokers
// and returns the exit code. It calls ready once all brokers are serving.
func showCluster(ctx context.Context, s *screen.Screen, l *layout, nodes []*broker, data string, ready func() error) int {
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
	slow := time.NewTimer(clusterTimeout)
	defer slow.Stop()
	serves, left, code := false, len(nodes), 0
	for code == 0 && left > 0 && ctx.Err() == nil {
		select {
		case c := <-statuses:
			if !serves && len(c.brokers) < len(l.Brokers()) {
				continue
			}
			if !serves {
				serves = true
				if err := ready(); err != nil {
					s.Line("gregor up: " + err.Error())
					code = 1
					break
				}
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
			s.Line(fmt.Sprintf("Broker %d ended (%s). The other brokers keep running. To restart it: %s %s",
				n.id, n.Outcome(), tool.ScriptPath("kafka-server-start.sh"), words.Command(n.file)))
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

// endCluster stops all brokers, and kills any that have not exited within clusterTimeout.
func endCluster(s *screen.Screen, nodes []*broker) {
	var children []*process.Child
	for _, n := range nodes {
		children = append(children, n.Child)
	}
	for _, i := range process.EndAll(children, clusterTimeout) {
		s.Line(fmt.Sprintf("Broker %d did not end within %v and was killed.", nodes[i].id, clusterTimeout))
	}
}

// toolOptions returns the command line options that connect a tool to the cluster.
func (l *layout) toolOptions() []string {
	options := []string{"--bootstrap-server", l.Bootstrap()[0]}
	if l.secured != nil {
		options = append(options, "--command-config", tool.FromHere(l.secured.Admin()))
	}
	return options
}

func upClusterText(l *layout, data string, took time.Duration) string {
	seeds, connect := strings.Join(l.Bootstrap(), ","), words.Command(l.toolOptions()...)
	security := ""
	if l.secured != nil {
		admin := tool.FromHere(l.secured.Admin())
		security = "\nClients need TLS and a login. Those of the user admin are in " + admin + ".\n" +
			"To use them without options, add a profile:\n\n  " + profile.AddCommand("local", l.secured.Admin(), l.registryURLs) + "\n"
	}
	kill := ""
	if len(l.Brokers()) > 1 {
		script, file := tool.ScriptPath("kafka-server-stop.sh"), words.Command(tool.FromHere(l.Brokers()[1].File))
		command := "SIGNAL=KILL " + script + " --config=" + file
		if runtime.GOOS == "windows" {
			command = script + " --signal KILL --config " + file
		}
		kill = "\nOr kill a broker and see the others take over: " + command
	}
	return fmt.Sprintf(`A Kafka cluster of %[1]d broker%[9]s listens at %[2]s; its data is in %[3]s (started in %[4]d ms).
%[10]s
Type next, in a second terminal:

  %[6]s %[5]s --create --topic hello --partitions 3
  %[6]s %[5]s --describe --topic hello
  %[7]s %[5]s describe --status
%[11]s%[8]s
Ctrl-C ends all of them.
`, len(l.Brokers()), seeds, data, took.Milliseconds(), connect,
		tool.ScriptPath("kafka-topics.sh"), tool.ScriptPath("kafka-metadata-quorum.sh"), kill, tool.Plural(len(l.Brokers())), security,
		shortCommands(l.toolOptions()...))
}
