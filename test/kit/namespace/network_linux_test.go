package namespace

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"gregor/test/kit"
)

func TestMain(m *testing.M) {
	if !kit.Soak() || Isolated() {
		os.Exit(m.Run())
	}
	code, err := Isolate()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func TestOnlyAnIsolatedProcessGetsANetwork(t *testing.T) {
	own, _ := os.Readlink("/proc/thread-self/ns/net")
	t.Setenv(outerEnv, own)
	if n, err := NewNetwork(0); err == nil {
		n.Close()
		t.Error("got a network in the namespace that the process was to leave, want an error")
	}
}

func TestANetworkDelaysPacketsAndSyncs(t *testing.T) {
	kit.SoakOnly(t)
	const delay = 100 * time.Millisecond
	n := kit.MustGet(NewNetwork(2))
	defer n.Close()
	a, b := n.Hosts[0], n.Hosts[1]
	l := kit.MustGet(b.Listen())
	defer l.Close()
	connect := func(patience time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		conn, err := a.Dial(ctx, "tcp", l.Addr().String())
		if err == nil {
			conn.Close()
		}
		return err
	}

	// A proxy would complete the handshake at once.
	kit.Must(t, n.SetRoundTrip(delay))
	began := time.Now()
	kit.Must(t, connect(kit.Patience))
	if took := time.Since(began); took < delay-2*time.Millisecond {
		t.Errorf("TCP's handshake took %v, want the round trip of %v", took, delay)
	}
	kit.Must(t, n.CutOff(b))
	if connect(3*delay) == nil {
		t.Error("got a connection to a host that is cut off")
	}
	kit.Must(t, n.Heal())
	kit.Must(t, connect(kit.Patience))

	n.SetSyncTime(delay)
	file := filepath.Join(t.TempDir(), "file")
	kit.Must(t, os.WriteFile(file, nil, 0o644))
	cmd := exec.Command("sync", file, file, file)
	began = time.Now()
	kit.Must(t, a.Start(cmd))
	kit.Must(t, cmd.Wait())
	if took := time.Since(began); took < 3*delay || a.Syncs() != 3 || b.Syncs() != 0 {
		t.Errorf("three syncs on the first host took %v, and the hosts counted %d and %d; want %v, 3 and 0",
			took, a.Syncs(), b.Syncs(), 3*delay)
	}
}
