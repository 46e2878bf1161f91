package faults

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"gregor/test/kit"
)

// TestNetwork tests the simulated network itself: its faults must have the intended effect on
// connections.
func TestNetwork(t *testing.T) {
	needNamespaces(t)
	w := newNetwork(t, 1)
	l, err := net.Listen("tcp", w.hosts[0].addr.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	connect := func() (time.Duration, error) {
		began := time.Now()
		out, err := command(w.hosts[1], "bash", "-c", "exec 3<>/dev/tcp/"+w.hosts[0].addr.String()+"/"+port).CombinedOutput()
		if err != nil {
			t.Logf("%s", out)
		}
		return time.Since(began), err
	}
	if _, err := connect(); err != nil {
		t.Fatal("a whole link:", err)
	}
	w.set(condition{delay: 100 * time.Millisecond}, link{0, 1})
	if took, err := connect(); err != nil || took < 100*time.Millisecond {
		t.Fatalf("a slow link: connected in %v, %v", took, err)
	}
	// Cutting one direction is enough to block a connection, because the reply to the SYN is lost.
	w.set(condition{cut: true}, link{0, 1})
	waiting := kit.StartProcess(t, command(w.hosts[1], "bash", "-c", "exec 3<>/dev/tcp/"+w.hosts[0].addr.String()+"/"+port))
	select {
	case <-waiting.Done():
		t.Fatal("a cut link: the attempt to connect has ended:", waiting.Cmd.ProcessState)
	case <-time.After(500 * time.Millisecond):
	}
	w.heal()
	healed := time.Now()
	if code := waiting.Wait(t); code != 0 { // the retransmitted SYN gets through
		t.Fatalf("a healed link: exit code %d, want 0\n%s", code, &waiting.Out)
	}
	kit.AtMost(t, "a connection over a healed link", time.Since(healed), 10*time.Second)
	if _, err := os.Stat("/proc/self/ns/net"); errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
}
