package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// TestStartsFast checks that a broker serves within 50 ms of its start on an empty directory. The
// best of several starts counts.
func TestStartsFast(t *testing.T) {
	if kit.Apache() {
		t.Skip("Apache Kafka does not promise it")
	}
	const limit = 50 * time.Millisecond
	kit.Binary(t)
	best := time.Hour
	for try := 0; try < kit.Size(1, 30) && best > limit; try++ {
		start := time.Now()
		s := kit.Start(t, kit.Options{})
		best = min(best, time.Since(start))
		s.Kill()
	}
	kit.AtMost(t, "the fastest start", best, limit)
}

// TestStaysSmall checks that an idle broker's resident memory, including its executable, is below
// 35 MB.
func TestStaysSmall(t *testing.T) {
	if kit.Apache() || runtime.GOOS != "linux" {
		t.Skip("of our broker, on a system that tells the memory of a process")
	}
	const limit = 35_000_000
	// Run a copy of the binary, as an installation would. If the file comes straight from the
	// linker, Linux may map up to 5 MB more of it into the process.
	installed := filepath.Join(t.TempDir(), "gregor")
	if out, err := exec.Command("cp", kit.Binary(t), installed).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	resident := kit.Start(t, kit.Options{Binary: installed}).ResidentBytes()
	t.Logf("idle, the process holds %.1f MB", float64(resident)/1e6)
	if resident <= 0 || resident >= limit {
		t.Errorf("idle, the process holds %d bytes, want some, and less than %d", resident, limit)
	}
}

// TestEndsOnSIGTERM stops a broker while a client's fetch is waiting for records. The broker must
// exit quickly, and write .kafka_cleanshutdown.
func TestEndsOnSIGTERM(t *testing.T) {
	s := kit.Start(t, kit.Options{})
	kit.CreateTopic(t, s.Addr, "open", 1)
	c := kit.Client(t, s.Addr, kgo.ConsumeTopics("open"), kgo.FetchMaxWait(time.Hour))
	kit.Produce(t, c, &kgo.Record{Topic: "open", Value: []byte("v")})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go c.PollFetches(ctx)
	start := time.Now()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if !kit.Apache() {
		kit.AtMost(t, "the end", time.Since(start), 5*time.Second)
	}
	if !exists(filepath.Join(s.Dir, ".kafka_cleanshutdown")) {
		t.Error("no marker of a clean end")
	}
}

// TestEndsWhileStarting sends SIGTERM to a broker at various moments during startup. The broker
// must exit without an error, and the next start must succeed.
func TestEndsWhileStarting(t *testing.T) {
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our start, by a signal")
	}
	s := kit.Start(t, kit.Options{})
	kit.CreateTopic(t, s.Addr, "before", 3)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	for delay := range 20 {
		args := []string{"server-start", filepath.Join(s.Dir+".config", "server.properties")}
		if delay%2 == 1 {
			args = []string{"up", "--data", s.Dir, "--port", fmt.Sprint(s.Port)}
		}
		p := kit.StartProcess(t, exec.Command(kit.Binary(t), args...))
		<-time.After(time.Duration(delay) * 2 * time.Millisecond)
		p.Cmd.Process.Signal(syscall.SIGTERM)
		// If SIGTERM arrives before the process has installed its handler, the signal kills it.
		// That is acceptable.
		if code := p.Wait(t); code != 0 && p.Cmd.ProcessState.String() != "signal: terminated" {
			t.Errorf("told to end after %d ms, it ended with %v\n%s", delay*2, p.Cmd.ProcessState, p.Out.String())
		}
	}
	s.Restart(t)
	if result := kit.Tool(kit.Context(t), t, "", "topics", "--list", "--bootstrap-server", s.Addr); result.Stdout != "before\n" {
		t.Errorf("topics afterwards: %q %s", result.Stdout, result.Stderr)
	}
}

