package zk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/internal/controller/journal"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// holds returns a filter that matches the multi requests that contain path.
func holds(path string) func([]byte) bool {
	return func(frame []byte) bool { return opOf(frame) == opMultiCode && bytes.Contains(frame, []byte(path)) }
}

// A leader whose ZooKeeper session has expired cannot append. A new election must follow, and the
// node must register its broker again in a new session.
func TestLeaderWithAnExpiredSessionIsReplaced(t *testing.T) {
	w := newWorld(t)
	a, b := w.join(1), w.join(2)
	for _, m := range []*member{a, b} {
		if err := m.client.Register(t.Context(), BrokerInfo{ID: m.id}); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		l := w.settled(a, b)
		epoch := l.engine.Status().Epoch
		registered := w.stat(brokerPath(l.id))
		l.expire()
		kit.Until(w.t, "the leader knows", func() bool {
			_, err := l.append("after")
			return isNotLeader(err)
		})
		kit.Until(w.t, "registered again", func() bool {
			found, stat, _ := w.plain.Exists(w.path(brokerPath(l.id)))
			return found && stat.EphemeralOwner != registered.EphemeralOwner
		})
		if now := w.settled(a, b).engine.Status().Epoch; now <= epoch {
			t.Errorf("epoch %d after %d", now, epoch)
		}
	}
	w.check()
}

func (w *world) stat(p string) *gozk.Stat {
	w.t.Helper()
	w.sync()
	found, stat, err := w.plain.Exists(w.path(p))
	if err != nil || !found {
		w.t.Fatalf("znode %s: %v, %v", p, found, err)
	}
	return stat
}

// Nothing is appended after the end of a session, even if the engine is busy.
func TestBusyLeaderStopsAppendingAtExpiry(t *testing.T) {
	w := newWorld(t)
	a := w.join(1)
	w.leader(a)
	epoch := a.engine.Status().Epoch
	a.events.mu.Lock() // blocks the engine in its next call to the handler
	if err := a.engine.Append(epoch, 0, 1, [][]byte{{1}}); err != nil {
		t.Fatal(err)
	}
	kit.Until(w.t, "the engine hands it over", func() bool { return a.engine.Status().Committed == 1 })
	a.client.mu.Lock()
	s := a.client.current
	a.client.mu.Unlock()
	a.expire()
	<-s.over
	err := a.engine.Append(epoch, 1, 1, [][]byte{{2}})
	a.events.mu.Unlock()
	if !isNotLeader(err) {
		t.Errorf("after the end of the session: %v", err)
	}
	w.settled(a)
	w.check()
}

// A leader that was paused and replaced cannot write when it continues, whether or not the new
// leader has written at the same offset.
func TestPausedLeaderCannotWrite(t *testing.T) {
	for _, c := range []struct{ sessionEnds, written bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("session ends %v, written %v", c.sessionEnds, c.written), func(t *testing.T) {
			w := newWorld(t)
			members := []*member{w.join(1), w.join(2), w.join(3)}
			for range 3 {
				a := w.settled(members...)
				others := without(a, members...)
				a.link.set(false, true)
				lost := a.mustAppend("while it is held up")
				if c.sessionEnds {
					a.expire()
				} else {
					for _, m := range others {
						m.engine.PeerEnded(a.id)
					}
				}
				l := w.leader(others...)
				if c.written {
					l = w.settled(others...)
					for i := range 5 {
						w.all(l.mustAppend(fmt.Sprint("of the new leader ", i)), others...)
					}
				}
				// The paused leader does not know that it was replaced, and tries to append.
				if !a.leads() {
					t.Fatal("the paused leader already knows that it was replaced, so this tests nothing")
				}
				a.mustAppend("more")
				a.link.set(false, false)
				kit.Until(w.t, "the old leader follows", func() bool { return !a.leads() && a.engine.Status().Leader == l.id })
				last := l.mustAppend("after")
				w.all(last, members...)
				if v := a.value(lost); strings.Contains(v, "held up") {
					t.Fatalf("offset %d is %q: it was written by a former leader", lost, v)
				}
			}
			w.check()
		})
	}
}

// The connection breaks during a multi, before or after ZooKeeper has received it.
func TestWriteSurvivesABrokenConnection(t *testing.T) {
	for _, c := range []struct {
		name string
		fits func([]byte) bool
	}{
		{"election", holds(controllerPath + "\x00")}, {"append", holds(headPath)}, {"part", holds(logPath)},
	} {
		for _, v := range []verdict{loseAnswer, loseIt} {
			t.Run(fmt.Sprint(c.name, " ", v), func(t *testing.T) {
				w := newWorld(t)
				a := w.connect(1)
				if c.name == "election" {
					a.link.once(v, func(f []byte) bool {
						return opOf(f) == opMultiCode && bytes.Contains(f, []byte(`"brokerid"`))
					})
				}
				a.open()
				b := w.join(2)
				w.leader(a, b)
				for i := range 5 {
					l := w.leader(a, b)
					if c.name != "election" {
						l.link.once(v, c.fits)
					}
					last := l.mustAppend(fmt.Sprint("value ", i))
					if i%2 == 0 && c.name == "part" {
						last = l.mustAppend(strings.Repeat("x", 2<<20) + strconv.Itoa(i))
					}
					w.all(last, a, b)
				}
				if st := w.leader(a, b).engine.Status(); st.Epoch != 1 {
					t.Errorf("epoch %d: a broken connection must not cause an election", st.Epoch)
				}
				w.check()
			})
		}
	}
}

