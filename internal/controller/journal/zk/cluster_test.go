package zk

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// If ZooKeeper is unreachable, the error must name its address, zookeeper.connection.timeout.ms,
// and the operating system's error.
func TestConnectErrorNamesAddressAndSetting(t *testing.T) {
	addr := fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t))
	_, err := Connect(t.Context(), Options{Connect: addr + "/x", ConnectionTimeout: time.Second})
	if err == nil || !strings.Contains(err.Error(), addr) ||
		!strings.Contains(err.Error(), "zookeeper.connection.timeout.ms") || !strings.Contains(err.Error(), "refused") {
		t.Errorf("error %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err = Connect(ctx, Options{Connect: addr}); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

// Many processes that start at the same time agree on one cluster id, and get different node ids.
func TestConcurrentStartsAgreeOnTheClusterID(t *testing.T) {
	w := newWorld(t)
	var mu sync.Mutex
	ids, clusters := map[int32]bool{}, map[string]bool{}
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			c, err := Connect(t.Context(), w.options(newLink()))
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			cluster, err := c.ClusterID(t.Context(), func() string { return fmt.Sprint("cluster-", i) })
			if err != nil {
				t.Error(err)
			}
			id, err := c.GenerateBrokerID(t.Context(), 1000)
			if err != nil {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			ids[id], clusters[cluster] = true, true
		})
	}
	wg.Wait()
	if len(clusters) != 1 {
		t.Errorf("clusters %v", clusters)
	}
	for id := int32(1001); id <= 1008; id++ {
		if !ids[id] {
			t.Errorf("id %d was not assigned: %v", id, ids)
		}
	}
	if data, _, err := w.plain.Get(w.path("/cluster/id")); err != nil || !strings.HasPrefix(string(data), `{"version":"1","id":"cluster-`) {
		t.Errorf("/cluster/id is %q, %v", data, err)
	}
}

// gregor must refuse to create a cluster in a ZooKeeper chroot that contains Apache Kafka's znodes.
func TestPathOfApacheKafkaIsRefused(t *testing.T) {
	for _, p := range []string{"/controller_epoch", "/brokers/topics/t", "/brokers/ids/1"} {
		w := newWorld(t)
		at := w.chroot
		for part := range strings.SplitSeq(p[1:], "/") {
			_, _ = w.plain.Create(at, nil, 0, gozk.WorldACL(gozk.PermAll))
			at += "/" + part
		}
		if _, err := w.plain.Create(at, []byte("1"), 0, gozk.WorldACL(gozk.PermAll)); err != nil {
			t.Fatal(err)
		}
		if _, err := Connect(t.Context(), w.options(newLink())); !errors.Is(err, ErrForeign) || !strings.Contains(err.Error(), at) {
			t.Errorf("with %s: %v", p, err)
		}
		if found, _, _ := w.plain.Exists(w.path(ownPath)); found {
			t.Error("a cluster was created anyway")
		}
	}
}

func listen(t *testing.T) (metadata.Endpoint, func()) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return metadata.Endpoint{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(l.Addr().(*net.TCPAddr).Port)}, func() { _ = l.Close() }
}

// Registering a broker id in ZooKeeper must fail if a running process has that id. It must succeed
// if that process is dead.
func TestRegisterReplacesOnlyADeadProcess(t *testing.T) {
	w := newWorld(t)
	there, stop := listen(t)
	elsewhere, _ := listen(t)
	a := w.connect(1)
	if err := a.client.Register(t.Context(), BrokerInfo{ID: 1, Endpoints: []metadata.Endpoint{there}, Directory: "dir-a"}); err != nil {
		t.Fatal(err)
	}
	b := w.connect(1)
	another := BrokerInfo{ID: 1, Endpoints: []metadata.Endpoint{elsewhere}, Directory: "dir-b"}
	if err := b.client.Register(t.Context(), another); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), zkdata.Address(there)) {
		t.Errorf("a second process: %v", err)
	}
	owner := func() int64 { return w.stat(brokerPath(1)).EphemeralOwner }
	first := owner()

	// The new process has the same log directory as the old registration. That proves that the old
	// process is dead, even if something answers at its address.
	c := w.connect(1)
	if err := c.client.Register(t.Context(), BrokerInfo{ID: 1, Endpoints: []metadata.Endpoint{elsewhere}, Directory: "dir-a"}); err != nil {
		t.Fatal(err)
	}
	if owner() == first {
		t.Error("the old registration was not replaced")
	}
	// The new process listens on the address of the old registration. That also proves that the old
	// process is dead.
	d := w.connect(1)
	if err := d.client.Register(t.Context(), BrokerInfo{ID: 1, Endpoints: []metadata.Endpoint{elsewhere}}); err != nil {
		t.Fatal(err)
	}
	// The old process also counts as dead if nothing answers at its registered address.
	e := w.connect(2)
	if err := e.client.Register(t.Context(), BrokerInfo{ID: 2, Endpoints: []metadata.Endpoint{there}}); err != nil {
		t.Fatal(err)
	}
	stop()
	f := w.connect(2)
	if err := f.client.Register(t.Context(), BrokerInfo{ID: 2, Endpoints: []metadata.Endpoint{elsewhere}, Directory: "dir-f"}); err != nil {
		t.Fatal(err)
	}
	// A clean end of the session removes the znode.
	f.close()
	if found, _, _ := w.plain.Exists(w.path(brokerPath(2))); found {
		t.Error("the registration is still there")
	}
}

