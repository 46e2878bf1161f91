package zk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// kafka-configs --zookeeper writes the config znode of a user or a broker, and then creates a
// notification below /config/changes. The active controller copies the change to the metadata log,
// and deletes the notification. While no broker runs, the notification stays in ZooKeeper.
const (
	changesPath  = configsPath + "/changes"
	changePrefix = changesPath + "/config_change_"
)

// errChangesWaiting interrupts the copying of metadata to ZooKeeper, so that new changes made with
// kafka-configs --zookeeper are applied first.
var errChangesWaiting = errors.New("there are new changes below " + changesPath)

// ConfigStore contains the callbacks with which config changes made in ZooKeeper are validated and
// written to the metadata log.
type ConfigStore struct {
	// Write passes the newest image to the callback, and appends the returned records to the
	// metadata log. It waits until the [Mirror] has received an image that includes them.
	Write func(ctx context.Context, records func(*metadata.Image) []metadata.Record) error
	// AwaitBroker waits until the broker of this node has applied all committed changes, or until
	// limit has passed.
	AwaitBroker func(ctx context.Context, limit time.Duration) error
	// CheckBroker validates the dynamic settings of one broker or, if perBroker is false, the
	// defaults for all brokers.
	CheckBroker func(values map[string]string, perBroker bool) error
}

// AwaitConfigChanges waits briefly for the controller to apply pending config changes. These were
// made with kafka-configs --zookeeper before this broker started. It returns at once unless this
// node is the active controller.
func (m *Mirror) AwaitConfigChanges(ctx context.Context) {
	if m.e.leading() != nil {
		awaitBriefly(ctx, m.changesApplied)
	}
}

// takeChanges applies the new config change notifications below the znode /config/changes.
func (m *Mirror) takeChanges(f *fence) error {
	// To see what a tool has changed in a config znode, the controller needs a baseline: a record
	// of the values that it already knows. A baseline can be built only while the znode matches the
	// metadata. So build them first, because a wrong ACL can hold up the rest of this function for
	// a long time.
	if m.store.Write != nil && (m.changes == nil || m.nextPoll == nil) {
		m.ordering.Lock()
		err := m.ensureBaselines(f)
		m.ordering.Unlock()
		if err != nil {
			return err
		}
	}
	root, err := f.s.ownRoot(m.ctx, configsPath)
	if err != nil {
		return err
	}
	if root != m.root {
		m.root = root
		m.changes = nil
		m.rewrite()
	}
	switch {
	case m.store.Write == nil:
		return nil
	case m.changes == nil || len(m.changes) > 0:
		return m.applyChanges(f)
	}
	// The watch has not fired, but list /config/changes anyway. ZooKeeper silently drops a watch if
	// an ACL makes the znode unreadable at the moment of a change. If the controller missed a
	// change by kafka-configs, it would overwrite that change when it next copies the metadata to
	// /config.
	names, err := f.s.list(m.ctx, changesPath)
	if err != nil || !slices.Equal(announcementPaths(names), m.listed) {
		m.changes = nil
		return m.applyChanges(f)
	}
	if m.nextPoll != nil {
		return nil
	}
	m.sweepStamps(f)
	return m.checkConfigs(f)
}

// checkConfigs restores the ACL of /config if somebody has loosened it, and schedules the next
// check.
//
// Call it between listing /config/changes and reading the notifications. This order ensures that a
// notification is dropped unread if an unauthorized client could have written it.
func (m *Mirror) checkConfigs(f *fence) error {
	closingZxid, err := f.s.keepConfigsClosed(m.ctx)
	if err != nil {
		return err
	}
	if closingZxid != m.closingZxid {
		m.closingZxid = closingZxid
		// The ACLs of the config znodes had to be restricted. Unauthorized clients may have changed
		// the znodes before that, so write them again from the metadata.
		m.rewrite()
	}
	m.nextPoll = time.After(retryAfter)
	m.entities.erased.expire(m.entities.appliedUntil)
	return m.noticeDamage(f)
}

