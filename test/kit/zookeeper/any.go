package zookeeper

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// Any is the ZooKeeper service for a suite of broker tests. It is gregor's server by default, one
// Apache server with GREGOR_ZOOKEEPER=apache, and three with GREGOR_ZOOKEEPER=ensemble.
type Any struct {
	Connect string // zookeeper.connect

	one *Server
	all *reference.Ensemble
}

// StartAny starts the service with extra key=value configuration lines, and stops it when the test
// ends.
func StartAny(t testing.TB, extra ...string) *Any {
	t.Helper()
	switch which := os.Getenv("GREGOR_ZOOKEEPER"); which {
	case "", "apache":
		one := Start(t, Options{Apache: which == "apache", Extra: extra})
		return &Any{Connect: one.Addr, one: one}
	case "ensemble":
		k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
		if err != nil {
			t.Fatal(err)
		}
		all, err := k.StartEnsemble(t.Context(), 3, reference.ZooKeeperOptions{
			Dir: t.TempDir(), Port: kit.FreePorts(t, 9), Heap: "128m", Extra: extra,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(all.Kill)
		return &Any{Connect: strings.Join(all.Addrs(), ","), all: all}
	default:
		t.Fatalf("GREGOR_ZOOKEEPER=%s: expected nothing, apache or ensemble", which)
		return nil
	}
}

// Kill ends every server at once, as a crash does.
func (a *Any) Kill() {
	if a.one != nil {
		a.one.Kill()
		return
	}
	a.all.Kill()
}

// Restart starts the servers again after Kill, and returns when they serve.
func (a *Any) Restart(t testing.TB) {
	t.Helper()
	if a.one != nil {
		a.one.Restart(t)
		return
	}
	for i := range a.all.Nodes {
		if err := a.all.Restart(t.Context(), i); err != nil {
			t.Fatal(err)
		}
	}
	ctx := kit.Context(t)
	for _, addr := range a.all.Addrs() {
		kit.Eventually(t, func() error { return serves(ctx, addr) })
	}
}

// Signal sends every server a signal.
func (a *Any) Signal(sig syscall.Signal) {
	if a.one != nil {
		a.one.Signal(sig)
		return
	}
	for _, n := range a.all.Nodes {
		_ = n.Signal(sig)
	}
}
