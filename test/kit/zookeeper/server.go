package zookeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// Options says how a server runs.
type Options struct {
	Apache bool     // run Apache ZooKeeper instead of gregor
	Dir    string   // the directory for the configuration and the log; temporary by default
	Data   string   // dataDir; defaults to DIR/data
	Port   int      // the client port; defaults to a free port
	Extra  []string // key=value lines of the configuration
	Java   []string // JVM system properties for Apache ZooKeeper, as key=value
	Binary string   // the gregor program to run; defaults to the current version
	Heap   string   // the heap size of Apache ZooKeeper; defaults to 256m
	Fast   bool     // use the JVM options of Kafka's scripts, for benchmarks
}

// Server is a running ZooKeeper server.
type Server struct {
	Addr string // host:port
	Data string // dataDir

	options Options
	apache  *reference.Node
	process *kit.Process // nil for Apache ZooKeeper
	log     kit.Buffer   // the server's output, across restarts
}

// Start starts a server that ends with the test, and returns when it serves.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	if o.Port == 0 {
		o.Port = kit.FreePort(t)
	}
	if o.Data == "" {
		o.Data = filepath.Join(o.Dir, "data")
	}
	s := &Server{Addr: fmt.Sprintf("localhost:%d", o.Port), Data: o.Data, options: o}
	kit.KeepIfFailed(t, "ZooKeeper", func() string { return s.Log() })
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() {
			t.Logf("log of the server at %s (Apache's: %v):\n%s", s.Addr, o.Apache, tail(s.Log(), 40))
		}
	})
	s.Restart(t)
	return s
}

// Restart starts the server on the same directory and port, after Kill or Stop.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	if err := s.start(t); err != nil {
		t.Fatal(err)
	}
}

// RestartAs is like Restart, but runs the given gregor program.
func (s *Server) RestartAs(t testing.TB, binary string) {
	t.Helper()
	s.options.Binary = binary
	s.Restart(t)
}

func (s *Server) start(t testing.TB) error {
	if s.options.Apache {
		return s.startApache(t)
	}
	return s.startOurs(t)
}

func (s *Server) startApache(t testing.TB) error {
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	if err != nil {
		return err
	}
	heap := s.options.Heap
	if heap == "" {
		heap = "256m"
	}
	s.apache, err = k.StartZooKeeper(t.Context(), reference.ZooKeeperOptions{Dir: s.options.Dir, DataDir: s.Data, Port: s.options.Port,
		Extra: s.options.Extra, Properties: s.options.Java, Heap: heap, Fast: s.options.Fast})
	return err
}

func (s *Server) startOurs(t testing.TB) error {
	file := filepath.Join(s.options.Dir, "zookeeper.properties")
	lines := []string{"dataDir=" + s.Data, fmt.Sprintf("clientPort=%d", s.options.Port)}
	lines = append(append(lines, reference.ZooKeeperDefaults(s.options.Extra)...), s.options.Extra...)
	if err := errors.Join(os.MkdirAll(s.options.Dir, 0o755),
		os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)); err != nil {
		return err
	}
	cmd := exec.Command(cmp.Or(s.options.Binary, kit.Binary(t)), "zookeeper-server-start", file)
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	// Do not tie the process to t: the test that restarts the server may end before the test that
	// first started it.
	process, err := kit.TryStartProcess(cmd)
	if err != nil {
		return err
	}
	s.process = process
	return s.ready()
}

func (s *Server) ready() error {
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	var ended error
	err := kit.Poll(kit.Patience, func() error {
		select {
		case <-s.process.Done():
			ended = fmt.Errorf("the process has ended: %v", s.process.Cmd.ProcessState)
			return nil // there is nothing to wait for
		default:
			return serves(ctx, s.Addr)
		}
	})
	if err := errors.Join(ended, err); err != nil {
		return fmt.Errorf("ZooKeeper does not serve: %w\n%s", err, s.Log())
	}
	return nil
}

// serves returns nil if the server at an address takes sessions.
func serves(ctx context.Context, addr string) error {
	answer, err := reference.FourLetterWord(ctx, addr, "srvr")
	if err == nil && !strings.Contains(answer, "Mode: ") {
		return fmt.Errorf("%s answers %q", addr, answer)
	}
	return err
}

// Kill ends the process at once, as a crash does.
func (s *Server) Kill() {
	if s.apache != nil {
		s.apache.Kill()
		return
	}
	if s.process != nil {
		s.process.Kill()
	}
}

// Stop ends the process as a service manager does.
func (s *Server) Stop(t testing.TB) {
	t.Helper()
	if s.apache != nil {
		s.apache.Stop()
		return
	}
	s.Signal(syscall.SIGTERM)
	if code := s.process.Wait(t); code != 0 {
		t.Fatalf("ZooKeeper ended with %v\n%s", s.process.Cmd.ProcessState, tail(s.Log(), 30))
	}
}

// Signal sends the process a signal.
func (s *Server) Signal(sig syscall.Signal) {
	if s.apache != nil {
		_ = s.apache.Signal(sig)
		return
	}
	_ = s.process.Cmd.Process.Signal(sig)
}

// Word sends a four-letter command, and returns the response.
func (s *Server) Word(t testing.TB, word string) string {
	t.Helper()
	answer, err := reference.FourLetterWord(t.Context(), s.Addr, word)
	if err != nil {
		t.Fatalf("%s: %v", word, err)
	}
	return answer
}

// Pid is the process id.
func (s *Server) Pid() int {
	if s.apache != nil {
		return s.apache.Pid()
	}
	return s.process.Cmd.Process.Pid
}

// ResidentBytes returns the resident memory of the process, or 0 if the system does not report it.
func (s *Server) ResidentBytes() int64 { return kit.ResidentBytes(s.Pid()) }

// CPU returns the processor time of the process, or 0 if the system does not report it.
func (s *Server) CPU() time.Duration { return kit.CPU(s.Pid()) }

// Log is what the process wrote.
func (s *Server) Log() string {
	if s.apache != nil {
		return s.apache.Log()
	}
	return s.log.String()
}

func tail(s string, n int) string {
	lines := strings.Split(s, "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