// announcementPaths returns the paths of the config change notifications, oldest first. The names
// argument lists the children of /config/changes.
func announcementPaths(names []string) []string {
	paths := slices.DeleteFunc(childPaths(changesPath, names), func(p string) bool { return !strings.HasPrefix(p, changePrefix) })
	slices.Sort(paths)
	return paths
}

// applyChanges applies all notifications below /config/changes in order, schedules their deletion,
// and watches for new ones. Each call sets a new watch, even on a retry, because ZooKeeper may have
// dropped the previous one. Duplicate watches are harmless, and end with the next notification.
func (m *Mirror) applyChanges(f *fence) error {
	names, watch, err := f.s.childrenW(m.ctx, changesPath)
	if errors.Is(err, gozk.ErrNoNode) {
		if err = f.s.ensure(m.ctx, changesPath, nil); err == nil {
			names, watch, err = f.s.childrenW(m.ctx, changesPath)
		}
	}
	// Check the ACLs even if the listing has failed. The cause may be that an unauthorized client
	// has set an ACL on changesPath that locks the brokers out.
	if err := m.checkConfigs(f); err != nil {
		return err
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", f.s.c.path(changesPath), err)
	}
	m.listed = announcementPaths(names)
	open, err := m.confirmEmptied(f, m.listed, emptyChange)
	if err != nil {
		return err
	}
	waiting, err := m.listChanges(f, open)
	if err != nil {
		return err
	}
	for p := range m.entities.newAndUnreadable {
		delete(m.entities.newAndUnreadable, p)
		delete(m.configsCopy.leftOut, p)
		m.configsCopy.written = nil
	}
	maps.DeleteFunc(m.entities.stuck, func(r requestZnode, _ bool) bool { return !slices.Contains(open, r) })
	var stuck error
	for _, r := range open {
		p := r.path
		// Apply the change notification only if its znode can be deleted afterwards. Otherwise it
		// would be applied repeatedly, and undo later changes.
		err := f.s.checkDeletable(m.ctx, p)
		// The parent's ACL forbids deleting any of the notifications. Stop here, so that they can
		// all be applied later in their original order.
		if errors.Is(err, gozk.ErrNoAuth) {
			return fmt.Errorf("znode %s: %w", f.s.c.path(changesPath), err)
		}
		if err == nil {
			err = m.applyChange(r, &waiting)
		}
		if err == nil {
			err = m.emptyRequest(r, emptyChange)
		}
		if isStuck(err) {
			if err := m.skipAnnouncement(r); err != nil {
				return err
			}
			stuck = fmt.Errorf("the change in %s cannot be applied; delete that znode, and repeat the command: %w", f.s.c.path(p), err)
			m.log.Warn(
				"cannot apply a change of kafka-configs --zookeeper; delete its znode, and let the tool log in at ZooKeeper as the brokers do",
				"znode", f.s.c.path(p), "error", err)
		} else if err != nil {
			return err
		}
	}
	left, err := m.confirmEmptied(f, pathsOf(open), emptyChange)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(left, func(r requestZnode) bool { return !slices.Contains(open, r) }) {
		m.signal() // a notification's data has changed, which the watch does not report
		return errChangesWaiting
	}
	m.e.c.noteResult(changesPath, stuck)
	m.changes, m.changesUnder = watch, f
	m.noteChangesApplied()
	return nil
}

// skipAnnouncement permanently skips a config change notification that cannot be applied now.
// Applying it later could undo newer changes.
func (m *Mirror) skipAnnouncement(r requestZnode) error {
	if m.entities.stuck[r] {
		return nil
	}
	if err := m.warnUnlessDeposed(r.under.stampAnnouncement(m.ctx, r.path)); err != nil {
		return err
	}
	m.entities.stuck[r] = true
	m.recheckConfigs()
	return nil
}

// emptyChange replaces the data of a config change notification once it has been applied. Applying
// emptyChange has no effect, even on Apache Kafka's brokers.
const emptyChange = `{"version":2,"entity_path":"users/<default>","set":{}}`

