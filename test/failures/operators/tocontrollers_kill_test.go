package operators

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/network/peer"
	"gregor/internal/node/tocontrollers"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

// TestMoveToControllersKilledAtEachStep: wherever the command is killed, its next run gives the
// same result as one that was not killed. That holds for the move, for a rollback of half a move,
// and for a rollback after the controllers have run.
func TestMoveToControllersKilledAtEachStep(t *testing.T) {
	t.Parallel()
	c := startTutorialCluster(t)
	quorum := votersOption(c.brokers...)
	move := doomedMove{Voters: strings.TrimPrefix(quorum, "--voters=")}

	c.killAtEachStep(move, "", func() { migrate(c.brokers, "--rollback --execute", 0, "ZooKeeper is open") })
	c.killAtEachStep(move, movedFile, func() { migrate(c.brokers, quorum+" --execute", 0, "Start node 2") })
	c.topics[0].expectWorking(c.brokers[1])
	c.add("second")
	c.killAtEachStep(doomedMove{Rollback: true}, "", func() {
		migrate(c.brokers, "--rollback --execute", 0, "ZooKeeper is open", "3 topics, 7 partitions, 2 ACLs, 2 SCRAM credentials, 2 quotas")
	})
	c.topics[1].expectWorking(c.brokers[1])
}

// killAtEachStep stops the cluster. From that state it kills the move at its first step, then at
// its second, and so on, and calls finish each time. The directories must always be the same
// afterwards. The cluster is started with fileName and checked after the last time, and after some
// others; in the soak after all.
func (c *tutorialCluster) killAtEachStep(move doomedMove, fileName string, finish func()) {
	t := c.t
	all := append(slices.Clone(c.brokers), c.zooKeeper)
	stop(c.brokers...)
	stop(c.zooKeeper)
	backups := map[string]string{}
	for _, n := range c.brokers {
		move.Files = append(move.Files, n.file())
		if !move.Rollback {
			kit.Must(t, os.RemoveAll(n.path(movedFile)))
		}
	}
	for _, n := range all {
		backups[n.dir] = backUp(t, n.dir)
	}
	var first map[string]string
	for move.KillAt = 1; ; move.KillAt++ {
		for dir, backup := range backups {
			kit.Must(t, os.RemoveAll(dir))
			kit.Must(t, os.CopyFS(dir, os.DirFS(backup)))
		}
		up(c.zooKeeper)
		wasKilled := move.run(t)
		finish()
		got := c.usedFiles()
		if first == nil {
			first = got
		}
		for _, path := range slices.AppendSeq(slices.Collect(maps.Keys(first)), maps.Keys(got)) {
			if got[path] != first[path] {
				t.Fatalf("after a kill at step %d, %s has %q, want %q", move.KillAt, path, got[path], first[path])
			}
		}
		if !wasKilled {
			break
		}
		if kit.Soak() || move.KillAt%16 == 0 {
			c.expectEverything(fileName)
			crash(c.brokers...)
		}
		crash(c.zooKeeper)
	}
	t.Logf("killed at %d steps", move.KillAt-1)
	if move.KillAt < 20 {
		t.Fatalf("the command has only %d steps, so the test does not see them all", move.KillAt-1)
	}
	c.expectEverything(fileName)
}

// usedFiles returns the content of the brokers' directories, without what a start ignores or writes
// again.
func (c *tutorialCluster) usedFiles() map[string]string {
	ignored := regexp.MustCompile(`__cluster_metadata-0\.|\.tmp$|gregor-metadata.checkpoint$`)
	content := map[string]string{}
	for _, n := range c.brokers {
		maps.Copy(content, contentOf(c.t, n.dataDir()))
		meta, err := logfile.ReadMetaProperties(vfs.OS{}, n.dataDir())
		kit.Must(c.t, err)
		content[filepath.Join(n.dataDir(), "meta.properties")] = fmt.Sprint(*meta) // the file also has the time
	}
	maps.DeleteFunc(content, func(path, _ string) bool { return ignored.MatchString(path) })
	return content
}

// doomedMoveVariable makes the test program run a doomedMove instead of the tests.
const doomedMoveVariable = "GREGOR_DOOMED_MOVE"

// doomedMove is a process that does what the command does, and kills itself at one step. The steps
// are each rename and removal of a file, and the moments before and after each write to ZooKeeper.
// In the soak, every change of a file is one.
type doomedMove struct {
	Files    []string
	Voters   string
	Rollback bool
	KillAt   int64
}

func (d doomedMove) run(t *testing.T) (wasKilled bool) {
	order, err := json.Marshal(d)
	kit.Must(t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), doomedMoveVariable+"="+string(order))
	p := kit.StartProcess(t, cmd)
	code := p.Wait(t)
	if p.Out.String() != "" {
		t.Fatalf("the move has failed before step %d: %s", d.KillAt, p.Out.String())
	}
	return code != 0
}

func runDoomedMove(order string) (exitCode int) {
	var d doomedMove
	err := json.Unmarshal([]byte(order), &d)
	if err == nil {
		err = d.execute(context.Background())
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

func (d doomedMove) execute(ctx context.Context) error {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	var steps atomic.Int64
	step := func() {
		if steps.Add(1) >= d.KillAt {
			_ = self.Kill() // if that fails, the test runs into its deadline
			select {}
		}
	}
	disk := &vfs.Fault{FS: vfs.OS{}, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpRename || op == vfs.OpRemove || kit.Soak() && op != vfs.OpOpen && op != vfs.OpRead {
			step()
		}
		return nil
	}}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := peer.DialTCP(ctx, addr)
		if err != nil {
			return nil, err
		}
		return steppingConn{conn, step}, nil
	}
	m, err := tocontrollers.Open(ctx, tocontrollers.Options{Files: d.Files, Voters: d.Voters, Rollback: d.Rollback, FS: disk, Dial: dial})
	if err != nil {
		return err
	}
	defer m.Close()
	_, err = m.Execute(ctx, func(tocontrollers.Step) {})
	return err
}

// steppingConn calls step before and after it sends a multi to ZooKeeper.
type steppingConn struct {
	net.Conn
	step func()
}

func (c steppingConn) Write(frame []byte) (int, error) {
	const multi = 14
	if len(frame) >= 12 && binary.BigEndian.Uint32(frame[8:]) == multi {
		c.step()
		defer c.step()
	}
	return c.Conn.Write(frame)
}
