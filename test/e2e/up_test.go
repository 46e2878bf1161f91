package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// startUp starts `gregor up`. At cleanup it interrupts the process and waits for it, so that the
// brokers exit before their files are removed.
func startUp(t *testing.T, args ...string) *kit.Process {
	t.Helper()
	up := kit.StartProcess(t, exec.Command(kit.Binary(t), append([]string{"up"}, args...)...))
	t.Cleanup(func() {
		// Signal fails if the process has already exited, or if the OS does not support interrupts.
		if err := up.Cmd.Process.Signal(os.Interrupt); err == nil {
			up.Wait(t)
		}
		if t.Failed() {
			t.Log(up.Out.String())
		}
	})
	return up
}

// interrupt checks that a process ends cleanly on Ctrl-C.
func interrupt(t *testing.T, p *kit.Process, limit time.Duration) {
	t.Helper()
	began := time.Now()
	p.Cmd.Process.Signal(os.Interrupt)
	if code := p.Wait(t); code != 0 {
		t.Errorf("Ctrl-C ended it with exit code %d, want 0\n%s", code, p.Out.String())
	}
	kit.AtMost(t, "the end after Ctrl-C", time.Since(began), limit)
}

// TestUpCluster runs `gregor up` with three brokers. It checks the status output, kills one broker
// and restarts it manually, and stops the cluster with Ctrl-C.
func TestUpCluster(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	kit.Needs(t, "pgrep", "kill")
	data := t.TempDir()
	up := startUp(t, "--brokers", "3", "--data", data, "--port", "0")
	seen := 0
	// next waits until the pattern appears in the output, after the previous match.
	next := func(pattern string) {
		t.Helper()
		seen += len(kit.AwaitMatch(t, func() string { return up.Out.String()[seen:] }, `\A(?s:.*?)`+pattern)[0])
	}
	next(`A Kafka cluster of 3 brokers listens at localhost:\d+,localhost:\d+,localhost:\d+`)
	seed := regexp.MustCompile(`localhost:\d+`).FindString(up.Out.String())
	next(`controller \d \| brokers 1 2 3 of 3 \| topics 0 \| under-replicated 0\n`)
	onlyHere(t, seed)
	tool := func(args ...string) string {
		t.Helper()
		r := kit.Tool(kit.Context(t), t, "", "topics", append([]string{"--bootstrap-server", seed}, args...)...)
		if r.Code != 0 {
			t.Errorf("topics %q: %s%s", args, r.Stdout, r.Stderr)
		}
		return r.Stdout
	}
	tool("--create", "--topic", "t", "--partitions", "6")
	next(`topics 1 \| under-replicated 0\n`)

	if r := kit.Tool(kit.Context(t), t, "", "up", "--brokers", "3",
		"--data", data, "--port", "0"); !strings.Contains(r.Stderr, "still runs") {
		t.Errorf("a second start is not refused before it changes the files: %s", r.Stderr)
	}

	// Kill broker 2 by its process id. kafka-server-stop could also stop brokers of other tests on
	// this machine that have the same node id.
	file := filepath.Join(data, "broker-2.properties")
	pid := regexp.MustCompile(`(?m)^(\d+)$`).FindString(run(t, "pgrep", "-f", "server-start "+file))
	if pid == "" {
		t.Fatalf("pgrep finds no process that was started with %s", file)
	}
	run(t, "kill", "-9", pid)
	next(`Broker 2 ended \(signal: killed\)\. The other brokers keep running\. To restart it: \S*bin/kafka-server-start.sh ` +
		regexp.QuoteMeta(file))
	next(`brokers 1 3 of 3 \| topics 1 \| under-replicated 6\n`)
	kit.StartProcess(t, exec.Command(kit.Binary(t), "server-start", file))
	next(`brokers 1 2 3 of 3 \| topics 1 \| under-replicated 0\n`)

	interrupt(t, up, 15*time.Second)
	next(`Stopped\. The data is kept in `)
	for id := 1; id <= 3; id += 2 {
		if !exists(filepath.Join(data, fmt.Sprintf("broker-%d", id), ".kafka_cleanshutdown")) {
			t.Errorf("broker %d did not end cleanly", id)
		}
	}
}