// checkDeletable tests whether the znode p can be deleted, without deleting it. It returns the
// error that a deletion would get, or nil if p is deletable or missing.
//
// It sends a multi that deletes p twice. If the first deletion is allowed, the second fails with
// ErrNoNode, and ZooKeeper rolls back both.
func (s *session) checkDeletable(ctx context.Context, p string) error {
	err := s.multi(ctx, ops{s.delete(p, anyVersion), s.delete(p, anyVersion)})
	if errors.Is(err, gozk.ErrNoNode) {
		return nil
	}
	return err
}

func (m *Mirror) logRefusal(change configChange, reason error) {
	m.log.Error("a change of kafka-configs --zookeeper is not applied", "entity", change.Entity, "error", reason)
}

func (m *Mirror) applyChange(r requestZnode, waiting *waitingChanges) (err error) {
	m.ordering.Lock()
	defer m.ordering.Unlock()
	if m.rereadMarkers {
		if waiting.distrusted, err = r.under.s.readDistrusted(m.ctx); err != nil {
			return err
		}
		m.rereadMarkers = false
	}
	change, err := m.readChange(r, *waiting)
	if change == nil {
		return err
	}
	if err := m.root.verify(m.ctx, r.under.s); err != nil {
		return err
	}
	if err := r.under.writeBaseline(m.ctx, change.path(), change.baseline.beforeLog); err != nil {
		return err
	}
	var refusal error
	changed := false
	err = m.write(r.under, func(image *metadata.Image) (records []metadata.Record) {
		records, refusal = change.records(image, m.store)
		changed = len(records) > 0
		return records
	})
	if err != nil {
		return err
	}
	m.logOutcome(change, changed, refusal)
	return r.under.writeBaseline(m.ctx, change.path(), change.baseline.afterLog)
}

func (m *Mirror) logOutcome(change *announcedChange, changed bool, refusal error) {
	if refusal == nil && change.fromZnode && len(change.supportedKeys()) < len(change.keys()) {
		refusal = errors.New(
			"only SCRAM credentials and settings of brokers can be changed in ZooKeeper; use kafka-configs --bootstrap-server")
	}
	if changed {
		m.log.Info("applied a change of kafka-configs --zookeeper", "entity", change.Entity)
	}
	if !changed && refusal == nil && change.fromZnode && isEntity(change.path()) {
		m.log.Warn(
			"a change of kafka-configs --zookeeper has no effect: nothing is new, or the controller has overwritten its znode; check the settings",
			"entity", change.Entity)
	}
	if refusal != nil {
		m.logRefusal(change.configChange, refusal)
	}
}

// activePollInterval is the pause between attempts to write to the metadata log. Writes fail after
// this node has won the election, until its controller becomes active.
const activePollInterval = 20 * time.Millisecond

func (m *Mirror) write(f *fence, records func(*metadata.Image) []metadata.Record) error {
	for m.e.leading() == f {
		if err := m.store.Write(m.ctx, records); !errors.Is(err, journal.ErrNotLeader) {
			return err
		}
		if !clock.Sleep(m.ctx, activePollInterval) {
			return ErrClosed
		}
	}
	return errLeadershipLost
}

// newestImage waits until m has received the newest metadata, and returns it. Use it instead of
// currentImage right after a controller election, when m may be behind.
func (m *Mirror) newestImage(f *fence) (*metadata.Image, error) {
	err := m.write(f, func(*metadata.Image) []metadata.Record { return nil })
	return m.currentImage(), err
}

// settingsOf returns the settings that the znode p below /config should contain according to image.
func settingsOf(image *metadata.Image, p string) map[string]string {
	switch parent, name := path.Split(p); parent {
	case topicConfigsPath + "/":
		return image.Config(metadata.TopicConfig, name)
	case brokerConfigsPath + "/":
		return image.Config(metadata.BrokerConfig, strings.TrimSuffix(name, zkdata.DefaultEntity))
	}
	// The data was just encoded, so parsing cannot fail.
	values, _ := zkdata.ParseConfig(zkdata.ClientZnodes{}.Load(image)[p])
	return values
}
