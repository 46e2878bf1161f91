package zk

import (
	"encoding/json"
	"errors"
	"path"
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// waitingChanges are the announcements at one moment.
type waitingChanges struct {
	zxids      map[int64]bool // of their creation; our tool writes the znode of the entity in the same transaction
	inherited  bool           // this controller has not written into the copy yet
	distrusted subtrees

	baselinesZxid int64 // no older release has led since
}

func (m *Mirror) listChanges(f *fence, open []request) (w waitingChanges, err error) {
	w = waitingChanges{zxids: map[int64]bool{}, inherited: m.changesUnder != f}
	for _, r := range open {
		w.zxids[r.created] = true
	}
	if w.baselinesZxid, err = f.s.createdZxid(m.ctx, baselinesPath); err != nil {
		return w, err
	}
	w.distrusted, err = f.s.readDistrusted(m.ctx)
	return w, err
}

// overwritten reports whether a controller of an older release may have replaced the values of a change in the znode of its entity.
// Such a controller ignores announcements, and what it has written into the copy is newer than they are. This release writes stamps instead.
func (w waitingChanges) overwritten(entity znode, change configChange, announcement request) bool {
	if !w.inherited || w.baselinesZxid < announcement.created {
		return false
	}
	values, _ := parseConfig(entity.data) // invalid data has no values
	if prints := fingerprintsOf(values); prints.after(change).equal(prints) {
		return false
	}
	return entity.stat == nil || entity.stat.Mzxid > announcement.created && !w.zxids[entity.stat.Mzxid]
}

// announcedChange is what an announcement stands for.
type announcedChange struct {
	configChange
	fromZnode bool // the announcement has no values
	baseline  baselineUpdate
}

var errPassedOver = errors.New("its znode below " + changesPath + " was locked, and it could undo later changes; repeat the command if it is still needed")

// readChange returns nil if there is nothing to apply.
func (m *Mirror) readChange(r request, waiting waitingChanges) (*announcedChange, error) {
	if !r.isReadable() {
		return nil, gozk.ErrNoAuth
	}
	if r.created < m.closingZxid {
		return nil, nil // closeConfigsAgain has reported it as dropped, but could not delete it
	}
	s := r.under.s
	var change configChange
	if json.Unmarshal([]byte(r.data), &change) != nil || checkPath("/"+change.Entity) != nil {
		m.log.Warn("ignoring an invalid change in ZooKeeper: it is not the JSON that kafka-configs writes", "znode", s.c.path(r.path))
		m.configsCopy.written = nil // its author may have written anywhere
		return nil, nil
	}
	if change.hasValues() {
		passedOver, err := s.readStamp(m.ctx, r.path, wholeAnnouncement)
		if err != nil {
			return nil, err
		}
		if passedOver > r.zxid {
			m.logRefusal(change, errPassedOver)
			return nil, nil
		}
		if change, err = m.withoutOvertaken(s, change, r.zxid); err != nil {
			return nil, err
		}
	}
	p := change.path()
	if waiting.distrusted.contains(p) {
		return m.withoutZnode(change), nil
	}
	entity, err := s.find(m.ctx, p)
	if errors.Is(err, gozk.ErrInvalidPath) {
		return nil, nil
	}
	if isEntity(p) {
		m.entities.touched[p] = true
	} else {
		m.configsCopy.written = nil
	}
	switch {
	case errors.Is(err, gozk.ErrNoAuth):
		return m.withUnreadableZnode(change, err)
	case err != nil:
		return nil, err
	case change.hasValues():
		return m.withOwnValues(change, entity, r, waiting)
	case entity.stat == nil && path.Dir(p) != usersPath: // Apache Kafka's tool deletes only the znodes of users
		return nil, nil
	}
	return m.withValuesOfZnode(change, entity, r)
}

// withOwnValues reads an announcement of our tool.
func (m *Mirror) withOwnValues(change configChange, entity znode, r request, waiting waitingChanges) (*announcedChange, error) {
	if waiting.overwritten(entity, change, r) {
		m.log.Warn("a change of kafka-configs --zookeeper is dropped, because its znode was written again since; repeat it if it is still needed", "entity", change.Entity)
		return nil, nil
	}
	announced := &announcedChange{configChange: change}
	if !isEntity(change.path()) {
		return announced, nil
	}
	b, err := r.under.s.readBaseline(m.ctx, change.path())
	if err != nil {
		return nil, err
	}
	if entity.stat == nil {
		m.entities.spared[b.path] = sighting{since: time.Now(), urgent: true} // the tool may not have written the znode
	} else if entity.stat.Mzxid < r.created || entity.stat.Mzxid == b.zxid {
		return announced, nil // the tool has left a distrusted znode alone, or a controller has overwritten the znode since
	}
	// Other differences from the baseline stay, because Apache Kafka's tool may be about to announce them.
	announced.baseline = b.updateWith(r.under.s, change, b.prints.after(change))
	return announced, nil
}

// withValuesOfZnode reads an announcement of Apache Kafka's tool.
func (m *Mirror) withValuesOfZnode(change configChange, entity znode, r request) (*announcedChange, error) {
	s := r.under.s
	p := change.path()
	values, err := parseConfig(entity.data)
	if err != nil {
		m.log.Warn("ignoring an invalid change in ZooKeeper", "znode", s.c.path(p), "error", err)
		return nil, nil
	}
	if !isEntity(p) {
		change.Set, change.Delete = fingerprintsOf(settingsOf(m.currentImage(), p)).changeTo(values)
		return &announcedChange{configChange: change, fromZnode: true}, nil
	}
	b, err := s.readBaseline(m.ctx, p)
	if err != nil {
		return nil, err
	}
	change.Set, change.Delete = b.prints.changeTo(values)
	var next fingerprints
	if entity.stat != nil {
		next = fingerprintsOf(values)
		// The baseline lacks the overtaken values if an older release has led since.
		if change, err = m.withoutOvertaken(s, change, entity.stat.Mzxid); err != nil {
			return nil, err
		}
	}
	m.warnOfOutdated(change, values, r)
	if entity.stat != nil && next.equal(b.prints) && b.zxid > max(r.created, entity.stat.Mzxid) {
		return nil, nil // an earlier announcement has found this change in the znode too
	}
	announced := &announcedChange{configChange: m.entities.erased.removeFrom(change), fromZnode: true}
	announced.baseline = b.updateWith(s, announced.configChange, next)
	return announced, nil
}

// warnOfOutdated names the values in which a znode still differs from the metadata after a change. They are taken for leftovers in an
// outdated copy, but the tool's user may have meant them.
func (m *Mirror) warnOfOutdated(change configChange, values map[string]string, r request) {
	image := m.currentImage()
	var actual map[string]string
	if change.isOfBroker() {
		actual = settingsOf(image, change.path())
	} else if change.isOfUser() {
		actual = credentialsOf(image, path.Base(change.Entity))
	}
	rest := configChange{Entity: change.Entity}
	rest.Set, rest.Delete = fingerprintsOf(actual).after(change).changeTo(values)
	_, keys, _ := r.under.s.splitByStamps(m.ctx, change.path(), rest.supportedKeys(), r.zxid) // after a failure the warning only names more
	if len(keys) > 0 {
		m.log.Warn("kafka-configs --zookeeper has built on an outdated znode, and some settings keep their newer values; check them with --bootstrap-server",
			"entity", change.Entity, "settings", Examples(keys))
	}
}

// withoutZnode returns a change that does not depend on the znode of its entity. It refuses all others.
func (m *Mirror) withoutZnode(change configChange) *announcedChange {
	if change.hasValues() {
		return &announcedChange{configChange: change}
	}
	m.logRefusal(change, ErrDistrusted)
	return nil
}

// withUnreadableZnode lets only a new entity wait: Apache Kafka's tool may have a login before the brokers have one. Any other change
// that waited could undo a later one.
func (m *Mirror) withUnreadableZnode(change configChange, refusal error) (*announcedChange, error) {
	if change.hasValues() || len(settingsOf(m.currentImage(), change.path())) > 0 {
		return m.withoutZnode(change), nil
	}
	m.entities.newAndUnreadable[change.path()] = true
	return nil, refusal
}
