package interop

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// kazooVersion is the version of kazoo, a Python client for ZooKeeper. The tests install it on
// first use, next to Apache Kafka's jars.
const kazooVersion = "2.11.0"

// TestKazoo runs kazoo's recipes against our server and Apache's, and compares what they print.
func TestKazoo(t *testing.T) {
	t.Parallel()
	python := pythonWith(t, "kazoo=="+kazooVersion)
	ours, apache := zkPair(t, zookeeper.Options{})
	run := func(s *zookeeper.Server) []string {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, python, "python/kazoo_recipes.py", s.Addr).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", s.Addr, err, out)
		}
		return strings.Split(string(out), "\n")
	}
	differ(t, run(ours), run(apache))
}

// goClient connects with the go-zookeeper library, and returns the connection and its event
// channel.
func goClient(t *testing.T, addr string) (*zk.Conn, <-chan zk.Event) {
	t.Helper()
	c, events, err := zk.Connect([]string{addr}, 10*time.Second, zk.WithLogInfo(false), zk.WithLogger(silent{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	awaitState(t, events, zk.StateHasSession)
	return c, events
}

type silent struct{}

func (silent) Printf(string, ...any) {}

func awaitState(t *testing.T, events <-chan zk.Event, want zk.State) {
	t.Helper()
	for {
		if e := kit.Receive(t, want.String(), events); e.Type == zk.EventSession && e.State == want {
			return
		}
	}
}

// TestGoZooKeeper tests the server with go-zookeeper, the client library that gregor's brokers use.
// It covers locks, multi operations, watches, and a session that survives a kill -9 of the server.
func TestGoZooKeeper(t *testing.T) {
	t.Parallel()
	s := zookeeper.Start(t, zookeeper.Options{Apache: kit.Apache()})
	a, events := goClient(t, s.Addr)
	b, _ := goClient(t, s.Addr)
	open := zk.WorldACL(zk.PermAll)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(a.Create("/go", nil, 0, open))

	// At most one client may hold the lock at a time.
	var inside, most, entered int
	var work sync.WaitGroup
	for range 4 {
		c, _ := goClient(t, s.Addr)
		work.Go(func() {
			for range 5 {
				l := zk.NewLock(c, "/go/lock", open)
				if err := l.Lock(); err != nil {
					t.Error(err)
					return
				}
				inside++
				most = max(most, inside)
				entered++
				inside--
				if err := l.Unlock(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	work.Wait()
	if most != 1 || entered != 20 {
		t.Errorf("%d at once in the lock, %d in all", most, entered)
	}

	if _, err := a.Multi(&zk.CreateRequest{Path: "/go/m", Acl: open}, &zk.SetDataRequest{Path: "/go/m", Data: []byte("1"), Version: 0},
		&zk.CheckVersionRequest{Path: "/go/m", Version: 1}); err != nil {
		t.Error(err)
	}
	results, err := a.Multi(&zk.DeleteRequest{Path: "/go/m", Version: -1},
		&zk.CheckVersionRequest{Path: "/go", Version: 5}, &zk.DeleteRequest{Path: "/go/none", Version: -1})
	codes := ""
	for _, r := range results {
		codes += fmt.Sprint(r.Error, "; ")
	}
	if err != zk.ErrBadVersion || codes != "<nil>; zk: version conflict; zk: unknown error: -2; " &&
		codes != "<nil>; zk: version conflict; unknown error: -2; " {
		t.Errorf("a multi that fails: %v: %s", err, codes)
	}

	// The session and its ephemeral znodes must survive a server restart. So must the watches,
	// which the client registers again.
	must(a.Create("/go/e", nil, zk.FlagEphemeral, open))
	_, _, there, err := a.GetW("/go/m")
	must(nil, err)
	_, _, children, err := a.ChildrenW("/go")
	must(nil, err)
	_, _, notThere, err := a.ExistsW("/go/later")
	must(nil, err)
	session := a.SessionID()
	s.Kill()
	awaitState(t, events, zk.StateDisconnected)
	s.Restart(t)
	awaitState(t, events, zk.StateHasSession)
	if a.SessionID() != session {
		t.Errorf("the session was %#x and is %#x", session, a.SessionID())
	}
	kit.Eventually(t, func() error { _, _, err := b.Exists("/go/e"); return err })
	if ok, stat, err := b.Exists("/go/e"); err != nil || !ok || stat.EphemeralOwner != session {
		t.Errorf("the session's node: %v, %+v, %v", ok, stat, err)
	}
	kit.Eventually(t, func() error { _, err := b.Set("/go/m", []byte("after"), -1); return err })
	kit.Eventually(t, func() error { _, err := b.Create("/go/later", nil, 0, open); return err })
	var heard []string
	for _, ch := range []<-chan zk.Event{there, children, notThere} {
		e := kit.Receive(t, fmt.Sprintf("a watch after %q", heard), ch)
		heard = append(heard, fmt.Sprint(e.Type, " ", e.Path))
	}
	if want := []string{"EventNodeDataChanged /go/m", "EventNodeChildrenChanged /go",
		"EventNodeCreated /go/later"}; !slices.Equal(heard, want) {
		t.Errorf("heard %q, want %q", heard, want)
	}
	a.Close()
	kit.Eventually(t, func() error {
		ok, _, err := b.Exists("/go/e")
		if err == nil && ok {
			err = fmt.Errorf("the node outlived its session")
		}
		return err
	})
}
