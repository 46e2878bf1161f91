package zk

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/metadata"
)

// Apache Kafka's tool reads the znode of a user or a broker, changes some values, and writes all of them back. That znode is a copy, and
// after a crash it may lag behind the metadata for days. If all its values counted, the tool would bring a deleted credential back.
//
// So each such znode has a baseline below baselinesPath: the values that a controller has written there, or that have been announced. Only
// what differs from the baseline is a tool's change. The controller writes a znode and its baseline in one multi.
//
// The data of baselinesPath is head.BaselinesSince, once all baselines are written.
const baselinesPath = ownPath + "/baselines"

func baselinePath(p string) string { return baselinesPath + "/" + flatName(p) }

// fingerprints has a hash for each value of a znode, by key. It is nil for a znode that does not exist.
type fingerprints map[string]string

func fingerprint(value string) string {
	sum := sha256.Sum256([]byte(value))
	return base64.RawStdEncoding.EncodeToString(sum[:12])
}

func fingerprintsOf(values map[string]string) fingerprints {
	prints := fingerprints{}
	for key, value := range values {
		prints[key] = fingerprint(value)
	}
	return prints
}

// fingerprintsAt returns the fingerprints of the znode with the path p.
func fingerprintsAt(znodes map[string][]byte, p string) fingerprints {
	data, exists := znodes[p]
	if !exists {
		return nil
	}
	values, _ := parseConfig(data) // invalid data has no values
	return fingerprintsOf(values)
}

func (f fingerprints) equal(other fingerprints) bool {
	return (f == nil) == (other == nil) && maps.Equal(f, other)
}

