package client

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/zookeeper"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"
)

// events records the events that a watcher receives.
type events struct {
	mu  sync.Mutex
	all []string
}

func (e *events) add(v Event) {
	e.mu.Lock()
	e.all = append(e.all, strings.TrimPrefix(v.String(), "WatchedEvent "))
	e.mu.Unlock()
}

func (e *events) await(t *testing.T, want string) {
	t.Helper()
	kit.Eventually(t, func() error {
		e.mu.Lock()
		defer e.mu.Unlock()
		if got := strings.Join(e.all, "\n"); !strings.HasSuffix(got, want) {
			return fmt.Errorf("events\n%s\nwant at last\n%s", got, want)
		}
		return nil
	})
}

func startServer(t *testing.T, dir string, port int) *zookeeper.Server {
	t.Helper()
	s, err := zookeeper.Start(t.Context(), zookeeper.Config{DataDir: dir, ClientPortAddress: "localhost", ClientPort: port}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// After the server restarts, the client reconnects. Its session, its ephemeral znodes and its
// watches must all still work.
func TestClientReconnects(t *testing.T) {
	dir := t.TempDir()
	s := startServer(t, dir, 0)
	_, text, _ := net.SplitHostPort(s.Addr().String())
	port, _ := strconv.Atoi(text)
	events := new(events)
	c, err := Dial(t.Context(), "localhost:"+text, 30*time.Second, new(secure.Dialer).Dial, events.add)
	if err != nil {
		t.Fatal(err)
	}
	call := func(req proto.Request) proto.Reply {
		t.Helper()
		for {
			reply, err := c.Call(t.Context(), req)
			if err == nil {
				return reply
			}
			if err != proto.ConnectionLoss {
				t.Fatalf("%s: %v", req.Op(), err)
			}
		}
	}
	call(&proto.CreateRequest{Type: proto.OpCreate, Path: "/mine", ACL: proto.OpenACL(), Flags: proto.ModeEphemeral})
	call(&proto.GetDataRequest{Path: "/mine", Watch: true})
	c.Watch(DataWatch, "/mine")
	call(&proto.AddWatchRequest{Path: "/", Mode: proto.WatchPersistent})
	c.Watch(PersistentWatch, "/")
	call(&proto.AuthRequest{Scheme: "digest", Auth: []byte("u:p")})
	events.await(t, "state:SyncConnected type:None path:null")

	if err := s.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	events.await(t, "state:Disconnected type:None path:null")
	s = startServer(t, dir, port)
	defer func() {
		if err := s.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	if r := call(&proto.WhoAmIRequest{}).(*proto.WhoAmIReply); len(r.IDs) != 2 {
		t.Errorf("after the restart the session is %v", r.IDs)
	}
	call(&proto.SetDataRequest{Path: "/mine", Version: -1})
	events.await(t, "state:SyncConnected type:None path:null\nstate:SyncConnected type:NodeDataChanged path:/mine")
	call(&proto.CreateRequest{Type: proto.OpCreate, Path: "/more", ACL: proto.OpenACL()})
	events.await(t, "state:SyncConnected type:NodeChildrenChanged path:/")
	if r := call(&proto.GetEphemeralsRequest{Prefix: "/"}).(*proto.ChildrenReply); len(r.Children) != 1 {
		t.Errorf("ephemeral nodes %v", r.Children)
	}
	c.Close()
	events.await(t, "state:Closed type:None path:null")
	if _, err := c.Call(t.Context(), &proto.WhoAmIRequest{}); err != ErrNotConnected {
		t.Errorf("after the end: %v", err)
	}
}

// If the server sends garbage or nothing at all, the client reports a lost connection. A bogus
// length prefix must not make it allocate unbounded memory.
func TestBadServerCausesConnectionLoss(t *testing.T) {
	for name, answer := range map[string][]byte{
		"length": {0xff, 0xff, 0xff, 0xff, 1, 2, 3},
		"large":  {0x03, 0xff, 0xff, 0xff, 1, 2, 3},
		"short":  {0, 0, 0, 2, 1, 2},
		"http":   []byte("HTTP/1.1 400 Bad Request\r\n\r\n"),
		"none":   nil,
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "localhost:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				for {
					conn, err := l.Accept()
					if err != nil {
						return
					}
					_, _ = conn.Write(answer)
					_ = conn.Close()
				}
			}()
			c, err := Dial(t.Context(), l.Addr().String(), time.Second, new(secure.Dialer).Dial, func(Event) {})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if _, err := c.Call(t.Context(), &proto.WhoAmIRequest{}); err != proto.ConnectionLoss {
				t.Errorf("%v, want a lost connection", err)
			}
		})
	}
}

func TestCheckPathUsesZooKeepersMessages(t *testing.T) {
	for path, want := range map[string]string{
		"/": "", "/a/b": "", "/a.b": "", "/..a": "", "/a..": "", "/...": "", "/ä/€": "",
		"": "Path length must be > 0", "a": "Path must start with / character", "/a/": "Path must not end with / character",
		"//a":     `Invalid path string "//a" caused by empty node name specified @1`,
		"/a//b":   `Invalid path string "/a//b" caused by empty node name specified @3`,
		"/.":      `Invalid path string "/." caused by relative paths not allowed @1`,
		"/a/../b": `Invalid path string "/a/../b" caused by relative paths not allowed @4`,
		"/a/./b":  `Invalid path string "/a/./b" caused by relative paths not allowed @3`,
		"/a\x00":  "Invalid path string \"/a\x00\" caused by null character not allowed @2",
		"/a\x1f":  "Invalid path string \"/a\x1f\" caused by invalid character @2",
		"/😀":      `Invalid path string "/😀" caused by invalid character @1`,
	} {
		got := ""
		if err := CheckPath(path); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %s, want %s", path, got, want)
		}
	}
}
