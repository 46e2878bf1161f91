package interop

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
	zk "gregor/test/kit/zookeeper"
)

// zkLongSessionMs is a session timeout that does not end during a test, so that ephemeral nodes
// stay.
const zkLongSessionMs = 600_000

// zkStartOn starts a ZooKeeper server on a data directory. A low snapCount makes the server write
// several snapshots during a test.
func zkStartOn(t *testing.T, data string, apache bool) *zk.Server {
	t.Helper()
	o := zkTimeless("snapCount=400", fmt.Sprint("maxSessionTimeout=", zkLongSessionMs))
	o.Apache, o.Data = apache || kit.Apache(), data
	return zk.Start(t, o)
}

// zkDump reads the whole znode tree through a client connection, and returns it as lines of text.
func zkDump(t *testing.T, s *zk.Server) (lines []string) {
	t.Helper()
	c, err := zk.Dial(s.Addr, zk.Hello{TimeoutMs: 10_000})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, auth := range []string{"ann:secret", "super:secret"} {
		if m, err := c.Do(zk.Auth("digest", []byte(auth))); err != nil || m.Err != 0 {
			t.Fatal(m, err)
		}
	}
	var walk func(path string)
	walk = func(path string) {
		var names []string
		line := path
		for _, r := range []zk.Request{
			zk.Read(zk.OpGetData, path, false), zk.Named(zk.OpGetACL, path), zk.Read(zk.OpGetChildren, path, false),
		} {
			m, err := c.Do(r)
			if err != nil {
				t.Fatal(path, err)
			}
			line += fmt.Sprintf(" %d ", m.Err)
			if r.Op == zk.OpGetChildren {
				names = zk.Strings(m.Body)
				line += fmt.Sprintf("%q", names)
			} else {
				line += fmt.Sprintf("%x", m.Body)
			}
		}
		lines = append(lines, line)
		for _, name := range names {
			walk(strings.TrimSuffix(path, "/") + "/" + name)
		}
	}
	walk("/")
	if m, err := c.Do(zk.Bare(zk.OpCloseSession)); err != nil || m.Err != 0 {
		t.Fatal(m, err)
	}
	return lines
}

// zkHistory has two clients send random writes to a server. It returns one of the clients, which is
// still connected and owns ephemeral znodes.
func zkHistory(t *testing.T, s *zk.Server, seed uint64, ops int) (left *zk.Conn) {
	t.Helper()
	side := &side{t: t, server: s, conns: map[string]*zkConn{}}
	g := &zkRandom{side, rand.New(rand.NewPCG(seed, 1)), []string{"a", "b"}}
	for _, name := range g.names {
		side.connect(name, zkLongSessionMs)
		side.do(name, zk.Auth("digest", []byte("ann:secret")))
	}
	for range ops {
		side.do(g.names[g.r.IntN(2)], g.write())
	}
	side.do("a", createOf(fmt.Sprintf("/left-%d", seed), zk.Ephemeral))
	side.do("b", createOf(fmt.Sprintf("/gone-%d", seed), zk.Ephemeral))
	side.do("a", zk.Multi(zk.OpMulti, create(fmt.Sprintf("/multi-%d", seed)),
		createOf(fmt.Sprintf("/multi-%d/e", seed), zk.EphemeralSequential), zk.Delete("/none", -1)))
	side.do("a", zk.Multi(zk.OpMulti, create(fmt.Sprintf("/multi-%d", seed)),
		createOf(fmt.Sprintf("/multi-%d/e", seed), zk.EphemeralSequential)))
	side.do("a", zk.Create(zk.OpCreate2, fmt.Sprintf("/anns-%d", seed), []byte("x"), []zk.ACL{entry(zk.PermAll, "auth", "")}, 0, 0))
	side.bye("b")
	return side.conns["a"].Conn
}

