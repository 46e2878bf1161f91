package zk

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	gozk "github.com/go-zookeeper/zk"
)

// An announcement must not undo a request that has overtaken it, even days later and under another controller. Each tool needs its own record:
//
//   - An announcement of our tool has its values. So each overtaken setting gets a stamp below overtakenPath, whose data is the zxid of the
//     request. Older announcements skip that setting.
//   - An announcement of Apache Kafka's tool stands for what differs from the baseline by the time that it is applied, so its age says
//     nothing. Instead the overtaken value goes into the baseline. What the tool writes after the request differs again, and counts.
const overtakenPath = ownPath + "/overtaken"

// stampPath uses a hash, because a key may have any characters.
func stampPath(s setting) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%t\n%s", s.entity, s.allKeys, s.key))
	return fmt.Sprintf("%s/%x", overtakenPath, sum[:12])
}

// overtaking is what ZooKeeper had just before some requests were handled. Whatever a tool does later wins.
type overtaking struct {
	f        *fence
	zxid     int64
	entities []overtakenEntity
}

type overtakenEntity struct {
	baseline   baseline
	actual     fingerprints // of the znode
	unreadable bool
}

// beginOvertaking needs m.ordering until the overtaking is recorded. The error is errSlowReading if ctx ends before the entities are read.
func (m *Mirror) beginOvertaking(ctx context.Context, f *fence, entities subtrees) (*overtaking, error) {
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
	paths := slices.Collect(maps.Keys(entities))
	o := &overtaking{f: f, zxid: parent.stat.Mzxid, entities: make([]overtakenEntity, len(paths))}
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

// record makes the earlier announcements skip the settings that the requests have changed, which are given by entity.
func (o *overtaking) record(ctx context.Context, changed map[string][]setting) error {
	stamps := subtrees{}
	markers := subtrees{}
	var baselines []mirrorOp
	for _, e := range o.entities {
		b := e.baseline
		settings := changed[b.path]
		for _, s := range settings {
			stamps[stampPath(s)] = true
		}
		next := b.prints.takeOver(e.actual, settings)
		if e.unreadable && len(settings) > 0 {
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
		o.f.putAll(ctx, overtakenPath, stamps, strconv.AppendInt(nil, o.zxid, 10)),
	)
}

// takeOver returns the fingerprints in which some settings are as in other.
func (f fingerprints) takeOver(other fingerprints, settings []setting) fingerprints {
	next := fingerprints{}
	maps.Copy(next, f)
	for _, s := range settings {
		if s.allKeys {
			return other
		}
		delete(next, s.key)
		if value, exists := other[s.key]; exists {
			next[s.key] = value
		}
	}
	return next
}

// withoutOvertaken returns a change of our tool without the settings that requests have changed since its announcement.
func (m *Mirror) withoutOvertaken(change configChange, announcement request) (configChange, error) {
	settings := []setting{{entity: change.path(), allKeys: true}}
	for _, key := range change.supportedKeys() {
		settings = append(settings, setting{entity: change.path(), key: key})
	}
	zxids := make([]int64, len(settings))
	if err := parallel(len(settings), window, func(i int) (err error) {
		zxids[i], err = announcement.under.s.readStamp(m.ctx, settings[i])
		return err
	}); err != nil {
		return change, err
	}
	var overtaken []string
	for i, s := range settings {
		if !s.allKeys && max(zxids[0], zxids[i]) > announcement.zxid {
			overtaken = append(overtaken, s.key)
		}
	}
	if len(overtaken) > 0 {
		m.log.Info("a change of kafka-configs --zookeeper has waited, and some settings keep their newer values", "entity", change.Entity, "settings", Examples(overtaken))
	}
	return change.without(overtaken), nil
}

// readStamp returns the zxid of the last request that has overtaken a setting, or 0.
func (s *session) readStamp(ctx context.Context, of setting) (int64, error) {
	n, err := s.find(ctx, stampPath(of))
	if err != nil || n.stat == nil {
		return 0, err
	}
	zxid, _ := strconv.ParseInt(string(n.data), 10, 64) // invalid data overtakes nothing
	return min(zxid, n.stat.Mzxid), nil                 // the zxids start anew if the znodes are copied to another ensemble
}

// sweepStamps deletes the stamps while no announcement waits. Stamps that stay do no harm, so a failure is left to the next poll.
func (m *Mirror) sweepStamps(f *fence) {
	names, _ := f.s.list(m.ctx, overtakenPath)
	for some := range slices.Chunk(childPaths(overtakenPath, names), maxDeletes) {
		if !m.deleteUnusedStamps(f, some) {
			return
		}
	}
}

func (m *Mirror) deleteUnusedStamps(f *fence, paths []string) (deleted bool) {
	m.ordering.Lock()
	defer m.ordering.Unlock()
	names, err := f.s.list(m.ctx, changesPath)
	return err == nil && len(announcementPaths(names)) == 0 && f.deleteAll(m.ctx, paths) == nil
}
