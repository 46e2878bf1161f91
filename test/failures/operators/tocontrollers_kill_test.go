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

// gregor migrate is killed at each of its steps, and then run again. The result must equal that of
// an uninterrupted run. The test covers:
//   - the migration from ZooKeeper to KRaft
//   - the rollback of a partial migration
//   - the rollback after the KRaft controllers have run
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

// killAtEachStep stops the cluster and backs up its directories. For each step of the migration, it
// then:
//  1. restores the backup
//  2. runs the migration, and kills it at that step
//  3. calls finish, which must leave the same files every time
//
// After some of the steps, including the last, it also starts the cluster from the properties file
// fileName and checks it. A soak run does that after every step.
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

// usedFiles returns the contents of the files in the brokers' data directories. It omits files that
// a broker ignores or rewrites at startup.
func (c *tutorialCluster) usedFiles() map[string]string {
	ignored := regexp.MustCompile(`__cluster_metadata-0\.|\.tmp$|gregor-metadata.checkpoint$`)
	content := map[string]string{}
	for _, n := range c.brokers {
		maps.Copy(content, contentOf(c.t, n.dataDir()))
		meta, err := logfile.ReadMetaProperties(vfs.OS{}, n.dataDir())
		kit.Must(c.t, err)
		// Compare only the parsed values, because the file also contains a timestamp.
		content[filepath.Join(n.dataDir(), "meta.properties")] = fmt.Sprint(*meta)
	}
	maps.DeleteFunc(content, func(path, _ string) bool { return ignored.MatchString(path) })
	return content
}

// doomedMoveVariable is an environment variable. If it is set, the test binary runs no tests.
// Instead it starts a migration and kills itself partway through.
const doomedMoveVariable = "GREGOR_DOOMED_MOVE"

// doomedMove describes a child process that does the work of gregor migrate, and kills itself at
// step number KillAt. These count as steps:
//   - each rename or removal of a file (in soak tests, every change to a file)
//   - the moments before and after each write to ZooKeeper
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

// steppingConn calls the step function before and after it sends a multi request (a transaction) to
// ZooKeeper.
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