// A second broker starts on the directory or the port of a running broker. It must fail with an
// error that names the running broker's process id.
func TestSecondStartIsRefused(t *testing.T) {
	if kit.Apache() {
		t.Skip("the message is ours")
	}
	s := kit.Start(t, kit.Options{})
	for what, args := range map[string][]string{
		"directory": {"--override", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", kit.FreePort(t)), "--override", "log.dirs=" + s.Dir},
		"port":      {"--override", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", s.Port), "--override", "log.dirs=" + t.TempDir()},
	} {
		ctx := kit.Context(t)
		result := kit.Tool(ctx, t, "", "server-start",
			append([]string{filepath.Join(kit.Root(), "config", "server.properties")}, args...)...)
		text := result.Stdout + result.Stderr
		if result.Code == 0 || !strings.Contains(text, fmt.Sprint(s.Pid())) && runtime.GOOS == "linux" {
			t.Errorf("a second start on the same %s: exit code %d, and no word of process %d:\n%s", what, result.Code, s.Pid(), text)
		}
	}
	// The first broker still works.
	kit.CreateTopic(t, s.Addr, "still-there", 1)
}

// TestForeignDirectoryIsRefused checks that a directory of another node is not touched.
func TestForeignDirectoryIsRefused(t *testing.T) {
	if kit.Apache() {
		t.Skip("the message is ours")
	}
	s := kit.Start(t, kit.Options{})
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	result := kit.Tool(kit.Context(t), t, "", "server-start", filepath.Join(kit.Root(), "config", "server.properties"),
		"--override", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", s.Port),
		"--override", "log.dirs="+s.Dir, "--override", "node.id=5", "--override", "broker.id=5")
	text := result.Stdout + result.Stderr
	if result.Code == 0 || !strings.Contains(text, "5") || !regexp.MustCompile(`\b1\b`).MatchString(text) {
		t.Errorf("exit code %d; the message should name both ids:\n%s", result.Code, text)
	}
}

// TestScripts takes a new user's first steps with the scripts in bin/. It runs `gregor up`, creates
// a topic, produces records, and consumes them in a group.
func TestScripts(t *testing.T) {
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("bin/ is for our broker, and needs a shell")
	}
	root, port, data := kit.Root(), kit.FreePort(t), t.TempDir()
	up := kit.StartProcess(t, exec.Command(filepath.Join(root, "bin", "gregor"), "up", "--data", data, "--port", fmt.Sprint(port)))
	defer func() {
		interrupt(t, up, 10*time.Second)
		if !strings.Contains(up.Out.String(), "kafka-topics") {
			t.Errorf("gregor up does not say what to type next:\n%s", up.Out.String())
		}
	}()
	s := &kit.Server{Addr: fmt.Sprintf("localhost:%d", port)}
	// This can take a while, because in a fresh clone bin/gregor first builds the binary.
	if err := s.Ready(kit.Patience); err != nil {
		t.Fatal(err, up.Out.String())
	}
	run := func(stdin, script string, args ...string) reference.Result {
		t.Helper()
		cmd := exec.CommandContext(kit.Context(t), filepath.Join(root, "bin", script),
			append([]string{"--bootstrap-server", s.Addr}, args...)...)
		var stdout, stderr strings.Builder
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
		if err := cmd.Run(); err != nil {
			t.Errorf("%s %q: %v\n%s%s", script, args, err, stdout.String(), stderr.String())
		}
		return reference.Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
	}
	if got := run("", "kafka-topics.sh", "--create", "--topic", "greetings", "--partitions", "3").
		Stdout; got != "Created topic greetings.\n" {
		t.Errorf("create printed %q", got)
	}
	run("one\ntwo\nthree\nfour\n", "kafka-console-producer.sh", "--topic", "greetings")
	// The console producer spreads the lines over the partitions round-robin.
	if got := run("", "kafka-get-offsets.sh", "--topic", "greetings").
		Stdout; got != "greetings:0:2\ngreetings:1:1\ngreetings:2:1\n" && strings.Count(got, ":1\n") != 2 {
		t.Errorf("four lines in three partitions: %q", got)
	}
	consumed := run("", "kafka-console-consumer.sh",
		"--topic", "greetings", "--from-beginning", "--max-messages", "4", "--group", "readers")
	if len(strings.Fields(consumed.Stdout)) != 4 || !strings.Contains(consumed.Stdout+consumed.Stderr, "Processed a total of 4 messages") {
		t.Errorf("the consumer printed %q, %q", consumed.Stdout, consumed.Stderr)
	}
	if got := run("", "kafka-consumer-groups.sh", "--describe", "--group", "readers").Stdout; strings.Count(got, "greetings") != 3 {
		t.Errorf("the group has\n%s", got)
	}
	if got := run("", "kafka-topics.sh", "--list").Stdout; got != "__consumer_offsets\ngreetings\n" {
		t.Errorf("list printed %q", got)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