// A leader is replaced without waiting for its ZooKeeper session to expire in two cases:
//   - Another node learns that the leader's process has died.
//   - A new process starts with the leader's node id.
func TestDeadLeaderIsReplacedAtOnce(t *testing.T) {
	w := newWorld(t)
	a := w.join(1)
	w.leader(a)
	b := w.join(2)
	w.all(a.mustAppend("of the first"), a, b)
	kit.Until(w.t, "the leader is known", func() bool { return b.engine.Status().Leader == 1 })
	b.engine.PeerEnded(2)
	b.engine.PeerEnded(7)
	b.engine.Campaign()
	w.all(a.mustAppend("nobody is gone"), a, b)
	if b.leads() {
		t.Fatal("a running leader was replaced")
	}
	a.kill()
	b.engine.PeerEnded(1)
	w.leader(b)
	w.all(b.mustAppend("of the second"), b)
	b.kill()
	b2 := w.join(2)
	w.leader(b2)
	w.all(b2.mustAppend("of the second again"), b2)

	// A process with the leader's id but different log directories must not take over just by
	// starting. The old leader counts as dead only once the new process has registered.
	c := w.connect(2)
	c.directory = "another"
	c.open()
	for i := range 20 {
		w.all(b2.mustAppend(fmt.Sprint("still there ", i)), b2, c)
	}
	if c.leads() || c.engine.Status().Leader != -1 {
		t.Fatalf("a second process with the same id took over: %+v", c.engine.Status())
	}
	b2.kill()
	if err := c.client.Register(t.Context(), BrokerInfo{ID: 2}); err != nil {
		t.Fatal(err)
	}
	w.leader(c)
	w.all(c.mustAppend("of the third"), c)
	w.check()
}

// If the metadata log in ZooKeeper is reverted to an older state, the journal must stop, so that no
// committed batch is overwritten.
func TestOlderHeadStopsTheJournal(t *testing.T) {
	w := newWorld(t)
	a, b := w.join(1), w.join(2)
	l := w.settled(a, b)
	old, _, err := w.plain.Get(w.path(headPath))
	if err != nil {
		t.Fatal(err)
	}
	w.all(l.mustAppend("later"), a, b)
	if _, err := w.plain.Set(w.path(headPath), old, -1); err != nil {
		t.Fatal(err)
	}
	_, _ = l.append("on what is gone")
	for _, m := range []*member{a, b} {
		kit.Until(w.t, "an end", func() bool { return m.failure() != nil })
		if err := m.failure(); !is(err, journal.ErrCorrupt) || !strings.Contains(err.Error(), "is older than before") {
			t.Errorf("failed with %v", err)
		}
	}
}

// Somebody deletes or overwrites /controller or /controller_epoch by hand. After each edit, the
// metadata log must accept appends again.
func TestLogSurvivesEditsOfTheControllerZnodes(t *testing.T) {
	w := newWorld(t)
	members := []*member{w.join(1), w.join(2), w.join(3)}
	w.all(w.leader(members...).mustAppend("first"), members...)
	for i, meddle := range []func() error{
		func() error { return w.plain.Delete(w.path(controllerPath), -1) },
		func() error { _, err := w.plain.Set(w.path(controllerEpochPath), []byte("41"), -1); return err },
		func() error { _, err := w.plain.Set(w.path(controllerEpochPath), []byte("nonsense"), -1); return err },
		func() error { return w.plain.Delete(w.path(controllerEpochPath), -1) },
		func() error { _, err := w.plain.Set(w.path(controllerPath), []byte("nonsense"), -1); return err },
	} {
		l := w.leader(members...)
		epoch := l.engine.Status().Epoch
		if err := meddle(); err != nil {
			t.Fatal(err)
		}
		// The edit may trigger an election, in which an append can be lost. So keep trying.
		kit.Until(w.t, fmt.Sprintf("meddling %d is over", i), func() bool {
			l := w.leader(members...)
			turns := l.turns()
			last, err := l.append(fmt.Sprint("meddled ", i))
			if err != nil {
				return false
			}
			kit.Until(w.t, "an outcome", func() bool { return l.has(last) || !l.leads() || l.turns() != turns })
			return l.has(last)
		})
		if now := w.leader(members...).engine.Status().Epoch; now < epoch {
			t.Errorf("epoch %d after %d", now, epoch)
		}
	}
	w.all(w.leader(members...).mustAppend("last"), members...)
	w.check()

	if err := w.plain.Delete(w.path(headPath), -1); err != nil {
		t.Fatal(err)
	}
	_, _ = w.leader(members...).append("into the void")
	for _, m := range members {
		kit.Until(w.t, "the end", func() bool {
			_ = w.plain.Delete(w.path(controllerPath), -1)
			return m.failure() != nil
		})
		if err := m.failure(); !strings.Contains(err.Error(), headPath) {
			t.Errorf("failed with %v, but the error does not name the znode", err)
		}
	}
}

