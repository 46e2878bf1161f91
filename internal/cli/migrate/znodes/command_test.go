package znodes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gozk "github.com/go-zookeeper/zk"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node"
	"gregor/internal/zookeeper"
	"gregor/test/kit"
)

// site simulates a stopped Apache Kafka cluster with two brokers. It consists of their znodes and
// data directories.
type site struct {
	t     *testing.T
	root  string
	addrs [2]string
}

func newSite(t *testing.T) *site {
	zoo, err := zookeeper.Start(t.Context(), zookeeper.Config{
		DataDir: t.TempDir(), ClientPortAddress: "127.0.0.1", TickTime: time.Second, PreAllocBytes: -1,
	}, nil)
	kit.Must(t, err)
	t.Cleanup(func() { _ = zoo.Close(context.Background()) })
	conn, _, err := gozk.Connect([]string{zoo.Addr().String()}, time.Minute, gozk.WithLogger(log.New(io.Discard, "", 0)))
	kit.Must(t, err)
	defer conn.Close()
	for _, line := range []string{
		"/cluster", `/cluster/id {"version":"1","id":"abc"}`, "/controller_epoch 3", "/brokers", "/brokers/topics",
		orders + ` {` + ordersID + `,"partitions":{"0":[0,1]}}`,
	} {
		path, data, _ := strings.Cut(line, " ")
		_, err := conn.Create(path, []byte(data), 0, gozk.WorldACL(gozk.PermAll))
		kit.Must(t, err)
	}
	s := &site{t: t, root: t.TempDir()}
	for id := range s.addrs {
		s.addrs[id] = fmt.Sprint("127.0.0.1:", kit.FreePort(t))
		s.write(id, "data/meta.properties", fmt.Sprintf("version=0\ncluster.id=abc\nbroker.id=%d\n", id))
		s.write(id, "server.properties", fmt.Sprintf("zookeeper.connect=%s\nlisteners=PLAINTEXT://%s\nlog.dirs=%s\n",
			zoo.Addr(), s.addrs[id], filepath.ToSlash(s.path(id, "data"))))
	}
	return s
}

func (s *site) path(id int, name string) string { return filepath.Join(s.root, fmt.Sprint(id), name) }

func (s *site) write(id int, name, text string) {
	kit.Must(s.t, os.MkdirAll(filepath.Dir(s.path(id, name)), 0o755))
	kit.Must(s.t, os.WriteFile(s.path(id, name), []byte(text), 0o644))
}

// migrate runs the migration command in the background. The returned function waits for a text in
// the command's output. When the command ends, "exit CODE" is appended to that output.
func (s *site) migrate(ctx context.Context, args ...string) (says func(string)) {
	out, err := os.CreateTemp(s.root, "output")
	kit.Must(s.t, err)
	go func() {
		defer out.Close()
		fmt.Fprintln(out,
			"exit", Command().Exec(ctx, append(args, "--config", s.path(0, "server.properties")), tool.IO{Out: out, Err: out}))
	}()
	return func(want string) {
		s.t.Helper()
		kit.Eventually(s.t, func() error {
			if text, _ := os.ReadFile(out.Name()); !strings.Contains(string(text), want) {
				return fmt.Errorf("%q is missing in\n%s", want, text)
			}
			return nil
		})
	}
}

func (s *site) start(id int) <-chan error {
	props, err := config.ReadProperties(s.path(id, "server.properties"))
	kit.Must(s.t, err)
	v, _, err := config.ParseBroker(props)
	kit.Must(s.t, err)
	result, started := make(chan error, 1), make(chan *node.Node, 1)
	go func() {
		n, err := node.Start(s.t.Context(), node.Options{Config: v})
		result <- err
		started <- n
	}()
	s.t.Cleanup(func() {
		if n := <-started; n != nil {
			_ = n.Close(context.Background())
		}
	})
	return result
}

func TestInterruptedMigrationCanBeContinued(t *testing.T) {
	s := newSite(t)
	running, err := vfs.OS{}.Lock(s.path(1, "data/.lock"))
	kit.Must(t, err)
	ctx, interrupt := context.WithCancel(t.Context())
	says := s.migrate(ctx, "--execute")
	says("Step 2")
	first, second := s.start(0), s.start(1)
	says("to stop: broker 1\n")
	// gregor leaves the brokers' ports free as long as a Kafka broker still runs. Occupy one now,
	// so that the migration cannot finish.
	port, err := net.Listen("tcp", s.addrs[0])
	kit.Must(t, err)
	kit.Must(t, running.Close())
	kit.Eventually(t, func() error {
		c, err := net.Dial("tcp", s.addrs[1])
		if err != nil {
			return err
		}
		return c.Close()
	})
	interrupt()
	says("--rollback goes back.\nexit 130")
	kit.Eventually(t, func() error { // the port must be free again for Apache Kafka's broker
		l, err := net.Listen("tcp", s.addrs[1])
		if err != nil {
			return err
		}
		return l.Close()
	})
	running, err = vfs.OS{}.Lock(s.path(1, "data/.lock"))
	kit.Must(t, errors.Join(err, port.Close()))
	s.migrate(t.Context(), "--execute", "--stop-timeout-ms", "1")("(--stop-timeout-ms)\nexit 1")

	says = s.migrate(t.Context(), "--execute")
	says("to stop: broker 1\n")
	s.write(1, "data/.kafka_cleanshutdown", "")
	kit.Must(t, running.Close())
	says("broker 0 did not shut down cleanly; it checks its logs, and others lead its partitions where they can\n  Imported")
	says("exit 0")
	kit.Must(t, errors.Join(<-first, <-second))
	s.migrate(t.Context(), "--execute")("already belongs to gregor")
}

func TestCheckReportsProblemsOfTheLocalBroker(t *testing.T) {
	s := newSite(t)
	s.migrate(t.Context())("exit 0")
	s.migrate(t.Context(), "--override", "log.dirs="+t.TempDir())("run gregor on the machine of")
	s.migrate(t.Context(), "--override", "remote.log.storage.system.enable=true")("gregor would not start")
	s.write(0, "data/orders-0/00000000000000000000.log", strings.Repeat("\x00", 11)+"\x16crc!\x01")
	s.write(0, "data/orders-0/partition.metadata", "version: 0\ntopic_id: Iyx2snSsQ8SOSeOurSWRZQ")
	says := s.migrate(t.Context(), "--execute", "--override", "inter.broker.protocol.version=2.6-IV0")
	for _, want := range []string{"records of format 1", "another topic id", "too old", "3 problems above\nexit 1"} {
		says(want)
	}
	if err := <-s.start(1); !errors.Is(err, zk.ErrForeign) {
		t.Errorf("a start without a migration: %v", err)
	}
}
