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

// Options says how a broker runs.
type Options struct {
	Dir    string      // its data; empty: a new temporary directory
	Port   int         // empty: a free one
	Extra  []string    // key=value lines of its configuration
	Apache bool        // Apache Kafka, whatever GREGOR_TARGET says
	Ours   bool        // ours, whatever GREGOR_TARGET says
	Fast   bool        // Apache Kafka has the options of Java of its own scripts, for measuring
	TLS    *tls.Config // how to connect to Port; nil: without TLS
	Binary string      // another version of ours; empty: [Binary]
	Env    []string    // added to the environment
}

// Server is a running broker.
type Server struct {
	Addr string // host:port
	Dir  string // log.dirs
	Port int
	Log  func() string // what the process wrote

	options Options
	apache  *reference.Node
	process *Process // nil for Apache Kafka
}

// Apache says whether the suite runs against Apache Kafka.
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
	s.apache, err = k.StartNode(ctx, reference.NodeOptions{Dir: s.Dir + ".apache", DataDir: s.Dir, Port: s.Port, NodeID: 1, Fast: s.options.Fast,
		Extra: append([]string{"group.initial.rebalance.delay.ms=0"}, s.options.Extra...)})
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
	// A broker with tiered storage and no keys would ask the metadata service of the machine that runs the test.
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
	return nil
}

// Ready waits until the broker answers a request; an end of the process is an error.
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

// RestartAs is Restart with another version of the program, which may refuse to start.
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

// Stop ends the process as a service manager does, and returns an error if it does not end cleanly: in the soak
// within ten seconds.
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

// ResidentBytes is the memory that the process holds. Zero where the system does not tell.
func (s *Server) ResidentBytes() int64 { return ResidentBytes(s.Pid()) }

// tail is the end of a log, without the fifty lines that a start has of the coordinators.
func tail(text string, lines int) string {
	all := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.Contains(line, "coordinator loaded") })
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
