package zk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/clock"
	"gregor/internal/journal"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// kafka-configs --zookeeper writes the znode of a user or a broker, and announces that with a znode below changesPath. The active
// controller writes the change to the metadata log, and then deletes the announcement. So a change waits in ZooKeeper while no broker runs.
const (
	changesPath  = configsPath + "/changes"
	changePrefix = changesPath + "/config_change_"
)

// configChange is the data of an announcement.
type configChange struct {
	Version int    `json:"version"`
	Entity  string `json:"entity_path"` // below configsPath
	// Apache Kafka's tool does not write the following fields, and its brokers ignore them. With them, the change does not depend on
	// the znode of the entity, which is a copy that the controller may overwrite at any time.
	Set    map[string]string `json:"set,omitempty"`
	Delete []string          `json:"delete,omitempty"`

	complete bool // Set has all settings of the entity
}

// path returns the znode of the entity.
func (c configChange) path() string { return configsPath + "/" + c.Entity }

// ConfigStore is how the mirror of the active controller changes the metadata.
type ConfigStore struct {
	// Write appends what records returns for the newest metadata, and waits until the mirror has it.
	Write func(ctx context.Context, records func(*metadata.Image) []metadata.Record) error
	// AwaitBroker waits until the broker of this node has what was written, or until the limit has passed.
	AwaitBroker func(ctx context.Context, limit time.Duration) error
	// CheckBroker checks all dynamic settings of one broker, or the default of all.
	CheckBroker func(values map[string]string, perBroker bool) error
}

// AwaitConfigChanges waits briefly until the changes that were made before the start are applied, if this node leads.
func (m *Mirror) AwaitConfigChanges(ctx context.Context) {
	if m.e.leading() != nil {
		awaitBriefly(ctx, m.changesApplied)
	}
}

// takeChanges applies the announcements, if there may be new ones.
func (m *Mirror) takeChanges(f *fence) error {
	root, err := f.s.ownRoot(m.ctx, configsPath)
	if err != nil {
		return err
	}
	if root != m.root {
		m.root = root
		m.changes = nil
		m.rewrite()
	}
	if m.store.Write != nil && (m.changes == nil || len(m.changes) > 0 || m.changesUnder != f) {
		return m.applyChanges(f)
	}
	return nil
}

// applyChanges applies and confirms all announcements, in their order, and sets a watch for the next.
func (m *Mirror) applyChanges(f *fence) error {
	names, watch, err := f.s.childrenW(m.ctx, changesPath)
	if errors.Is(err, gozk.ErrNoNode) {
		if err = f.s.ensure(m.ctx, changesPath, nil); err == nil {
			names, watch, err = f.s.childrenW(m.ctx, changesPath)
		}
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", f.s.c.path(changesPath), err)
	}
	paths := slices.DeleteFunc(childPaths(changesPath, names), func(p string) bool { return !strings.HasPrefix(p, changePrefix) })
	slices.Sort(paths)
	open, err := m.confirmEmptied(f, paths, emptyChange)
	if err != nil {
		return err
	}
	waiting := m.listChanges(f, open)
	var stuck error
	for _, r := range open {
		p := r.path
		m.writtenConfigs = nil // the tool has written into the copy
		// An announcement that stayed would be applied again and again, and undo what was changed since.
		err := f.s.checkDeletable(m.ctx, p)
		if err == nil {
			err = m.applyChange(r, waiting)
		}
		if err == nil {
			err = m.emptyRequest(r, emptyChange)
		}
		if isStuck(err) {
			m.unannounced.lastComplete = nil // the copy must not go on showing this change
			stuck = fmt.Errorf("the change in %s cannot be applied; delete that znode: %w", f.s.c.path(p), err)
			m.log.Warn("cannot apply a change of kafka-configs --zookeeper; delete its znode, and let the tool log in at ZooKeeper as the brokers do", "znode", f.s.c.path(p), "error", err)
		} else if err != nil {
			return err
		}
	}
	left, err := m.confirmEmptied(f, pathsOf(open), emptyChange)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(left, func(r request) bool { return !slices.Contains(open, r) }) {
		m.signal() // somebody has written into an announcement, which fires no watch
		return errChangesWaiting
	}
	m.e.c.noteResult(changesPath, stuck)
	m.changes, m.changesUnder = watch, f
	m.noteChangesApplied()
	return nil
}

