package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// An announcement must not undo a request that has overtaken it, even days later and under another controller. There are two records:
//
//   - Each overtaken setting gets a stamp, and what a tool has written earlier skips that setting; see config_stamps.go.
//   - Apache Kafka's tool writes the overtaken value again with each change of another key, so that value also goes into the baseline. A
//     value that the tool changes after the request differs from the baseline again, and counts.

// overtaking is what ZooKeeper had just before some requests were handled. Whatever a tool does later wins.
type overtaking struct {
	f        *fence
	zxid     int64
	before   *metadata.Image
	entities []overtakenEntity
}

type overtakenEntity struct {
	baseline   baseline
	actual     fingerprints // of the znode
	unreadable bool
}

// beginOvertaking needs m.ordering until the overtaking is recorded.
func (m *Mirror) beginOvertaking(f *fence, entities subtrees) (*overtaking, error) {
	before, err := m.newestImage(f)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", errLost, err)
	}
	if err := m.ensureBaselines(f); err != nil {
		return nil, cmp.Or(f.verify(m.ctx), err)
	}
	if err := f.put(m.ctx, overtakenPath, nil); err != nil { // only a write gets a new zxid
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

// readOvertaken reads the baseline first. So if the mirror corrects the znode at any later time, the version of the baseline shows that.
func (s *session) readOvertaken(ctx context.Context, p string) (e overtakenEntity, err error) {
	var n znode
	e.baseline, err = s.readBaseline(ctx, p)
	if err == nil {
		n, err = s.find(ctx, p)
	}
	values, _ := parseConfig(n.data) // invalid data has no values
	e.actual = fingerprintsOf(values)
	e.unreadable = errors.Is(err, gozk.ErrNoAuth)
	if e.unreadable || errors.Is(err, gozk.ErrInvalidPath) { // no tool can have written an invalid path
		return e, nil
	}
	return e, err
}

// keysOfBrokers returns the settings that the brokers have had. The baseline still has those that an earlier attempt of a request has deleted.
func (o *overtaking) keysOfBrokers() entityKeys {
	known := entityKeys{}
	for _, e := range o.entities {
		if p := e.baseline.path; path.Dir(p) == brokerConfigsPath {
			known[p] = slices.AppendSeq(slices.Collect(maps.Keys(e.baseline.prints)), maps.Keys(settingsOf(o.before, p)))
		}
	}
	return known
}

// record makes the earlier announcements skip the settings that the requests have changed.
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
			return nil // the mirror has corrected the znode, so the overtaken values are gone
		}
		return err
	}
	return errors.Join(
		o.f.writeAll(ctx, baselines, writeBaseline),
		o.f.putAll(ctx, distrustedPath, markers, nil),
		o.f.writeStamps(ctx, stamped, o.zxid),
	)
}

// takeOver returns the fingerprints in which some keys are as in other.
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

// warnUnlessDeposed handles the result of recording an overtaking. A leader fails in that only if its own znodes are locked. The newer
// change is made even then, because it may be the deletion of a credential.
func (m *Mirror) warnUnlessDeposed(err error) error {
	if err == nil || isDeposed(err) {
		return err
	}
	m.log.Warn("a waiting change of kafka-configs --zookeeper may undo a newer one; delete the znodes below /config/changes, and give /gregor to the brokers", "error", err)
	return nil
}
