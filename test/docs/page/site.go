package page

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/process"
	"gregor/test/kit"
)

// Site is an installation of gregor with its own ports and directories. Its methods take commands,
// files and addresses as the manual writes them.
type Site struct {
	Dir string   // where commands run; it has bin/ and config/
	Env []string // the whole environment of the commands
	// Timeout is how long the test waits for a command to end. The default is kit.Patience.
	Timeout time.Duration

	t            *testing.T
	portOffset   int
	replacements []replacement
}

// NewSite installs gregor in a temporary directory. All its processes end with the test.
func NewSite(t *testing.T) *Site {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the commands of the manual run only on Linux, where kafka-server-stop.sh can always tell installations apart")
	}
	kit.Needs(t, "bash")
	s := &Site{t: t, Dir: t.TempDir(), Timeout: kit.Patience, portOffset: claimPorts(t)}
	s.Env = []string{
		"PATH=" + s.Path("bin") + ":" + os.Getenv("PATH"),
		"HOME=" + s.Path("/home/reader"),
		"TMPDIR=" + s.Path("/tmp/"),
		"AWS_EC2_METADATA_DISABLED=true",
	}
	for _, dir := range []string{"bin", "/home/reader", "/tmp/"} {
		s.check(os.MkdirAll(s.Path(dir), 0o755))
	}
	// Copy with cp. If this process wrote the file, a child of a parallel test could inherit the
	// open descriptor, and executing the file would fail with ETXTBSY.
	s.check(exec.Command("cp", kit.Binary(t), s.Path("bin/gregor")).Run())
	t.Cleanup(s.KillAll)
	s.Sh("gregor links")
	s.check(fs.WalkDir(os.DirFS(kit.Root()), "config", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			s.Write(name, Read(t, name))
		}
		return err
	}))
	return s
}

// AvoidFullDisk keeps the site's /tmp in memory if the machine's disk is over three quarters full.
// The tools would rightly note a nearly full disk, which the pages do not show. It must be called
// before a node starts.
func (s *Site) AvoidFullDisk() {
	s.t.Helper()
	free, total, err := vfs.OS{}.FreeBytes(s.Dir)
	s.check(err)
	if free > total/4 {
		return
	}
	inMemory, err := os.MkdirTemp("/dev/shm", "gregor-docs-")
	s.check(err)
	s.t.Cleanup(func() {
		s.KillAll()
		s.check(os.RemoveAll(inMemory))
	})
	tmp := filepath.Clean(s.Path("/tmp/"))
	s.check(os.Remove(tmp))
	s.check(os.Symlink(inMemory, tmp))
}

func (s *Site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Path translates a path in the manual to the path in this site.
func (s *Site) Path(name string) string {
	switch {
	case strings.HasPrefix(name, s.Dir):
		return name
	case filepath.IsAbs(name):
		return filepath.Join(s.Dir, "root", name)
	}
	return filepath.Join(s.Dir, name)
}

// Write creates a file and its directory. In the lines, it replaces the manual's example ports,
// hosts and paths with those of this installation.
func (s *Site) Write(name string, lines ...string) {
	s.t.Helper()
	s.check(os.MkdirAll(filepath.Dir(s.Path(name)), 0o755))
	s.check(os.WriteFile(s.Path(name), []byte(s.Localize(strings.Join(lines, "\n"))+"\n"), 0o600))
}

// Append adds lines to a file. In a properties file they override earlier ones.
func (s *Site) Append(name string, lines ...string) {
	s.t.Helper()
	before, err := os.ReadFile(s.Path(name))
	s.check(err)
	s.check(os.WriteFile(s.Path(name), fmt.Appendln(before, s.Localize(strings.Join(lines, "\n"))), 0o600))
}

// QuickGroups are settings with which the first group or transaction of a cluster starts sooner.
const QuickGroups = `group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
share.coordinator.state.topic.num.partitions=3`

// Node adds settings to a properties file and starts a node with it. It does not wait.
func (s *Site) Node(file string, settings ...string) *Job {
	s.t.Helper()
	s.Append(file, QuickGroups)
	s.Append(file, settings...)
	return s.Background("bin/kafka-server-start.sh " + file)
}

// Broker starts config/server.properties, which is node 1 on localhost:9092, and waits until it
// serves.
func (s *Site) Broker(settings ...string) *Job {
	s.t.Helper()
	return s.Node("config/server.properties", settings...).Serves()
}

// Cluster starts the nodes 1 to 3 of config/kraft, on localhost:9092 to 9094, and waits until they
// serve.
func (s *Site) Cluster(settings ...string) (nodes []*Job) {
	s.t.Helper()
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, s.Node(fmt.Sprintf("config/kraft/server%d.properties", id), settings...))
	}
	for _, node := range nodes {
		node.Serves()
	}
	s.AwaitBrokers(9092, 9093, 9094)
	return nodes
}

// AwaitBrokers waits until each of the given brokers lists all the others. The ports are those that
// the manual's examples use, such as 9092.
func (s *Site) AwaitBrokers(ports ...int) {
	s.t.Helper()
	var listed []string
	for _, port := range ports {
		listed = append(listed, fmt.Sprintf(" %d ", port))
	}
	for _, port := range ports {
		s.Background(fmt.Sprint("kafka-cluster.sh list-endpoints --bootstrap-server localhost:", port)).Until(listed...)
	}
}

// Topic creates a topic on localhost:9092 with the default replication factor, and writes the
// records to it.
func (s *Site) Topic(name string, partitions int, records ...string) {
	s.t.Helper()
	target := " --bootstrap-server localhost:9092 --topic " + name
	s.Sh(fmt.Sprint("kafka-topics.sh --create --partitions ", partitions, target))
	s.Background("kafka-topics.sh --describe" + target).Until("Leader:")
	if len(records) > 0 {
		s.Background("kafka-console-producer.sh" + target).Type(records...).Exits(0)
	}
}

// KillAll kills the processes that run this installation's program, also those started with
// -daemon, and waits for their end.
func (s *Site) KillAll() {
	s.t.Helper()
	program, err := filepath.EvalSymlinks(s.Path("bin/gregor"))
	s.check(err)
	kit.Eventually(s.t, func() error {
		all, err := process.List()
		for _, running := range all {
			if running.Program == program {
				kill(running.Pid)
				err = fmt.Errorf("%v still runs", running.Args)
			}
		}
		return err
	})
}

func kill(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill() // the process may have exited already
	}
}