// When the leader resigns, another node takes over, and has every batch that was appended.
func TestResignHandsOverAllAppends(t *testing.T) {
	w := newWorld(t)
	a := w.join(1)
	w.leader(a)
	if err := a.engine.Resign(t.Context()); err != nil || !a.leads() {
		t.Fatalf("alone: %v", err)
	}
	b := w.join(2)
	for _, m := range []*member{a, b} {
		if err := m.client.Register(t.Context(), BrokerInfo{ID: m.id}); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.engine.Resign(t.Context()); err != nil || b.leads() {
		t.Fatalf("resigning on a node that does not lead: %v", err)
	}
	for i := range 200 {
		a.mustAppend(fmt.Sprint("value ", i))
	}
	last := make(chan int64, 1)
	// Keep appending until an append is refused, as a controller would.
	go func() {
		for i := 0; ; i++ {
			if _, err := a.append(fmt.Sprint("meanwhile ", i)); err != nil {
				if !isNotLeader(err) {
					t.Error(err)
				}
				a.events.mu.Lock()
				defer a.events.mu.Unlock()
				last <- a.events.next - 1
				return
			}
		}
	}()
	if err := a.engine.Resign(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.leader(b)
	w.all(<-last, a, b) // including what was appended after Resign
	w.all(b.mustAppend("on"), a, b)
	w.check()
}

// TestRandomFaultsLoseNoCommittedBatch causes random faults, chosen by a seed: connections break or
// pause, sessions expire, processes are reported as dead, /controller is deleted, nodes stop and
// start.
func TestRandomFaultsLoseNoCommittedBatch(t *testing.T) {
	seed := kit.Seed()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	w := newWorld(t)
	members := []*member{w.join(1), w.join(2), w.join(3)}
	written := map[int64]string{} // batches that a leader reported as committed
	next := 0
	steps := kit.Size(30, 60)
	for step := range steps {
		m := members[r.IntN(len(members))]
		switch r.IntN(14) {
		case 0:
			m.link.cut()
		case 1:
			m.link.set(false, true)
		case 2:
			_ = m.link.expire(firstServer(w))
		case 3:
			m.engine.PeerEnded(m.engine.Status().Leader)
		case 4:
			_ = w.plain.Delete(w.path(controllerPath), -1)
		case 5:
			m.link.once(verdict(r.IntN(3)), holds(headPath))
		case 6:
			m.link.set(true, false)
		case 7:
			i := int(m.id) - 1
			m.kill()
			for _, o := range members {
				o.link.set(false, false)
			}
			members[i] = w.join(m.id)
		}
		if step%5 == 4 {
			for _, o := range members {
				o.link.set(false, false)
			}
			w.settled(members...)
		}
		for _, m := range members {
			for range r.IntN(4) {
				next++
				text := fmt.Sprintf("value %d of node %d", next, m.id)
				if next%17 == 0 {
					text += strings.Repeat("x", maxZnodeBytes+r.IntN(maxZnodeBytes))
				}
				_, _ = m.append(text) // fails unless m is the leader
			}
			m.events.mu.Lock()
			for offset, v := range m.events.values {
				written[offset] = v
			}
			m.events.mu.Unlock()
		}
	}
	for _, m := range members {
		m.link.judge(nil)
		m.link.set(false, false)
	}
	l := w.settled(members...)
	end := l.engine.Status().Committed - 1
	fresh := w.join(9)
	w.all(end, append(members, fresh)...)
	for offset, v := range written {
		if got := fresh.value(offset); got != v {
			t.Errorf("offset %d was committed as %.60q and is now %.60q", offset, v, got)
		}
	}
	t.Logf("%d offsets, %d batches were committed, epoch %d", end+1, next, l.engine.Status().Epoch)
	w.check()
	for _, m := range members {
		if err := m.failure(); err != nil {
			t.Error(err)
		}
	}
}

func TestWatchesFireAfterAReconnect(t *testing.T) {
	m := newWorld(t).connect(1)
	s, err := m.client.live(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	n, err := s.getW(t.Context(), "/brokers")
	if err != nil {
		t.Fatal(err)
	}
	m.link.cut()
	select {
	case event := <-n.watch:
		if event.Type != gozk.EventNodeDataChanged {
			t.Errorf("the watch reports %v, want a change of the data", event)
		}
	case <-time.After(kit.Patience):
		t.Error("the watch did not fire")
	}
}
