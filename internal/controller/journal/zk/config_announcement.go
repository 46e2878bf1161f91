package zk

import (
	"encoding/json"
	"errors"
	"path"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// waitingChanges contains the state that is needed to apply a list of pending change notifications
// from /config/changes.
type waitingChanges struct {
	// zxids contains the zxid at which each change notification was created. gregor's kafka-configs
	// writes a config znode and its notification in one transaction. So if a config znode was last
	// modified at one of these zxids, the tool wrote it, and not a controller.
	zxids map[int64]bool
	// inherited is true for the first notifications that a newly elected controller applies. At
	// that point it has not yet written any znode below /config.
	inherited  bool
	distrusted subtrees

	// baselinesZxid is the zxid at which the znode /gregor/baselines was created. Only controllers
	// of 0.4.0 or later have been active since then.
	baselinesZxid int64
}

func (m *Mirror) listChanges(f *fence, open []requestZnode) (w waitingChanges, err error) {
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

// overwritten reports whether a pending change by kafka-configs --zookeeper may be outdated.
// ZooKeeper may hold notifications from the time of Apache Kafka, or of a release before 0.4.0,
// whose controllers have left them there. If one of them wrote the config znode after the
// notification was created, the znode's values are newer and must win.
//
// For writes by later controllers, see withoutOvertaken.
func (w waitingChanges) overwritten(entity znode, change configChange, announcement requestZnode) bool {
	if !w.inherited || w.baselinesZxid < announcement.created {
		return false
	}
	values, _ := zkdata.ParseConfig(entity.data) // malformed JSON counts as no settings
	if prints := fingerprintsOf(values); prints.after(change).equal(prints) {
		return false
	}
	return entity.stat == nil || entity.stat.Mzxid > announcement.created && !w.zxids[entity.stat.Mzxid]
}

// announcedChange is the change of settings that a notification znode below /config/changes
// requests.
type announcedChange struct {
	configChange
	// fromZnode is true if the values were read from the config znode, because the change
	// notification only names that znode.
	fromZnode bool
	baseline  baselineUpdate
}

var errSkipped = errors.New("its znode below " + changesPath +
	" was locked, and it could undo later changes; repeat the command if it is still needed")

// readChange determines which settings the change notification r sets or deletes. It returns nil if
// there is nothing to apply.
func (m *Mirror) readChange(r requestZnode, waiting waitingChanges) (*announcedChange, error) {
	if !r.isReadable() {
		return nil, gozk.ErrNoAuth
	}
	if r.created < m.closingZxid {
		// Ignore a notification that was created while no ACL protected /config, because anybody
		// could have written it. closeConfigsAgain has already reported it as dropped, but could
		// not delete it.
		return nil, nil
	}
	s := r.under.s
	var change configChange
	if json.Unmarshal([]byte(r.data), &change) != nil || !config.IsZnodePath("/"+change.Entity) {
		m.log.Warn("ignoring an invalid change in ZooKeeper: it is not the JSON that kafka-configs writes", "znode", s.c.path(r.path))
		// Whoever wrote the invalid notification may have changed any znode below /config. So
		// compare all of them with the metadata again.
		m.configsCopy.written = nil
		return nil, nil
	}
	if change.hasValues() {
		passedOver, err := s.readStamp(m.ctx, r.path, wholeAnnouncement)
		if err != nil {
			return nil, err
		}
		if passedOver > r.zxid {
			m.logRefusal(change, errSkipped)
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
	// A missing znode counts as a deletion only for a user, because Apache Kafka's kafka-configs
	// deletes no other config znodes.
	case entity.stat == nil && path.Dir(p) != usersPath:
		return nil, nil
	}
	return m.withValuesOfZnode(change, entity, r)
}

// withOwnValues handles a change notification that contains the new values, as those of gregor's
// kafka-configs do. It returns the change to apply, or nil if a later write to the config znode has
// superseded the change.
func (m *Mirror) withOwnValues(change configChange, entity znode, r requestZnode, waiting waitingChanges) (*announcedChange, error) {
	if waiting.overwritten(entity, change, r) {
		m.log.Warn(
			"a change of kafka-configs --zookeeper is dropped, because its znode was written again since; repeat it if it is still needed",
			"entity", change.Entity)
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
		// The config znode is missing, perhaps because kafka-configs wrote only the change
		// notification. Mark the znode as urgent, so that the controller soon compares it with the
		// settings in the metadata.
		m.entities.spared[b.path] = unexpectedData{since: time.Now(), urgent: true}
	} else if entity.stat.Mzxid < r.created || entity.stat.Mzxid == b.zxid {
		// The change is only in the notification, and not in the config znode. Either kafka-configs
		// skipped the znode because of a wrong ACL, or a controller has overwritten the znode
		// since. So do not add the change to b, which remembers the znode's last known values.
		return announced, nil
	}
	// The controller detects changes by comparing the znode with its last known values (the
	// baseline). Add only this notification's change to the baseline. The znode may already contain
	// a later change by Apache Kafka's kafka-configs. If the baseline included the later change,
	// the controller would see no difference when the next notification arrives.
	announced.baseline = b.updateWith(r.under.s, change, b.prints.after(change))
	return announced, nil
}

// withValuesOfZnode handles a change notification from Apache Kafka's kafka-configs, which only
// names a znode. It derives the change from the data of that znode.
func (m *Mirror) withValuesOfZnode(change configChange, entity znode, r requestZnode) (*announcedChange, error) {
	s := r.under.s
	p := change.path()
	values, err := zkdata.ParseConfig(entity.data)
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
		// A client's request may have changed a setting since the znode was written. Skip that
		// setting, because its value in the znode is outdated.
		//
		// Normally the comparison with b, the znode's last known values, has already filtered the
		// setting out. That can fail if b had to be rebuilt; see ensureBaselines.
		if change, err = m.withoutOvertaken(s, change, entity.stat.Mzxid); err != nil {
			return nil, err
		}
	}
	m.warnOfOutdated(change, values, r)
	if entity.stat != nil && next.equal(b.prints) && b.zxid > max(r.created, entity.stat.Mzxid) {
		// The change was already applied when an earlier notification for this znode was handled.
		return nil, nil
	}
	announced := &announcedChange{configChange: m.entities.erased.removeFrom(change), fromZnode: true}
	announced.baseline = b.updateWith(s, announced.configChange, next)
	return announced, nil
}

// warnOfOutdated warns if kafka-configs --zookeeper has edited a znode that was out of date. The
// tool then writes stale values back along with its change. These values are not applied. They are
// listed in the warning, because the user may have intended them.
func (m *Mirror) warnOfOutdated(change configChange, values map[string]string, r requestZnode) {
	image := m.currentImage()
	var actual map[string]string
	if change.isOfBroker() {
		actual = settingsOf(image, change.path())
	} else if change.isOfUser() {
		actual = zkdata.CredentialsOf(image, path.Base(change.Entity))
	}
	rest := configChange{Entity: change.Entity}
	rest.Set, rest.Delete = fingerprintsOf(actual).after(change).changeTo(values)
	// The error is ignored: at worst, the warning lists too many settings.
	_, keys, _ := r.under.s.splitByStamps(m.ctx, change.path(), rest.supportedKeys(), r.zxid)
	if len(keys) > 0 {
		m.log.Warn(
			"kafka-configs --zookeeper has built on an outdated znode, and some settings keep their newer values; check them with --bootstrap-server",
			"entity", change.Entity, "settings", Examples(keys))
	}
}

// withoutZnode handles a notification that the config of a user or broker has changed, when the
// config znode is unreadable or cannot be trusted. If the notification itself contains the new
// values, withoutZnode accepts the change. Otherwise it logs a refusal and returns nil.
func (m *Mirror) withoutZnode(change configChange) *announcedChange {
	if change.hasValues() {
		return &announcedChange{configChange: change}
	}
	m.logRefusal(change, ErrDistrusted)
	return nil
}

// withUnreadableZnode handles a change notification if ACLs keep the controller from reading the
// config znode. There are three cases:
//   - The notification itself contains the values. They are applied.
//   - The user or broker has no settings yet. The notification stays pending, because the znode may
//     become readable: the operator may have set up a ZooKeeper login for Apache Kafka's
//     kafka-configs, but not yet for the brokers.
//   - Any other change is refused. If it stayed pending, it could undo a later change.
func (m *Mirror) withUnreadableZnode(change configChange, refusal error) (*announcedChange, error) {
	if change.hasValues() || len(settingsOf(m.currentImage(), change.path())) > 0 {
		return m.withoutZnode(change), nil
	}
	m.entities.newAndUnreadable[change.path()] = true
	return nil, refusal
}
