package packages

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gregor/test/kit"
)

// patience is the timeout for a whole script, such as the tutorial.
const patience = 3 * kit.Patience

// Each simulated machine moves one OS thread into new namespaces, which last until that thread
// exits. The main thread never exits, so lock it here to keep machines from using it.
func init() { runtime.LockOSThread() }

// machine is a lightweight container: a root directory with its own mount, network and host name
// namespaces. One OS thread enters these namespaces and starts all of the machine's processes, so
// the rest of the test does not see the mounts.
type machine struct {
	t        *testing.T
	root     string
	uid, gid uint32
	env      []string
	calls    chan func()
}

// newMachine creates a machine whose root directory is unpacked from a tar archive.
func newMachine(t *testing.T, name, archive string) *machine {
	m := &machine{t: t, root: t.TempDir(), calls: make(chan func()), env: []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}}
	check(t, os.Chmod(m.root, 0o755))
	host(t, m.root, `tar --numeric-owner --exclude=./dev -xf "$1"; mkdir -p dev proc; touch dev/null dev/urandom`, archive)
	m.write("/etc/hosts", "127.0.0.1 localhost "+name+"\n")
	go func() {
		runtime.LockOSThread()
		for call := range m.calls {
			call()
		}
	}()
	t.Cleanup(func() { close(m.calls) })
	m.do(func() error {
		return unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWUTS)
	})
	m.do(func() error { return unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "") })
	m.do(func() error { return unix.Sethostname([]byte(name)) })
	m.setUp(
		`mount --bind $1 $1; for f in dev/null dev/urandom; do mount --bind /$f $1/$f; done; mount --bind $1/proc $1/proc; ip link set lo up`)
	return m
}

func (m *machine) do(call func() error) {
	m.t.Helper()
	done := make(chan error)
	m.calls <- func() {
		err := errors.New("the call has ended the test")
		defer func() { done <- err }()
		err = call()
	}
	check(m.t, <-done)
}

// setUp runs a shell script in the machine's namespaces, using the host's programs. The script gets
// the machine's root directory as $1.
func (m *machine) setUp(script string) {
	m.t.Helper()
	m.do(func() error {
		_, err := shell("/", script, m.root)
		return err
	})
}

// write creates an executable file atomically. It uses a child process, because a script cannot be
// executed while the test process has it open for writing (ETXTBSY).
func (m *machine) write(name, text string) {
	host(m.t, "", `mkdir -p "${1%/*}"; printf %s "$2" >"$1.new"; chmod 755 "$1.new"; mv "$1.new" "$1"`, m.root+name, text)
}

// as returns a copy of m that runs commands as the given user.
func (m *machine) as(user string) *machine {
	other := *m
	_, err := fmt.Sscan(m.sh("id -u "+user+"; id -g "+user), &other.uid, &other.gid)
	check(m.t, err)
	return &other
}

type process struct {
	*kit.Process
	t *testing.T
}

// start starts a program as process 1 of its own namespace, so that its children end with it.
func (m *machine) start(args ...string) *process {
	m.t.Helper()
	enter := []string{"--root=" + m.root, "--mount-proc", fmt.Sprint("--setuid=", m.uid), fmt.Sprint("--setgid=", m.gid), "/usr/bin/env"}
	cmd := exec.Command("unshare", append(enter, args...)...)
	cmd.Dir, cmd.Env = "/", m.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID}
	p := &process{t: m.t}
	m.do(func() error {
		p.Process = kit.StartProcess(m.t, cmd)
		return nil
	})
	return p
}

// sh runs a script, which must succeed and print something that matches each pattern.
func (m *machine) sh(script string, patterns ...string) string {
	m.t.Helper()
	p := m.start("sh", "-ec", script)
	p.wait(0)
	for _, pattern := range patterns {
		p.await(pattern)
	}
	return p.Out.String()
}

func (p *process) wait(code int) {
	p.t.Helper()
	select {
	case <-p.Done():
	case <-time.After(patience):
		p.t.Fatalf("%v does not end:\n%s", p.Cmd.Args, p.Out.String())
	}
	if p.Cmd.ProcessState.ExitCode() != code {
		p.t.Fatalf("%v: %v, want %d\n%s", p.Cmd.Args, p.Cmd.ProcessState, code, p.Out.String())
	}
}

func (p *process) stop(code int) {
	p.t.Helper()
	check(p.t, p.Cmd.Process.Signal(unix.SIGTERM))
	p.wait(code)
}

func (p *process) await(pattern string) *process {
	p.t.Helper()
	kit.AwaitMatch(p.t, p.Out.String, pattern)
	return p
}

// produce creates the topic "t" if necessary, and writes one record with the console producer. Here
// and in consume, the broker argument is an address, optionally followed by more command-line
// options.
func (m *machine) produce(broker, record string) {
	m.t.Helper()
	m.sh(fmt.Sprintf(`kafka-topics.sh --create --if-not-exists --topic t --bootstrap-server %s
		echo %s | kafka-console-producer.sh --topic t --bootstrap-server %[1]s`, broker, record))
}

func (m *machine) consume(broker string, records ...string) {
	m.t.Helper()
	m.sh(fmt.Sprintf("kafka-console-consumer.sh --topic t --partition 0 --offset earliest --max-messages %d --bootstrap-server %s",
		len(records), broker),
		"(?m)^"+strings.Join(records, "\n")+"\n")
}

func (m *machine) tutorial() {
	m.t.Helper()
	m.sh("gregor tutorial --short", "Every outcome is as the tutorial says")
}
