package namespace

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/test/kit"
)

// SystemPath is the PATH of the servers.
const SystemPath = "/usr/sbin:/usr/bin:/sbin:/bin"

// FirstID is the machine's id for user 0 and group 0 of a rootless set. Id n there is FirstID+n.
const FirstID = 100_000

// Set is a network, mount, PID, IPC and UTS namespace that belong together.
type Set struct {
	// Dir is a temporary directory that the servers may write to, and that everybody may read.
	Dir string

	first    *kit.Process
	pid      string // of the first process
	rootless bool
}

// New creates namespaces whose servers run as the machine's root.
func New(t testing.TB) *Set {
	t.Helper()
	return create(t, false)
}

// NewRootless also creates a user namespace. Its root cannot change the machine's firewall, sysctls
// or cgroups, and can read only the files that everybody can read.
func NewRootless(t testing.TB) *Set {
	t.Helper()
	return create(t, true)
}

// firstProcess prepares the namespaces, and reaps orphans until its input ends. The input is a pipe
// from the test, and the kernel kills a whole PID namespace when its first process ends.
const firstProcess = `mount --make-rprivate /
	mount -t proc proc /proc
	ip link set lo up
	resolver=$(readlink -f /etc/resolv.conf)
	mount -t tmpfs tmpfs /run
	[ -e "$resolver" ] || install -D /dev/null "$resolver" # it was below /run
	mount --bind resolv.conf "$resolver"
	echo ready
	cat
	exit`

func create(t testing.TB, rootless bool) *Set {
	t.Helper()
	// The name of t.TempDir is too long for sockets, and only its owner may enter its parent.
	dir, err := os.MkdirTemp("", "gregor-ns-")
	kit.Must(t, err)
	t.Cleanup(func() { kit.Must(t, os.RemoveAll(dir)) })
	kit.Must(t, os.Chmod(dir, 0o755))
	s := &Set{Dir: dir, rootless: rootless}
	s.WriteFile(t, "resolv.conf", "nameserver 127.0.0.1\n")

	cmd := exec.Command("sh", "-ec", firstProcess)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + SystemPath}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS,
	}
	if rootless {
		kit.Must(t, os.Chown(dir, FirstID, FirstID))
		addUserNamespace(cmd.SysProcAttr)
	}
	_, err = cmd.StdinPipe()
	kit.Must(t, err)
	s.first = kit.StartProcess(t, cmd)
	kit.AwaitMatch(t, s.first.Out.String, "(?m)^ready$")
	s.pid = strconv.Itoa(cmd.Process.Pid)
	return s
}

func addUserNamespace(attr *syscall.SysProcAttr) {
	// The range includes the large ids that OpenShift assigns.
	ids := []syscall.SysProcIDMap{{HostID: FirstID, Size: 2_000_000_000}}
	attr.Cloneflags |= unix.CLONE_NEWUSER
	attr.UidMappings = ids
	attr.GidMappings = ids
	attr.GidMappingsEnableSetgroups = true
	attr.Credential = &syscall.Credential{}
}

// WriteFile writes a file below Dir that everybody may read and run, and returns its path.
func (s *Set) WriteFile(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(s.Dir, name)
	// A child of another test could inherit a file that this process has open, and the file could
	// not be run meanwhile (ETXTBSY). So another process writes it.
	cmd := exec.Command("sh", "-ec", `umask 022; mkdir -p "${0%/*}"; cat >"$0"; chmod 755 "$0"`, path)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("write %s: %v: %s", path, err, out)
	}
	return path
}

// StartServer starts a program in all the namespaces. It gets only the variables HOME, PATH and
// those in env. Use the test that has created the set, because the end of t ends the whole set.
func (s *Set) StartServer(t testing.TB, env []string, program string, args ...string) *kit.Process {
	t.Helper()
	path, err := exec.LookPath(program)
	kit.Must(t, err)
	enter := []string{"--target", s.pid, "--net", "--mount", "--pid", "--ipc", "--uts", "--wd"}
	if s.rootless {
		enter = append(enter, "--user")
	}
	cmd := exec.Command("nsenter", slices.Concat(enter, []string{path}, args)...)
	cmd.Env = append([]string{"HOME=" + s.Dir, "PATH=" + SystemPath}, env...)
	server, err := kit.TryStartProcess(cmd)
	kit.Must(t, err)
	kit.KeepIfFailed(t, filepath.Base(program), server.Out.String)
	t.Cleanup(func() {
		s.first.Kill() // nsenter passes no signal on
		<-server.Done()
	})
	return server
}

// Client returns a command that runs in the network of the servers, with the files and variables of
// the test. It has no proxy, and no name server outside that network.
func (s *Set) Client(ctx context.Context, program string, args ...string) *exec.Cmd {
	enter := []string{
		"--target", s.pid, "--net", "unshare", "--mount",
		"sh", "-ec", `mount --bind "$0/resolv.conf" /etc/resolv.conf; exec "$@"`, s.Dir, program,
	}
	cmd := exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasSuffix(strings.ToLower(name), "_proxy")
	})
	return cmd
}

// Dial connects to a port of localhost in the network of the servers. It suits kgo.Dialer and
// http.Transport.
func (s *Set) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if host != "localhost" && host != "127.0.0.1" {
		return nil, fmt.Errorf("dial %s: a test reaches only localhost in the namespace", address)
	}
	return dialFrom(ctx, "/proc/"+s.pid+"/ns/net", network, "127.0.0.1:"+port)
}