// TestUpSecured creates a cluster with `gregor up --secure`, and then restarts it without the flag.
// Both times the cluster must serve only authenticated clients on this machine. The password must
// not appear in any log or command line.
func TestUpSecured(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	data := t.TempDir()
	admin := filepath.Join(data, "secure", "clients", "admin.properties")
	for _, args := range [][]string{{"--secure", "--brokers", "2", "--port", "0"}, nil} {
		up := startUp(t, append([]string{"--data", data, "--log-level", "INFO"}, args...)...)
		kit.AwaitMatch(t, up.Out.String, `brokers 1 2 of 2 \| topics \d`)
		seed := regexp.MustCompile(`listens at (localhost:\d+)`).FindStringSubmatch(up.Out.String())[1]
		for config, want := range map[string]string{admin: "", "": "TLS"} {
			args := []string{"--bootstrap-server", seed, "--create", "--if-not-exists", "--topic", "t", "--replication-factor", "2"}
			if config != "" {
				args = append(args, "--command-config", config)
			}
			if r := kit.Tool(kit.Context(t), t, "", "topics", args...); (r.Code == 0) != (want == "") ||
				!strings.Contains(r.Stdout+r.Stderr, want) {
				t.Errorf("topics %q: exit code %d, %s%s", args, r.Code, r.Stdout, r.Stderr)
			}
		}
		onlyHere(t, seed)
		text, err := os.ReadFile(admin)
		if err != nil {
			t.Fatal(err)
		}
		password := regexp.MustCompile(`password="(\w+)"`).FindStringSubmatch(string(text))[1]
		if strings.Contains(run(t, "ps", "-eo", "args"), password) {
			t.Error("the password is in the list of processes")
		}
		interrupt(t, up, 15*time.Second)
		if strings.Contains(up.Out.String(), password) {
			t.Error("the password is in the log")
		}
	}
}

// onlyHere checks that the port of addr is not reachable on this machine's external IP addresses.
func onlyHere(t *testing.T, addr string) {
	t.Helper()
	_, port, _ := net.SplitHostPort(addr)
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		ip := a.(*net.IPNet).IP
		if ip.IsLoopback() || ip.IsLinkLocalUnicast() {
			continue
		}
		if conn, err := net.DialTimeout("tcp", net.JoinHostPort(ip.String(), port), time.Second); err == nil {
			conn.Close()
			t.Errorf("port %s can be reached at %s", port, ip)
		}
	}
}

// When `gregor up` is killed, its brokers must shut down cleanly, even though no process reads
// their log output any more.
func TestUpClusterEndsWithItsParent(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command")
	}
	data := t.TempDir()
	up := startUp(t, "--brokers", "2", "--data", data, "--port", "0", "--log-level", "DEBUG")
	kit.AwaitText(t, up.Out.String, "brokers 1 2 of 2")
	up.Kill()
	kit.Until(t, "both brokers have stopped cleanly", func() bool {
		return exists(filepath.Join(data, "broker-1", ".kafka_cleanshutdown")) &&
			exists(filepath.Join(data, "broker-2", ".kafka_cleanshutdown"))
	})
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, _ := exec.CommandContext(kit.Context(t), name, args...).Output()
	return string(out)
}

// When `gregor up` says that it is ready, the topics of --topic exist. A later start keeps them.
func TestUpCreatesTopicsWithOverriddenDefaults(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	for _, brokers := range []string{"1", "2"} {
		cluster := []string{"--brokers", brokers, "--data", t.TempDir(), "--port", "0"}
		up := startUp(t, append(cluster, "--topic", "a:3", "--topic", "b", "--override", "num.partitions=2")...)
		seed := kit.AwaitMatch(t, up.Out.String, `listens at \S*(localhost:\d+);`)[1]
		const want = "a:0:0\na:1:0\na:2:0\nb:0:0\nb:1:0\n"
		if got := kit.MustTool(t, "get-offsets", "--bootstrap-server", seed, "--topic", "a|b"); got != want {
			t.Errorf("%s brokers: got the partitions %q, want %q", brokers, got, want)
		}
		interrupt(t, up, kit.Patience)

		up = startUp(t, append(cluster, "--topic", "a:5", "--topic", "c.d", "--topic", "c_d")...)
		if code := up.Wait(t); code != 1 {
			t.Errorf("%s brokers: exit code %d after a refused topic, want 1", brokers, code)
		}
		kit.AwaitMatch(t, up.Out.String, `(?s)keeps its 3 partitions.*c.d has 1 partition.*cannot create the topic c_d`)
	}
}
