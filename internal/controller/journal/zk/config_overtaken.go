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
// The notification must not undo the client's request, even days later and under another
// controller. So when it handles the request, the controller stores two things in ZooKeeper:
//
//   - The current zxid, for each setting that the request changes. A notification with an older
//     zxid leaves that setting alone.
//   - The outdated value that is still in the znode, called the baseline. If kafka-configs later
//     changes another key, it writes the outdated value again, with a new notification. The
//     controller ignores that value, because it equals the baseline.

// overtaking is a snapshot of config znodes. The controller takes it before it handles admin API
// requests, if changes that kafka-configs wrote to ZooKeeper are still unprocessed. If both change
// the same setting, the request wins, unless kafka-configs wrote after the snapshot.
type overtaking struct {
	f        *fence
	zxid     int64
	before   *metadata.Image
	entities []overtakenEntity
}

type overtakenEntity struct {
	baseline baseline
	// actual holds a hash of each value in the config znode of the user or broker.
	actual     fingerprints
	unreadable bool
}

// beginOvertaking is called before the controller handles config requests, if older change
// notifications of kafka-configs are still pending in ZooKeeper. It reads the current zxid, and the
// config znodes of the given users and brokers.
//
// The caller must hold m.ordering until it has called [overtaking.record] on the result. That call
// keeps the notifications from undoing the requests.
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

// readOvertaken reads the config znode p of a user or broker, and p's baseline znode. The baseline
// records which of the values in p the controller has already seen.
//
// The baseline must be read first, so that its version is never newer than the values from p.
// [overtaking.record] stores these values only if the baseline still has that version. The
// controller changes the version whenever it rewrites p, so stale values are never stored.
func (s *session) readOvertaken(ctx context.Context, p string) (e overtakenEntity, err error) {
	var n znode
	e.baseline, err = s.readBaseline(ctx, p)
	if err == nil {
		n, err = s.find(ctx, p)
	}
	values, _ := zkdata.ParseConfig(n.data) // malformed JSON counts as no settings
	e.actual = fingerprintsOf(values)
	e.unreadable = errors.Is(err, gozk.ErrNoAuth)
	// A znode with an invalid path cannot exist, so it counts as having no settings.
	if e.unreadable || errors.Is(err, gozk.ErrInvalidPath) {
		return e, nil
	}
	return e, err
}

// keysOfBrokers returns the names of the settings that each broker had before the config requests
// that are now being handled. The metadata alone is not enough: if a request is a retry, its first
// attempt may already have deleted a setting. So the result adds the names that the controller last
// saw in the broker's znode.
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
			// A conflict means that the controller has rewritten the config znode since it was
			// read. The znode now has the current settings, so there are no outdated values to
			// record.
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

// takeOver returns a copy of f, with the values of the given keys taken from the other map. If the
// other map lacks one of these keys, the result lacks it too.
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

// warnUnlessDeposed returns err if this node is no longer the active controller. It only logs other
// errors, which come from a wrong ACL below /gregor.
//
// err means that a config change could not be protected against older change notifications. The
// change must go ahead anyway, because it may delete a credential.
func (m *Mirror) warnUnlessDeposed(err error) error {
	if err == nil || isDeposed(err) {
		return err
	}
	m.log.Warn(
		"a waiting change of kafka-configs --zookeeper may undo a newer one; delete the znodes below /config/changes, and give /gregor to the brokers",
		"error", err)
	return nil
}
