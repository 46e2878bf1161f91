package kit

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit/reference"
)

// Options configures a broker.
type Options struct {
	Dir    string      // the data directory; defaults to a new temporary directory
	Port   int         // the client port; defaults to a free port
	Extra  []string    // additional key=value configuration lines
	Apache bool        // run Apache Kafka, regardless of GREGOR_TARGET
	Ours   bool        // run gregor, regardless of GREGOR_TARGET
	Fast   bool        // run Apache Kafka with its scripts' JVM options, for benchmarks
	TLS    *tls.Config // how to connect to Port; nil: without TLS
	Binary string      // the gregor program to run; defaults to [Binary]
	Env    []string    // added to the environment of gregor
	// JavaOptions are passed to the JVM of Apache Kafka.
	JavaOptions []string
}

// Server is a running broker.
type Server struct {
	Addr string // host:port
	Dir  string // log.dirs
	Port int
	Log  func() string // returns the output of the process

	options Options
	apache  *reference.Node
	process *Process // nil for Apache Kafka
}

// Apache reports whether the suite runs against Apache Kafka.
func Apache() bool { return os.Getenv("GREGOR_TARGET") == "apache" }

// Start starts a broker that ends with the test, and returns when it serves.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	if o.Port == 0 {
		o.Port = FreePort(t)
	}
	s, err := start(t, o)
	if err != nil {
		t.Fatal(err)
	}
	KeepIfFailed(t, "broker", func() string { return s.Log() }) // a restart replaces s.Log
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the broker:\n%s", tail(s.Log(), 60))
		}
		s.Kill()
	})
	awaitMetadata(s.Port)
	return s
}

func start(t testing.TB, o Options) (*Server, error) {
	s := &Server{Addr: fmt.Sprintf("localhost:%d", o.Port), Dir: o.Dir, Port: o.Port, options: o}
	if o.Apache || Apache() && !o.Ours {
		return s, s.startApache(t)
	}
	return s, s.startOurs(t)
}

func (s *Server) startApache(t testing.TB) error {
	ctx := t.Context()
	k, err := reference.Fetch(ctx, reference.Version)
	if err != nil {
		return err
	}
	s.apache, err = k.StartNode(ctx, reference.NodeOptions{
		Dir: s.Dir + ".apache", DataDir: s.Dir, Port: s.Port, NodeID: 1, Fast: s.options.Fast, JavaOptions: s.options.JavaOptions,
		Extra: append([]string{"group.initial.rebalance.delay.ms=0"}, s.options.Extra...),
	})
	if err != nil {
		return err
	}
	s.Log = s.apache.Log
	return s.Ready(time.Minute)
}

func (s *Server) startOurs(t testing.TB) error {
	config := filepath.Join(s.Dir+".config", "server.properties")
	if err := os.MkdirAll(filepath.Dir(config), 0o755); err != nil {
		return err
	}
	lines := append([]string{
		"node.id=1",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", s.Port),
		"log.dirs=" + s.Dir,
		"offsets.topic.replication.factor=1",
		"group.initial.rebalance.delay.ms=0",
	}, s.options.Extra...)
	if err := os.WriteFile(config, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		return err
	}
	cmd := exec.Command(cmp.Or(s.options.Binary, Binary(t)), "server-start", config)
	// A broker with tiered storage and no keys would ask the metadata service of the machine that
	// runs the test.
	cmd.Env = append(cmd.Environ(), "AWS_EC2_METADATA_DISABLED=true")
	cmd.Env = append(cmd.Env, s.options.Env...)
	process, err := TryStartProcess(cmd)
	if err != nil {
		return err
	}
	s.process = process
	s.Log = process.Out.String
	if err := s.Ready(Patience); err != nil {
		s.Kill()
		return fmt.Errorf("%w\n%s", err, s.Log())
	}
	s.join(lines)
	return nil
}

// Ready waits until the broker answers a request. It returns an error if the process exits or the
// time runs out.
func (s *Server) Ready(within time.Duration) error {
	deadline := time.Now().Add(within)
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	var ended <-chan struct{}
	if s.process != nil {
		ended = s.process.Done()
	}
	for {
		err := s.ask(deadline)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the broker did not answer within %v: %w", within, err)
		}
		select {
		case <-ended:
			return fmt.Errorf("the broker ended before it answered: %v", s.process.Cmd.ProcessState)
		case <-tick.C:
		}
	}
}

// ask sends ApiVersions in version 0 and waits for the answer.
func (s *Server) ask(deadline time.Time) error {
	c, err := net.Dial("tcp", s.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	if config := s.options.TLS.Clone(); config != nil {
		config.ServerName = "localhost"
		c = tls.Client(c, config)
	}
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := c.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff}); err != nil {
		return err
	}
	_, err = io.ReadFull(c, make([]byte, 8))
	return err
}

// Restart starts the broker again on the same directory and port, after Kill or Stop.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	if err := s.RestartAs(t, s.options.Binary); err != nil {
		t.Fatal(err)
	}
}

// RestartAs is like Restart, but runs the given program, and returns an error if it does not start.
func (s *Server) RestartAs(t testing.TB, binary string) error {
	s.options.Binary = binary
	again, err := start(t, s.options)
	if err != nil {
		return err
	}
	before := s.Log()
	s.apache, s.process = again.apache, again.process
	log := again.Log
	s.Log = func() string { return before + log() }
	awaitMetadata(s.Port)
	return nil
}

// Set adds properties for the next start, as key=value. They replace earlier ones.
func (s *Server) Set(properties ...string) {
	s.options.Extra = slices.Concat(s.options.Extra, properties)
}

// Kill ends the process at once, as a crash does, and waits for it.
func (s *Server) Kill() {
	if s.apache != nil {
		s.apache.Kill()
		return
	}
	if s.process != nil {
		s.process.Kill()
	}
}

// Stop sends SIGTERM and waits for the process to exit. It returns an error if gregor does not exit
// cleanly and in time. In soak tests the time limit is ten seconds.
func (s *Server) Stop() error {
	if s.apache != nil {
		s.apache.Stop()
		return nil
	}
	if err := s.process.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	limit := Size(Patience, 10*time.Second)
	select {
	case <-s.process.Done():
		if state := s.process.Cmd.ProcessState; !state.Success() {
			return fmt.Errorf("the broker ended with %v\n%s", state, tail(s.Log(), 30))
		}
		return nil
	case <-time.After(limit):
		s.Kill()
		return fmt.Errorf("the broker did not end within %v of SIGTERM\n%s", limit, tail(s.Log(), 30))
	}
}

// Pid is the process id.
func (s *Server) Pid() int {
	if s.apache != nil {
		return s.apache.Pid()
	}
	return s.process.Cmd.Process.Pid
}

// ResidentBytes returns the resident memory of the process, or 0 if the system does not report it.
func (s *Server) ResidentBytes() int64 { return ResidentBytes(s.Pid()) }

// tail returns the last lines of a log. It omits the fifty "coordinator loaded" lines of each
// start.
func tail(text string, lines int) string {
	all := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.Contains(line, "coordinator loaded") })
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
