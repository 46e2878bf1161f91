package zk

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

func (w *world) succeeds(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// apacheWorld returns a fixture with the znodes of an Apache Kafka cluster whose controller has
// just stopped.
func apacheWorld(t *testing.T) *world {
	w := newWorld(t)
	for _, n := range [][2]string{{""}, {"/cluster"}, {clusterIDPath, string(zkdata.ClusterIDJSON("abc"))}, {controllerEpochPath, "7"}} {
		_, err := w.plain.Create(w.path(n[0]), []byte(n[1]), 0, openACL)
		w.succeeds(err)
	}
	return w
}

func (w *world) migration(l *link) *Migration {
	m, err := OpenMigration(w.t.Context(), w.options(l))
	w.succeeds(err)
	w.t.Cleanup(m.Close)
	w.succeeds(m.Begin(w.t.Context()))
	return m
}

// manyRecords returns enough metadata records to fill several znodes.
func manyRecords() (records []metadata.Versioned) {
	for range 60 {
		records = append(records, metadata.Versioned{Record: &metadata.ConfigRecord{Name: strings.Repeat("x", 10_000)}})
	}
	return records
}

func TestImportSurvivesLostResponses(t *testing.T) {
	t.Parallel()
	w, l, ctx := apacheWorld(t), newLink(), t.Context()
	m := w.migration(l)
	l.once(loseAnswer, holds(clusterIDPath))
	frozen, err := m.Freeze(ctx)
	w.succeeds(err)
	if _, err := w.plain.Multi(&gozk.CheckVersionRequest{Path: w.path(controllerEpochPath)}); !errors.Is(err, gozk.ErrBadVersion) {
		t.Errorf("a write of the old controller: %v", err)
	}
	if _, err := Connect(ctx, w.options(newLink())); !errors.Is(err, ErrForeign) {
		t.Errorf("a broker before the import: %v", err)
	}
	l.once(loseAnswer, holds(headPath))
	w.succeeds(m.Import(ctx, frozen, nil, manyRecords()))
	leader := w.leader(w.join(1))
	if offset := leader.mustAppend("next"); offset != int64(len(manyRecords())) {
		t.Errorf("the log continues at offset %d", offset)
	}
	if id, err := leader.client.ClusterID(ctx, nil); id != "abc" {
		t.Errorf("cluster id %q: %v", id, err)
	}
	if err := m.Rollback(ctx); !errors.Is(err, ErrMigrated) {
		t.Errorf("rollback after the import: %v", err)
	}
}

func TestImportIsFenced(t *testing.T) {
	// Each function interferes just before the import's last multi request reaches ZooKeeper.
	for name, interfere := range map[string]func(w *world, other *Migration) error{
		"an election": func(w *world, _ *Migration) error {
			_, err := w.plain.Set(w.path(controllerEpochPath), []byte("9"), -1)
			return err
		},
		"another command": func(w *world, other *Migration) error { return other.Begin(w.t.Context()) },
		"a standby stops": func(w *world, _ *Migration) error { return w.plain.Delete(w.path(Standby{}.path()), -1) },
	} {
		t.Run(name, func(t *testing.T) {
			w, l, ctx := apacheWorld(t), newLink(), t.Context()
			m, other := w.migration(l), w.migration(newLink())
			_, err := other.Announce(ctx, Standby{})
			w.succeeds(err)
			frozen, err := m.Freeze(ctx)
			w.succeeds(err)
			l.once(deliver, func(frame []byte) bool { return holds(headPath)(frame) && interfere(w, other) == nil })
			if err := m.Import(ctx, frozen, map[int32]Standby{0: {}}, manyRecords()); err == nil {
				t.Fatal("imported")
			}
			w.succeeds(other.Rollback(ctx))
			w.sync()
			names, _, _ := w.plain.Children(w.chroot)
			if id, _, _ := w.plain.Get(w.path(clusterIDPath)); len(names) != 2 || string(id) != string(zkdata.ClusterIDJSON("abc")) {
				t.Errorf("after the rollback there are %v, and the id %s", names, id)
			}
		})
	}
}
