package listeners

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// newSet returns a Set with the default settings, on the ports and the disk of this machine.
func newSet(t *testing.T) *Set {
	t.Helper()
	v, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(Options{
		Live: config.NewLive(v),
		Disk: vfs.OS{},
		Listen: func(ctx context.Context, addr string) (net.Listener, error) {
			return new(net.ListenConfig).Listen(ctx, "tcp", addr)
		},
		Intercept: func(_ string, l net.Listener) net.Listener { return l },
		Fail:      func(err error) { t.Error(err) },
		Logger:    slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestErrorNamesTheHolderOfAPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	_, err = newSet(t).listen(t.Context(), []config.Listener{
		{Name: "FREE", Host: "127.0.0.1", Protocol: "PLAINTEXT"},
		{Name: "TAKEN", Host: "127.0.0.1", Port: port, Protocol: "PLAINTEXT"},
	})
	if !errors.Is(err, ErrPortInUse) {
		t.Fatalf("error: %v", err)
	}
	want := []string{fmt.Sprintf("TAKEN://127.0.0.1:%d", port), "listeners", fmt.Sprint(port + 1)}
	if runtime.GOOS == "linux" {
		want = append(want, fmt.Sprintf("process %d (", os.Getpid()), os.Args[0])
	}
	for _, s := range want {
		if !strings.Contains(err.Error(), s) {
			t.Errorf("%v, want %q", err, s)
		}
	}
}

func TestListenErrorsAreExplained(t *testing.T) {
	for _, c := range []struct {
		l    config.Listener
		want string
	}{
		{config.Listener{Name: "A", Host: "no-such-host.invalid", Protocol: "PLAINTEXT"}, "cannot be resolved"},
		{config.Listener{Name: "A", Host: "192.0.2.1", Protocol: "PLAINTEXT"}, "must be an address of this machine"},
	} {
		list, err := newSet(t).listen(t.Context(), []config.Listener{c.l})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.l, err, c.want)
		}
		closeAll(list)
	}
}