// Another process has registered the same broker id, and there is no way to tell whether it is
// still running. Register must wait until that process's ZooKeeper session ends.
func TestRegisterWaitsForAnUnknownSession(t *testing.T) {
	w := newWorld(t)
	w.session = 4 * time.Second
	a := w.connect(1)
	// Register without an address, so that nobody can probe whether the process is alive.
	if err := a.client.Register(t.Context(), BrokerInfo{ID: 1}); err != nil {
		t.Fatal(err)
	}
	o := w.options(newLink())
	b, err := Connect(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	done := make(chan error, 1)
	go func() { done <- b.Register(t.Context(), BrokerInfo{ID: 1}) }()
	kit.Until(t, "the second process waits or is done", func() bool {
		return len(done) > 0 || strings.Contains(w.logged.String(), "waiting for the end of an earlier session")
	})
	if len(done) > 0 {
		t.Fatalf("Register returned %v while the other session was alive, want it to wait", <-done)
	}
	a.client.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// ZooKeeper is unreachable for longer than the session timeout. The metadata log must work again
// once it is back.
func TestClusterResumesAfterALongOutage(t *testing.T) {
	w := newWorld(t)
	a, b := w.join(1), w.join(2)
	l := w.settled(a, b)
	before := l.engine.Status()
	a.link.set(true, false)
	b.link.set(true, false)
	last := l.mustAppend("while it is away")
	kit.Until(w.t, "both know", func() bool {
		for _, m := range []*member{a, b} {
			m.client.mu.Lock()
			connected := m.client.current != nil && m.client.current.connected
			m.client.mu.Unlock()
			if connected {
				return false
			}
		}
		return true
	})
	if st := l.engine.Status(); st.Leader != before.Leader || st.Epoch != before.Epoch || st.Committed != before.Committed {
		t.Errorf("status %+v, before %+v", st, before)
	}
	a.link.set(false, false)
	b.link.set(false, false)
	w.all(last, a, b)
	if !strings.Contains(a.value(last), "away") {
		t.Errorf("the batch appended meanwhile is %q", a.value(last))
	}
	// Now the outage lasts so long that the ZooKeeper sessions expire.
	for _, m := range []*member{a, b} {
		m.link.set(true, false)
		m.expire()
	}
	l.mustAppend("lost or not")
	a.link.set(false, false)
	b.link.set(false, false)
	kit.Until(w.t, "both have new sessions", func() bool {
		return w.settled(a, b).engine.Status().Epoch > before.Epoch
	})
	w.check()
}

// Sessions and committed batches survive a restart of the server.
func TestLogSurvivesAServerRestart(t *testing.T) {
	w := newWorld(t)
	if w.server == nil {
		t.Skip("this test cannot restart an external ZooKeeper")
	}
	a, b := w.join(1), w.join(2)
	l := w.settled(a, b)
	if err := l.client.Register(t.Context(), BrokerInfo{ID: l.id}); err != nil {
		t.Fatal(err)
	}
	epoch := l.engine.Status().Epoch
	for i := range 3 {
		last := l.mustAppend(fmt.Sprint("before ", i))
		w.stopServer()
		during := l.mustAppend(fmt.Sprint("during ", i))
		w.startServer()
		w.all(during, a, b)
		if !strings.Contains(b.value(last), "before") || !strings.Contains(b.value(during), "during") {
			t.Errorf("offsets %d and %d are %q and %q", last, during, b.value(last), b.value(during))
		}
	}
	if st := w.settled(a, b).engine.Status(); st.Epoch != epoch || st.Leader != l.id {
		t.Errorf("node %d leads in epoch %d, before the restart node %d in epoch %d", st.Leader, st.Epoch, l.id, epoch)
	}
	w.stat(brokerPath(l.id))
	w.check()
}