// changeTo returns what a tool has done that has left these values in the znode.
func (f fingerprints) changeTo(values map[string]string) (set map[string]string, deleted []string) {
	set = map[string]string{}
	for key, value := range values {
		if value != withheld && fingerprint(value) != f[key] {
			set[key] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(f)) {
		if _, stays := values[key]; !stays {
			deleted = append(deleted, key)
		}
	}
	return set, deleted
}

// after returns the fingerprints of a znode in which a change has been made.
func (f fingerprints) after(change configChange) fingerprints {
	next := fingerprints{}
	maps.Copy(next, f)
	configChange{Set: fingerprintsOf(change.Set), Delete: change.Delete}.applyTo(next)
	return next
}

// baseline is a znode below baselinesPath.
type baseline struct {
	path    string // of the user or the broker
	prints  fingerprints
	zxid    int64 // of the last write; 0 if the baseline does not exist
	version int32
}

func (s *session) readBaseline(ctx context.Context, p string) (baseline, error) {
	b := baseline{path: p}
	n, err := s.find(ctx, baselinePath(p))
	if err != nil || n.stat == nil {
		return b, err
	}
	b.zxid = n.stat.Mzxid
	b.version = n.stat.Version
	if b.prints, err = parseConfig(n.data); err != nil {
		b.prints = fingerprints{} // the next copy repairs the baseline
	}
	return b, nil
}

// update returns the operation that gives a baseline other fingerprints, if one is needed.
func (b baseline) update(s *session, next fingerprints) mirrorOp {
	if b.prints.equal(next) {
		return mirrorOp{path: b.path}
	}
	return b.rewrite(s, next)
}

// updateIfUnchanged is update, but fails with a conflict if the baseline has been written since it was read.
func (b baseline) updateIfUnchanged(s *session, next fingerprints) mirrorOp {
	o := b.update(s, next)
	if b.prints != nil {
		o.ops = append(ops{s.check(baselinePath(b.path), b.version)}, o.ops...)
	}
	return o
}

// rewrite is update, but also writes the same fingerprints again.
func (b baseline) rewrite(s *session, next fingerprints) mirrorOp {
	o := mirrorOp{path: b.path}
	data := configJSON(next)
	p := baselinePath(b.path)
	switch {
	case b.prints == nil && next == nil:
		return o
	case len(data) > maxZnodeBytes: // no broker has so many settings, and ZooKeeper might refuse the request
		return o
	case next == nil:
		o.ops = ops{s.delete(p, anyVersion)}
	case b.prints == nil:
		o.ops = ops{s.create(p, data, 0)}
	default:
		o.ops = ops{s.set(p, data, anyVersion)}
	}
	o.bytes = len(data)
	return o
}

// baselineUpdate goes with an announced change, which the log may or may not have after a crash. Between the two steps, the keys of the
// change have unknownPrint. So the next controller applies whatever the znode has by then, even if a tool has undone the change.
type baselineUpdate struct{ beforeLog, afterLog ops }

// unknownPrint is the fingerprint of no value.
const unknownPrint = "unknown"

func (b baseline) updateWith(s *session, change configChange, next fingerprints) baselineUpdate {
	between := baseline{path: b.path, prints: b.prints.after(change)}
	for _, key := range change.keys() {
		between.prints[key] = unknownPrint
	}
	before := b.update(s, between.prints).ops
	if before == nil {
		between = b
	}
	return baselineUpdate{beforeLog: before, afterLog: between.update(s, next).ops}
}

// writeBaseline changes the baseline of the entity with the path p.
func (f *fence) writeBaseline(ctx context.Context, p string, step ops) error {
	if step == nil {
		return nil
	}
	err := f.write(ctx, step...)
	if isStuck(err) { // an announcement that stayed would be applied again and again
		return f.s.distrust(ctx, p)
	}
	if err != nil {
		return cmp.Or(f.verify(ctx), err)
	}
	return nil
}

// ensureBaselines writes all baselines anew if a controller of an older release has led since they were written. Nothing says then what
// that controller has copied, so the copy is taken to be up to date. The caller must hold m.ordering.
func (m *Mirror) ensureBaselines(f *fence) error {
	since := strconv.Itoa(int(f.baselinesSince))
	parent, err := f.s.find(m.ctx, baselinesPath)
	if err != nil || string(parent.data) == since {
		return err
	}
	image, err := m.newestImage(f)
	if err != nil {
		return err
	}
	if err := f.deleteWithChildren(m.ctx, baselinesPath); err != nil {
		return fmt.Errorf("znode %s: %w", f.s.c.path(baselinesPath), err)
	}
	m.rewrite()
	return m.newWrite(f, ownedRoot{}).createBaselines(image, since)
}

func (w *mirrorWrite) createBaselines(image *metadata.Image, since string) error {
	if err := w.create(baselinesPath, nil); err != nil {
		return err
	}
	znodes := configZnodes(image, clientZnodes{})
	for p := range entitiesAmong(znodes) {
		if err := w.add(baseline{path: p}.update(w.s, fingerprintsAt(znodes, p))); err != nil {
			return err
		}
	}
	if err := w.set(baselinesPath, []byte(since)); err != nil {
		return err
	}
	return w.flush()
}

// startEmptyBaselines is for a log that is rebuilt in an empty ZooKeeper. ensureBaselines would take the copy to be up to date, and so
// the first change of Apache Kafka's tool would delete all other values of its entity.
func (f *fence) startEmptyBaselines(ctx context.Context, h *head, knowsCluster bool) error {
	if h.BaselinesSince != 0 {
		return nil
	}
	signsOfCopy := []string{topicConfigsPath}
	if knowsCluster { // otherwise a tool has written them, for the first start
		signsOfCopy = append(signsOfCopy, usersPath, brokerConfigsPath, changesPath)
	}
	for _, p := range signsOfCopy {
		if names, err := f.s.list(ctx, p); err != nil || len(names) > 0 {
			return err
		}
	}
	if err := f.deleteWithChildren(ctx, baselinesPath); err != nil {
		return err
	}
	h.BaselinesSince = h.Epoch
	return f.write(ctx, f.s.create(baselinesPath, []byte(strconv.Itoa(int(h.Epoch))), 0))
}