// TestZooKeeperFiles runs gregor's ZooKeeper server and Apache ZooKeeper alternately on one data
// directory, with a kill -9 in between. Each must recover the other's sessions and all znodes,
// including their stats.
func TestZooKeeperFiles(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	seed := kit.Seed()
	t.Logf("GREGOR_SEED=%d", seed)
	var before []string
	var session *zk.Conn
	apache := false
	for round := range kit.Size[uint64](3, 5) {
		s := zkStartOn(t, data, apache)
		if before != nil {
			zkSame(t, fmt.Sprintf("round %d, opened by Apache: %v", round, apache), before, zkDump(t, s))
			c, err := zk.Dial(s.Addr, zk.Hello{TimeoutMs: 10_000, Session: session.Session, Password: session.Password})
			if err != nil {
				t.Fatalf("round %d, Apache: %v: the session is lost: %v", round, apache, err)
			}
			if m, err := c.Do(zk.Bare(zk.OpCloseSession)); err != nil || m.Err != 0 {
				t.Fatal(m, err)
			}
			_ = c.Close()
			for _, line := range zkDump(t, s) {
				if strings.HasPrefix(line, fmt.Sprintf("/left-%d ", seed+round-1)) {
					t.Errorf("round %d: a node outlived its session: %s", round, line)
				}
			}
		}
		session = zkHistory(t, s, seed+round, 500)
		before = zkDump(t, s)
		s.Kill()
		apache = !apache
	}
	t.Logf("%d nodes at the end", len(before))
}

// TestZooKeeperDamage damages a ZooKeeper data directory. gregor's server and Apache ZooKeeper each
// open a copy, and must recover the same data.
func TestZooKeeperDamage(t *testing.T) {
	t.Parallel()
	t.Logf("GREGOR_SEED=%d", kit.Seed())
	for _, apache := range kit.Size([]bool{true}, []bool{false, true}) {
		t.Run(map[bool]string{false: "written by ours", true: "written by Apache's"}[apache], func(t *testing.T) {
			root := t.TempDir()
			data := filepath.Join(root, "data")
			s := zkStartOn(t, data, apache)
			zkHistory(t, s, kit.Seed()+7, 1100)
			s.Kill()
			tear := func(dir string) { zkCut(t, zkNewest(t, dir, "log."), 400) }
			empty := func(dir string) { zkTruncate(t, zkNewest(t, dir, "snapshot."), 0) }
			flip := func(dir string) { zkFlip(t, zkNewest(t, dir, "snapshot."), 10) }
			for _, damage := range []struct {
				name string
				do   [2]func(version2 string) // [0] damages gregor's copy, and [1] Apache's
			}{
				{"torn log", [2]func(string){tear, tear}},
				{"empty snapshot", [2]func(string){empty, empty}},
				// Apache ZooKeeper gets an empty snapshot instead of a corrupt one. It would keep
				// parts of a corrupt snapshot after rejecting it, and might then fail to serve some
				// znodes.
				{"snapshot with a wrong byte", [2]func(string){flip, empty}},
			} {
				var dumps [2][]string
				for i, apache := range []bool{false, true} {
					copied := filepath.Join(root, fmt.Sprint(damage.name, i))
					if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
						t.Fatal(err)
					}
					damage.do[i](filepath.Join(copied, "version-2"))
					opened := zkStartOn(t, copied, apache)
					dumps[i] = zkDump(t, opened)
					opened.Kill()
				}
				zkSame(t, damage.name, dumps[1], dumps[0])
				t.Logf("%s: %d nodes", damage.name, len(dumps[0]))
			}
		})
	}
}

func zkSame(t *testing.T, what string, want, got []string) {
	t.Helper()
	if slices.Equal(want, got) {
		return
	}
	shown := 0
	for _, one := range []struct {
		who      string
		its, not []string
	}{{"want", want, got}, {"got ", got, want}} {
		for _, line := range one.its {
			shown++
			if !slices.Contains(one.not, line) && shown < 1000 {
				t.Errorf("%s, of %d nodes wanted and %d there:\n  %s %s", what, len(want), len(got), one.who, line)
				shown += 300
			}
		}
		shown = 0
	}
}

func zkNewest(t *testing.T, dir, prefix string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	name := ""
	for _, e := range entries {
		if n := e.Name(); strings.HasPrefix(n, prefix) && (len(n) > len(name) || len(n) == len(name) && n > name) {
			name = n
		}
	}
	if name == "" {
		t.Fatalf("no %s* in %s", prefix, dir)
	}
	return filepath.Join(dir, name)
}

// zkCut truncates a file so that it loses the last n bytes of its data. Preallocated zeros at the
// end of the file do not count as data.
func zkCut(t *testing.T, file string, n int64) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	end := int64(len(b))
	for end > 0 && b[end-1] == 0 {
		end--
	}
	zkTruncate(t, file, max(0, end-n))
}

func zkTruncate(t *testing.T, file string, n int64) {
	t.Helper()
	if err := os.Truncate(file, n); err != nil {
		t.Fatal(err)
	}
}

func zkFlip(t *testing.T, file string, at int) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-at] ^= 0xff
	if err := os.WriteFile(file, b, 0o644); err != nil {
		t.Fatal(err)
	}
}