// emptyChange is an announcement that changes nothing, also for the controllers of older releases and for Apache Kafka's brokers.
const emptyChange = `{"version":2,"entity_path":"users/<default>","set":{}}`

// waitingChanges are the announcements at one moment.
type waitingChanges struct {
	zxids     map[int64]bool // of their creation; our tool writes the znode of the entity in the same transaction
	inherited bool           // this controller has not written into the copy yet
}

func (m *Mirror) listChanges(f *fence, open []request) waitingChanges {
	w := waitingChanges{zxids: map[int64]bool{}, inherited: m.changesUnder != f}
	for _, r := range open {
		w.zxids[r.created] = true
	}
	return w
}

// overwritten reports whether somebody other than our tool has written the znode of an entity after an announcement: a controller, or
// Apache Kafka's tool, whose own announcement then stands for all that the entity has.
func (w waitingChanges) overwritten(entity znode, announcement request) bool {
	return entity.stat != nil && entity.stat.Mzxid > announcement.created && !w.zxids[entity.stat.Mzxid]
}

// checkDeletable returns the error that deleting a znode would have, if it exists. The multi fails in any case.
func (s *session) checkDeletable(ctx context.Context, p string) error {
	err := s.multi(ctx, ops{s.delete(p, anyVersion), s.delete(p, anyVersion)})
	if errors.Is(err, gozk.ErrNoNode) {
		return nil
	}
	return err
}

// readChange returns the change that an announcement stands for, or nil if there is nothing to apply.
func (m *Mirror) readChange(r request, waiting waitingChanges) (*configChange, error) {
	if !r.isReadable() {
		return nil, gozk.ErrNoAuth
	}
	f := r.under
	var change configChange
	if json.Unmarshal([]byte(r.data), &change) != nil || checkPath("/"+change.Entity) != nil {
		m.log.Warn("ignoring an invalid change in ZooKeeper: it is not the JSON that kafka-configs writes", "znode", f.s.c.path(r.path))
		return nil, nil
	}
	entity, err := f.s.find(m.ctx, change.path())
	if errors.Is(err, gozk.ErrInvalidPath) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	overwritten := waiting.overwritten(entity, r)
	if deletedSince := entity.stat == nil && len(change.Set) > 0; !overwritten && !deletedSince {
		m.unannounced.sighted[change.path()] = sighting{data: entity.data}
	}
	if change.Set != nil || change.Delete != nil {
		// A controller of an older release ignores announcements. What it has written into the copy is newer than they are.
		if waiting.inherited && (overwritten || entity.stat == nil) {
			m.log.Warn("a change of kafka-configs --zookeeper is dropped, because its znode was written again since; repeat it if it is still needed", "entity", change.Entity)
			return nil, nil
		}
		return &change, nil
	}
	// Apache Kafka's tool deletes the znode of a user together with the last credential.
	if overwritten || entity.stat == nil && path.Dir(change.path()) != usersPath {
		return nil, nil
	}
	change.complete = true
	if change.Set, err = parseConfig(entity.data); err != nil {
		m.log.Warn("ignoring an invalid change in ZooKeeper", "znode", f.s.c.path(change.path()), "error", err)
		return nil, nil
	}
	return &change, nil
}

