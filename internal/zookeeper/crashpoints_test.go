package zookeeper

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/zookeeper/proto"
	"gregor/test/kit"
)

// The power fails at each disk operation in turn, during writes, snapshots and purges. All
// acknowledged changes must survive, and the tree must match the digests in the log.
func TestPowerFailureAtAnyPointLosesNothing(t *testing.T) {
	t.Logf("seed %d", kit.Seed())
	total := crashAt(t, -1, nil)
	if total < 70 {
		t.Fatalf("only %d changes", total)
	}
	// Try each of the first 40 disk operations, which cover the startup, and then take growing
	// steps.
	for n := 0; n < total; n += 1 + n/40 {
		crashAt(t, n, nil)
		crashAt(t, n, rand.New(rand.NewPCG(uint64(n), 7+kit.Seed())))
	}
	for n := 0; n < total; n += 1 + n/10 {
		killAt(t, n)
	}
}

// killAt kills the server after n disk writes, and restarts it. Clients read from the restarted
// server, and then the power fails. After another restart, the server must still have all the data
// that the clients read.
func killAt(t *testing.T, n int) {
	t.Helper()
	ts := &testServer{t: t, cfg: testConfig(), logs: &kit.Buffer{}}
	ts.powered(vfstest.NewMem(nil))
	ts.cfg.SnapCount, ts.cfg.PreAllocBytes = 20, -1
	whole := ts.fs
	var changes atomic.Int64
	ts.fs = &vfs.Fault{FS: ts.disk, Hook: func(op vfs.Op, _ string) error {
		if op.Changes() && changes.Add(1) > int64(n) {
			return errPower
		}
		return nil
	}}
	if s, err := start(context.Background(), ts.cfg, slog.New(slog.DiscardHandler), ts.fs); err == nil {
		churn(s, map[string]string{})
		ts.Server = s
		_ = ts.stop()
	}
	ts.disk.Kill()
	// Stop injecting faults. Also prevent snapshots, which could make unsynced data durable by
	// chance.
	ts.fs, ts.cfg.SnapCount = whole, 10_000
	ts.start()
	defer func() { ts.stop() }()
	children := func() string {
		p := ts.session(60000)
		defer p.Close()
		return fmt.Sprint(proto.NewDecoder(p.must(&proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: "/"})).Strings())
	}
	seen := children()
	ts.crash()
	if now := children(); now != seen {
		t.Fatalf("change %d: %s, clients have seen %s", n, now, seen)
	}
}

// crashAt simulates a power failure after n disk writes, or none if n is negative, and checks the
// recovery. It returns the number of writes that the server attempted.
func crashAt(t *testing.T, n int, rnd *rand.Rand) int {
	t.Helper()
	disk := vfstest.NewMem(nil)
	var mu sync.Mutex
	changes := 0
	fsys := &vfs.Fault{FS: disk, Hook: func(op vfs.Op, _ string) error {
		if !op.Changes() {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		changes++
		switch {
		case n < 0 || changes <= n:
			return nil
		case changes == n+1 && op == vfs.OpWrite:
			return &vfs.ShortWrite{N: 50, Err: errPower}
		}
		return errPower
	}}
	cfg := testConfig()
	cfg.SnapCount, cfg.PurgeInterval = 20, time.Millisecond
	acked := map[string]string{}
	logs := &kit.Buffer{}
	if s, err := start(context.Background(), cfg, slog.New(slog.NewTextHandler(logs, nil)), fsys); err == nil {
		churn(s, acked)
		ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
		defer cancel()
		_ = s.Close(ctx)
	}
	mu.Lock()
	total := changes
	mu.Unlock()

	after, err := start(context.Background(), cfg, slog.New(slog.NewTextHandler(logs, nil)), disk.CrashSectors(rnd))
	if err != nil {
		t.Fatalf("change %d: %v", n, err)
	}
	ts := &testServer{Server: after, t: t}
	defer ts.stop()
	if after.counters.digestMismatches.Load() > 0 {
		t.Fatalf("change %d: digests differ\n%s", n, logs.String())
	}
	p := ts.session(60000)
	defer p.Close()
	for path, data := range acked {
		h, body := p.do(&proto.GetDataRequest{Path: path})
		switch {
		case data == "" && h.Err != proto.NoNode, data != "" && h.Err != proto.OK:
			t.Fatalf("change %d: %s: %v", n, path, h.Err)
		case data != "" && !strings.HasPrefix(string(proto.NewDecoder(body).Buffer()), data[:1]):
			t.Fatalf("change %d: %s: %q, want %q", n, path, body, data)
		}
	}
	return total
}

// churn creates, changes and deletes znodes, and returns early if the server fails. In acked it
// records the acknowledged data of each path, or "" for an acknowledged deletion. A znode may hold
// newer data than recorded, but that data starts with the same letter.
func churn(s *Server, acked map[string]string) {
	nc, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		return
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(kit.Patience))
	p := &peer{Conn: nc}
	hello := (&proto.ConnectRequest{TimeoutMs: 60000, Password: make([]byte, 16)}).Append(nil)
	if _, err := nc.Write(append([]byte{0, 0, 0, byte(len(hello))}, hello...)); err != nil {
		return
	}
	if _, err := p.read(); err != nil {
		return
	}
	for i := range 25 {
		path, gone := fmt.Sprintf("/n%d", i), fmt.Sprintf("/g%d", i)
		var b []byte
		for _, r := range []proto.Request{
			create(path, "a"), create(gone, "b"), setData(path, "abc"), &proto.DeleteRequest{Path: gone, Version: -1},
			create(path+"/kid", "k"),
		} {
			b = p.encode(b, r)
		}
		if _, err := nc.Write(b); err != nil {
			return
		}
		for k := range 5 {
			b, err := p.read()
			if err != nil || proto.NewDecoder(b).ReplyHeader().Err != proto.OK {
				return
			}
			switch k {
			case 0, 2:
				acked[path] = "a"
			case 3:
				acked[gone] = ""
			case 4:
				acked[path+"/kid"] = "k"
			}
		}
	}
}
