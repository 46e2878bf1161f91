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

// baselinesPath is the parent znode of the baselines. Each config znode of a user or a broker has a
// baseline, which records the values in that znode that the controller already knows. These are the
// values that a controller wrote, or that a tool announced with a change notification.
//
// Baselines show what a tool has really changed. Apache Kafka's kafka-configs reads a config znode,
// changes some values, and writes all values back. But the znode is only a copy of the metadata,
// and after a crash it may be stale for days. Applying all its values could bring a deleted
// credential back. So the controller applies only those that differ from the baseline.
//
// The controller writes a config znode and its baseline in one transaction. Once all baselines are
// written, baselinesPath contains the epoch since which controllers have kept them up to date
// (head.BaselinesSince).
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

// baseline holds hashes of the values that the controller last saw in the config znode of a user or
// a broker. They show which values a tool has changed since.
type baseline struct {
	// path is the config znode of the user or broker. The hashes of its settings are stored in
	// another znode, at baselinePath(path).
	path   string
	prints fingerprints
	// zxid identifies the last write to the znode at baselinePath(path). It is 0 if that znode does
	// not exist.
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
		// Treat unreadable hashes as empty. They are rewritten the next time the znode p is
		// compared with the metadata.
		b.prints = fingerprints{}
	}
	return b, nil
}

// update returns the operation that replaces the stored hashes of a znode's settings with next. The
// operation is empty if they are equal.
func (b baseline) update(s *session, next fingerprints) mirrorOp {
	if b.prints.equal(next) {
		return mirrorOp{path: b.path}
	}
	return b.rewrite(s, next)
}

// updateIfUnchanged returns an operation that replaces the stored hashes of a znode's settings with
// next. The operation fails with a conflict if the hashes have been written since b was read.
func (b baseline) updateIfUnchanged(s *session, next fingerprints) mirrorOp {
	o := b.update(s, next)
	if b.prints != nil {
		o.ops = append(ops{s.check(baselinePath(b.path), b.version)}, o.ops...)
	}
	return o
}

// rewrite returns the ZooKeeper operation that replaces the hashes in b with next. It writes them
// even if they are unchanged.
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

// baselineUpdate contains the ZooKeeper writes with which the controller accepts a tool's change to
// a config znode. To detect changes, the controller keeps a hash of each known value in another
// znode. It updates these hashes in steps:
//
//  1. beforeLog replaces the hashes of the changed settings with "unknown".
//  2. The controller appends the change to the metadata log.
//  3. afterLog stores the hashes of the new values.
//
// After a crash between steps 1 and 3, the log may or may not contain the change. But "unknown"
// matches no value, so the next controller applies these settings from the config znode again, even
// if a tool has put the old values back.
type baselineUpdate struct{ beforeLog, afterLog ops }

// unknownPrint replaces the hash of a setting whose value is uncertain. It equals no real hash, so
// every value counts as changed.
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

// writeBaseline executes the given operations, which update the baseline of the config znode p. A
// baseline is a separate znode that records which values in p the controller already knows.
func (f *fence) writeBaseline(ctx context.Context, p string, step ops) error {
	if step == nil {
		return nil
	}
	err := f.write(ctx, step...)
	// If an ACL forbids the write, mark the config znode as untrusted instead of failing. A failure
	// would leave the current change notification in ZooKeeper, to be applied again and again.
	if isStuck(err) {
		return f.s.distrust(ctx, p)
	}
	if err != nil {
		return cmp.Or(f.verify(ctx), err)
	}
	return nil
}

// ensureBaselines rebuilds the baselines if they may be outdated. A baseline holds hashes of the
// values that the controller last saw in the config znode of a user or broker.
//
// Releases before 0.4.0 have written config znodes without updating the baselines. So if such a
// release was the last controller, all baselines are recomputed from the cluster metadata, which
// the config znodes are assumed to match. The caller must hold m.ordering.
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

// startEmptyBaselines is called when the metadata log is rebuilt in an empty ZooKeeper. It records
// that users and brokers have no config znodes yet, although they have settings in the metadata.
//
// Otherwise the controller would assume that the znodes match the metadata. If Apache Kafka's
// kafka-configs then created a user's znode with a single setting, the controller would delete all
// of the user's other settings.
func (f *fence) startEmptyBaselines(ctx context.Context, h *head, knowsCluster bool) error {
	if h.BaselinesSince != 0 {
		return nil
	}
	signsOfCopy := []string{topicConfigsPath}
	// Do nothing if a controller has already written config znodes to this ZooKeeper. If ZooKeeper
	// has no cluster id, check only the znodes of topics. The cluster has never started then, so
	// any znodes of users and brokers come from a tool.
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