func (m *Mirror) applyChange(r request, waiting waitingChanges) error {
	change, err := m.readChange(r, waiting)
	if change == nil {
		return err
	}
	if err := m.root.verify(m.ctx, r.under.s); err != nil {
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
	if refusal == nil && change.complete && !maps.Equal(change.Set, settingsOf(m.currentImage(), change.path())) {
		refusal = errors.New("only SCRAM credentials and settings of brokers can be changed in ZooKeeper; use kafka-configs --bootstrap-server")
	}
	if changed {
		m.log.Info("applied a change of kafka-configs --zookeeper", "entity", change.Entity)
	}
	if !changed && refusal == nil && change.complete && toolMayChange(change.path()) {
		m.log.Warn("a change of kafka-configs --zookeeper has no effect: nothing is new, or the controller has overwritten its znode; check the settings", "entity", change.Entity)
	}
	if refusal != nil {
		m.log.Error("a change of kafka-configs --zookeeper is not applied", "entity", change.Entity, "error", refusal)
	}
	return nil
}

// activeAgain is how often the mirror asks a controller that is not active yet, although its node leads.
const activeAgain = 20 * time.Millisecond

func (m *Mirror) write(f *fence, records func(*metadata.Image) []metadata.Record) error {
	for m.e.leading() == f {
		if err := m.store.Write(m.ctx, records); !errors.Is(err, journal.ErrNotLeader) {
			return err
		}
		if !clock.Sleep(m.ctx, activeAgain) {
			return ErrClosed
		}
	}
	return errLost
}

// settingsOf returns what the copy of an image has in a znode below configsPath.
func settingsOf(image *metadata.Image, p string) map[string]string {
	switch parent, name := path.Split(p); parent {
	case topicConfigsPath + "/":
		return image.Config(metadata.TopicConfig, name)
	case brokerConfigsPath + "/":
		return image.Config(metadata.BrokerConfig, strings.TrimSuffix(name, DefaultEntity))
	}
	values, _ := parseConfig(clientZnodes{}.load(image)[p]) // it was just encoded
	return values
}

// parseConfig reads the data of a znode below configsPath. The error does not show the data, which may be a secret.
func parseConfig(data []byte) (map[string]string, error) {
	var v struct{ Config map[string]string }
	if len(data) > 0 && json.Unmarshal(data, &v) != nil {
		return nil, errors.New(`the data is not of the form {"version":1,"config":{"key":"value"}}`)
	}
	if v.Config == nil {
		v.Config = map[string]string{}
	}
	return v.Config, nil
}

// records returns what makes the change in an image. There are none for other entities than users and brokers.
func (c configChange) records(image *metadata.Image, store ConfigStore) ([]metadata.Record, error) {
	switch kind, name := path.Split(c.Entity); {
	case kind == "users/" && name != DefaultEntity:
		return c.userRecords(image, name)
	case kind == "brokers/":
		return c.brokerRecords(image, name, store)
	}
	return nil, nil
}

func (c configChange) userRecords(image *metadata.Image, name string) (records []metadata.Record, err error) {
	user, err := url.QueryUnescape(name)
	if err != nil || len(user) > math.MaxInt16 {
		return nil, errors.New("this is not the URL-encoded name of a user")
	}
	for _, mechanism := range slices.Sorted(maps.Keys(scramNames)) {
		key, old := scramNames[mechanism], image.ScramCredential(mechanism, user)
		text, set := c.Set[key]
		switch {
		case set && !slices.Contains(c.Delete, key):
			r, err := ParseScramCredential(user, mechanism, text)
			if err != nil {
				return nil, err
			}
			if old == nil || scramText(r) != scramText(old) {
				records = append(records, r)
			}
		case old != nil && (c.complete || slices.Contains(c.Delete, key)):
			records = append(records, &metadata.RemoveUserScramCredentialRecord{Name: user, Mechanism: mechanism})
		}
	}
	return records, nil
}

func (c configChange) brokerRecords(image *metadata.Image, name string, store ConfigStore) (records []metadata.Record, err error) {
	if name == DefaultEntity {
		name = ""
	} else if id, err := strconv.ParseUint(name, 10, 31); err != nil || strconv.FormatUint(id, 10) != name {
		return nil, errors.New("this is not a broker id")
	}
	old, values := image.Config(metadata.BrokerConfig, name), map[string]string{}
	if !c.complete {
		maps.Copy(values, old)
	}
	c.applyTo(values)
	record := func(key string, value *string) {
		records = append(records, &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: name, Name: key, Value: value})
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if was, ok := old[key]; !ok || was != values[key] {
			record(key, new(values[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		if _, stays := values[key]; !stays {
			record(key, nil)
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	if err := store.CheckBroker(values, name != ""); err != nil {
		return nil, err
	}
	return records, nil
}

func (c configChange) applyTo(values map[string]string) {
	maps.Copy(values, c.Set)
	for _, key := range c.Delete {
		delete(values, key)
	}
}
