package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Apache Kafka's kafka-configs changes a setting by writing a znode and a change notification. A
// client may change the same setting through the admin API before the notification is processed.
// The notification must not undo that later request, even days later and under another controller.
// The controller stores two things in ZooKeeper to prevent that:
//
//   - The current zxid, for each setting that the request changes. Older notifications skip that
//     setting.
//   - The znode's outdated value, marked as already seen (the baseline). kafka-configs writes that
//     value again whenever it changes another key, which must not count as a change. A really new
//     value differs from the baseline, and is applied.

// overtaking is a snapshot of config znodes. It is taken just before clients' config requests are
// handled ahead of older change notifications that still wait in ZooKeeper. If a tool changes a
// znode after the snapshot, its change wins over the requests.
type overtaking struct {
	f        *fence
	zxid     int64
	before   *metadata.Image
	entities []overtakenEntity
}

type overtakenEntity struct {
	baseline baseline
	// actual describes the values that the znode of the user or broker contained.
	actual     fingerprints
	unreadable bool
}

// beginOvertaking is called before clients' config requests are handled while older change
// notifications still wait in ZooKeeper. It reads the current zxid and the znodes of the given
// users and brokers. With these, overtaking.record later keeps the notifications from undoing the
// requests. The caller must hold m.ordering until after that call.
func (m *Mirror) beginOvertaking(f *fence, entities subtrees) (*overtaking, error) {
	before, err := m.newestImage(f)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", errLeadershipLost, err)
	}
	if err := m.ensureBaselines(f); err != nil {
		return nil, cmp.Or(f.verify(m.ctx), err)
	}
	// Write a znode to obtain a zxid that is above all earlier changes.
	if err := f.put(m.ctx, overtakenPath, nil); err != nil {
		return nil, err
	}
	parent, err := f.s.get(m.ctx, overtakenPath)
	if err != nil {
		return nil, err
	}
	ctx := m.ctx
	if len(entities) > fewEntities {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readingWait)
		defer cancel()
	}
	paths := slices.Collect(maps.Keys(entities))
	o := &overtaking{f: f, zxid: parent.stat.Mzxid, before: before, entities: make([]overtakenEntity, len(paths))}
	err = parallel(len(paths), window, func(i int) (err error) {
		o.entities[i], err = f.s.readOvertaken(ctx, paths[i])
		return err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, errSlowReading
	}
	return o, err
}

// readOvertaken reads two znodes: the config znode p of a user or broker, and its baseline, which
// records the values in p that the controller already knows.
//
// It reads the baseline first. The controller updates the baseline when it rewrites p. So if that
// happens after p was read, a later conditional write of the baseline is sure to fail.
func (s *session) readOvertaken(ctx context.Context, p string) (e overtakenEntity, err error) {
	var n znode
	e.baseline, err = s.readBaseline(ctx, p)
	if err == nil {
		n, err = s.find(ctx, p)
	}
	values, _ := zkdata.ParseConfig(n.data) // malformed JSON counts as no settings
	e.actual = fingerprintsOf(values)
	e.unreadable = errors.Is(err, gozk.ErrNoAuth)
	if e.unreadable || errors.Is(err, gozk.ErrInvalidPath) { // no tool can have written an invalid path
		return e, nil
	}
	return e, err
}

// keysOfBrokers returns the names of the settings that each broker had before the clients' config
// requests. An earlier attempt of a request may already have deleted a setting from the metadata.
// So the result also includes the settings that the controller last knew to be in the broker's
// znode.
func (o *overtaking) keysOfBrokers() entityKeys {
	known := entityKeys{}
	for _, e := range o.entities {
		if p := e.baseline.path; path.Dir(p) == brokerConfigsPath {
			known[p] = slices.AppendSeq(slices.Collect(maps.Keys(e.baseline.prints)), maps.Keys(settingsOf(o.before, p)))
		}
	}
	return known
}

// record stores in ZooKeeper which settings the client requests have changed, so that older change
// notifications cannot undo them.
func (o *overtaking) record(ctx context.Context, changed entityKeys) error {
	stamped := entityKeys{}
	markers := subtrees{}
	var baselines []mirrorOp
	for _, e := range o.entities {
		b := e.baseline
		keys := changed[b.path]
		stamped[b.path] = keys
		next := b.prints.takeOver(e.actual, keys)
		if e.unreadable && len(keys) > 0 {
			markers[markerPath(b.path)] = true
		} else if !maps.Equal(next, b.prints) {
			baselines = append(baselines, b.updateIfUnchanged(o.f.s, next))
		}
	}
	writeBaseline := func(write mirrorOp) error {
		err := o.f.writeBaseline(ctx, write.path, write.ops)
		if isConflict(err) && !isDeposed(err) {
			// The controller has meanwhile copied the current settings from the metadata into the
			// znode. The values that the client's request replaced are gone from it, so there is
			// nothing to record.
			return nil
		}
		return err
	}
	return errors.Join(
		o.f.writeAll(ctx, baselines, writeBaseline),
		o.f.putAll(ctx, distrustedPath, markers, nil),
		o.f.writeStamps(ctx, stamped, o.zxid),
	)
}

// takeOver returns a copy of f in which the given keys have their values from other. A key that
// other lacks is deleted.
func (f fingerprints) takeOver(other fingerprints, keys []string) fingerprints {
	next := fingerprints{}
	maps.Copy(next, f)
	for _, key := range keys {
		delete(next, key)
		if value, exists := other[key]; exists {
			next[key] = value
		}
	}
	return next
}

// warnUnlessDeposed returns err if it means that this node no longer leads, and only logs any other
// error. err comes from marking a change notification as superseded, which on a leader fails only
// because of a wrong ACL below /gregor. The newer change must go ahead even then, because it may
// delete a credential.
func (m *Mirror) warnUnlessDeposed(err error) error {
	if err == nil || isDeposed(err) {
		return err
	}
	m.log.Warn(
		"a waiting change of kafka-configs --zookeeper may undo a newer one; delete the znodes below /config/changes, and give /gregor to the brokers",
		"error", err)
	return nil
}
