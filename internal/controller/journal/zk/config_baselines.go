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

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// baselinesPath is the parent of the baselines. The baseline of a user or a broker records the
// values in its znode that the controller already knows, because a controller wrote them or a tool
// announced them.
//
// Apache Kafka's kafka-configs reads such a znode, changes some values, and writes all values back.
// But the znode is only a copy, which after a crash may lag behind the metadata for days. If all
// its values counted, the tool would bring a deleted credential back. So only the differences from
// the baseline count as the tool's change. The controller writes a znode and its baseline in one
// multi.
//
// Once all baselines are written, the data of baselinesPath is head.BaselinesSince.
const baselinesPath = ownPath + "/baselines"

func baselinePath(p string) string { return baselinesPath + "/" + flatName(p) }

// fingerprints maps the key of each setting in a znode to a hash of its value. It is nil for a
// znode that does not exist.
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

// fingerprintsAt returns the hashes of the settings in znodes[p], or nil if there is no such znode.
func fingerprintsAt(znodes map[string][]byte, p string) fingerprints {
	data, exists := znodes[p]
	if !exists {
		return nil
	}
	values, _ := zkdata.ParseConfig(data) // malformed JSON counts as no settings
	return fingerprintsOf(values)
}

func (f fingerprints) equal(other fingerprints) bool {
	return (f == nil) == (other == nil) && maps.Equal(f, other)
}

// changeTo returns the settings that must be set and deleted to get from f to values.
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

// after returns a copy of f with change applied.
func (f fingerprints) after(change configChange) fingerprints {
	next := fingerprints{}
	maps.Copy(next, f)
	configChange{Set: fingerprintsOf(change.Set), Delete: change.Delete}.applyTo(next)
	return next
}

// baseline records which values in the znode of a user or a broker the controller already knows.
// See baselinesPath.
type baseline struct {
	// path is the znode of the user or the broker, not the znode that stores the baseline.
	path   string
	prints fingerprints
	// zxid identifies the last write of the baseline. It is 0 if the baseline does not exist.
	zxid    int64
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
	if b.prints, err = zkdata.ParseConfig(n.data); err != nil {
		// The mirror repairs the invalid baseline when it next compares this znode.
		b.prints = fingerprints{}
	}
	return b, nil
}

// update returns the operation that stores next in the baseline. The result is empty if nothing
// changes.
func (b baseline) update(s *session, next fingerprints) mirrorOp {
	if b.prints.equal(next) {
		return mirrorOp{path: b.path}
	}
	return b.rewrite(s, next)
}

// updateIfUnchanged is like update, but the operation fails with a conflict if the baseline has
// been written since it was read.
func (b baseline) updateIfUnchanged(s *session, next fingerprints) mirrorOp {
	o := b.update(s, next)
	if b.prints != nil {
		o.ops = append(ops{s.check(baselinePath(b.path), b.version)}, o.ops...)
	}
	return o
}

// rewrite is like update, but writes the baseline even if the fingerprints are unchanged.
func (b baseline) rewrite(s *session, next fingerprints) mirrorOp {
	o := mirrorOp{path: b.path}
	data := zkdata.ConfigJSON(next)
	p := baselinePath(b.path)
	switch {
	case b.prints == nil && next == nil:
		return o
	// No real broker has this many settings. Skip the write, which ZooKeeper might refuse.
	case len(data) > maxZnodeBytes:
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

// baselineUpdate contains the two writes of a baseline that surround the append of an announced
// change to the metadata log.
//
// After a crash between the two writes, it is unknown whether the log contains the change. So
// beforeLog sets the changed keys to unknownPrint. The next controller then applies whatever the
// znode contains for these keys, even if a tool has meanwhile restored the old values.
type baselineUpdate struct{ beforeLog, afterLog ops }

// unknownPrint is a fingerprint that matches no value.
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

// writeBaseline performs the operations in step, which update the record of the known values (the
// baseline) of the user or broker whose znode is p.
func (f *fence) writeBaseline(ctx context.Context, p string, step ops) error {
	if step == nil {
		return nil
	}
	err := f.write(ctx, step...)
	// Do not fail if an ACL forbids the write. The change notification would then stay in
	// ZooKeeper, and be applied repeatedly.
	if isStuck(err) {
		return f.s.distrust(ctx, p)
	}
	if err != nil {
		return cmp.Or(f.verify(ctx), err)
	}
	return nil
}

// ensureBaselines rebuilds all baselines from the metadata if a controller of an older release has
// been active since they were written. Such a controller leaves no record of the values that it
// mirrored, so the znodes below /config are assumed to be up to date. The caller must hold
// m.ordering.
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
	znodes := configZnodes(image, zkdata.ClientZnodes{})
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

// startEmptyBaselines creates an empty set of baselines if the log is being rebuilt in an empty
// ZooKeeper. Otherwise ensureBaselines would assume that the znodes below /config are up to date,
// and the first change by Apache Kafka's kafka-configs would delete all other settings of that user
// or broker.
func (f *fence) startEmptyBaselines(ctx context.Context, h *head, knowsCluster bool) error {
	if h.BaselinesSince != 0 {
		return nil
	}
	signsOfCopy := []string{topicConfigsPath}
	// If ZooKeeper lacks the cluster's id, these znodes do not come from a controller: a tool has
	// written them in preparation for the first start.
	if knowsCluster {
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
