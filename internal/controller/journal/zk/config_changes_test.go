package zk

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

const (
	sha256Name = "SCRAM-SHA-256"
	sha512Name = "SCRAM-SHA-512"
	annsPath   = usersPath + "/ann"
)

// credential returns the text of a SCRAM credential that represents a password.
func credential(password string) string {
	return zkdata.ScramText([]byte("salt"), []byte(password), []byte("key"), 4096)
}

// changes is a test cluster in which the user ann has a SCRAM-SHA-256 credential. Until applyAll is
// called, its controller ignores config change notifications in ZooKeeper.
type changes struct {
	*cluster
	tool *Tool
}

func newChanges(t *testing.T) changes {
	w := newWorld(t)
	tool, err := OpenTool(t.Context(), w.options(newLink()))
	w.succeeds(err)
	t.Cleanup(tool.Close)
	c := changes{w.leader(w.join(1)).mirrored(), tool}
	c.inLog(1, "first")
	return c
}

// inLog sets ann's password through the metadata log, as an AlterUserScramCredentials request does.
func (c changes) inLog(mechanism int8, password string) {
	r, err := zkdata.ParseScramCredential("ann", mechanism, credential(password))
	c.succeeds(err)
	c.apply(r)
	c.settle()
}

func (c changes) byOurTool(set map[string]string, remove ...string) {
	c.succeeds(c.tool.c.inSession(c.t.Context(), func(s *session) error {
		_, _, err := s.announce(c.t.Context(), configChange{Entity: "users/ann", Set: set, Delete: remove},
			func(_, _ map[string]string) error { return nil })
		return err
	}))
}

// byApachesTool changes ann's config in ZooKeeper as Kafka's AdminZkClient.changeEntityConfig does.
// It returns the full path of the change notification znode.
func (c changes) byApachesTool(values map[string]string) string {
	c.writeUnannounced(values)
	return c.announce("users/ann")
}

func (c changes) writeUnannounced(values map[string]string) {
	if len(values) == 0 {
		c.succeeds(c.plain.Delete(c.path(annsPath), -1))
	} else {
		_, err := c.plain.Set(c.path(annsPath), zkdata.ConfigJSON(values), -1)
		c.succeeds(err)
	}
}

func (c changes) announce(entity string) string {
	p, err := c.plain.Create(c.path(changePrefix), fmt.Appendf(nil, `{"version":2,"entity_path":%q}`, entity), gozk.FlagSequence, openACL)
	c.succeeds(err)
	return p
}

// applyAll starts a new controller, and waits until it has applied the config change notifications
// in ZooKeeper.
func (c changes) applyAll() {
	c.replaceMirror(promptBroker)
	kit.Until(c.t, "the announcements are applied", func() bool {
		select {
		case <-c.mirror.changesApplied:
			return true
		default:
			return false
		}
	})
}

// A new controller applies the config changes that are pending in ZooKeeper, unless a newer change
// has superseded them.
func TestNewControllerAppliesPendingChanges(t *testing.T) {
	t.Parallel()
	first, second, third := credential("first"), credential("second"), credential("third")
	for name, test := range map[string]struct {
		history func(c changes)
		want    map[string]string
	}{
		"Apache's tool deletes the last credential": {func(c changes) { c.byApachesTool(nil) }, nil},
		"Apache's tool, then ours": {func(c changes) {
			c.byApachesTool(map[string]string{sha256Name: second})
			c.byOurTool(map[string]string{sha512Name: third})
		}, map[string]string{sha256Name: second, sha512Name: third}},
		"our tool twice": {func(c changes) {
			c.byOurTool(map[string]string{sha256Name: second})
			c.byOurTool(map[string]string{sha512Name: third})
		}, map[string]string{sha256Name: second, sha512Name: third}},
		"a credential is added and deleted at once": {func(c changes) {
			c.byOurTool(map[string]string{sha256Name: second}, sha256Name)
		}, nil},
		"our tool, then a request": {func(c changes) {
			c.byOurTool(map[string]string{sha256Name: second})
			c.inLog(1, "third")
		}, map[string]string{sha256Name: third}},
		"our tool, then a request that deletes the user": {func(c changes) {
			c.byOurTool(map[string]string{sha256Name: second})
			c.apply(&metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 1})
			c.settle()
		}, nil},
		"Apache's tool, then a change of the copy without an announcement": {func(c changes) {
			c.byApachesTool(map[string]string{sha256Name: second})
			_, err := c.plain.Set(c.path(annsPath), zkdata.ConfigJSON(map[string]string{sha256Name: third}), -1)
			c.succeeds(err)
		}, map[string]string{sha256Name: third}}, // as in Kafka, the znode's latest data wins
		"an announcement that cannot be deleted, and would count again and again": {func(c changes) {
			_, err := c.plain.Create(c.byApachesTool(map[string]string{sha256Name: second})+"/child", nil, 0, openACL)
			c.succeeds(err)
		}, map[string]string{sha256Name: first}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newChanges(t)
			test.history(c)
			c.applyAll()
			if got := settingsOf(c.image, annsPath); !maps.Equal(got, test.want) {
				t.Errorf("the user has %v, want %v", got, test.want)
			}
		})
	}
}

func (c changes) awaitAnnouncements(want int) {
	c.t.Helper()
	c.sync()
	kit.Until(c.t, fmt.Sprintf("there are %d announcements", want), func() bool {
		names, _, err := c.plain.Children(c.path(changesPath))
		return err == nil && len(names) == want
	})
}

func TestAnnouncementThatCannotBeEmptiedIsDeleted(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	p := c.byApachesTool(map[string]string{sha256Name: credential("second")})
	_, err := c.plain.SetACL(p, gozk.WorldACL(gozk.PermRead), -1)
	c.succeeds(err)
	c.applyAll()
	c.awaitPassword("second")
	c.awaitAnnouncements(0)
}

// A broker hangs while a tool changes passwords through ZooKeeper. The controller must still apply
// all changes and update the znodes, but must not confirm the changes by removing their
// notifications. The next controller must not apply them a second time.
func TestChangesBesideAHungBroker(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.byOurTool(map[string]string{sha256Name: credential("second")})
	broker := make(hungBroker)
	c.replaceMirror(broker.await)
	broker.nextWait(t)
	c.byOurTool(map[string]string{sha256Name: credential("third")})
	broker.nextWait(t)
	c.awaitPassword("third")
	c.awaitAnnouncements(2)

	c.apply(&metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 1})
	c.settle()
	c.applyAll()
	c.awaitAnnouncements(0)
	if got := settingsOf(c.image, annsPath); len(got) > 0 {
		t.Errorf("the deleted user is back with %v", got)
	}
}

func TestAnnouncementThatIsWrittenAgainIsConfirmed(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	p := c.byApachesTool(map[string]string{sha256Name: credential("second")})
	c.link.once(deliver, func(frame []byte) bool {
		if !bytes.Contains(frame, []byte(emptyChange)) {
			return false
		}
		_, err := c.plain.Set(p, []byte(`{"version":2,"entity_path":"users/ann"}`), anyVersion)
		return err == nil
	})
	c.applyAll()
	c.awaitAnnouncements(0)
}

// A tool changes a password in ZooKeeper. The user's znode is overwritten before the controller
// sees the change notification. The new password must still take effect.
func TestChangeSurvivesAnOverwrittenZnode(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.applyAll()
	data, err := json.Marshal(configChange{Entity: "users/ann", Set: map[string]string{sha256Name: credential("second")}})
	c.succeeds(err)
	_, err = c.plain.Multi(&gozk.CreateRequest{Path: c.path(changePrefix), Data: data, Acl: openACL, Flags: gozk.FlagSequence},
		&gozk.DeleteRequest{Path: c.path(annsPath), Version: -1})
	c.succeeds(err)
	c.awaitPassword("second")
}

// The controller compares the znodes with its metadata in order to correct them. Meanwhile Apache
// Kafka's tool changes a password in ZooKeeper. The controller must apply that change, not revert
// it.
func TestChangeDuringAComparisonIsApplied(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.applyAll()
	c.settle()
	c.link.once(deliver, func(frame []byte) bool {
		return bytes.Contains(frame, []byte(annsPath)) && c.byApachesTool(map[string]string{sha256Name: credential("second")}) != ""
	})
	c.mirror.rewrite()
	c.awaitPassword("second")
}

// The controller finds an invalid credential in ZooKeeper, and writes the previous one back. While
// that write is in flight, Apache Kafka's tool sets a new password. The new password must take
// effect.
func TestChangeBeforeACorrectionIsApplied(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.applyAll()
	c.settle()
	c.link.once(deliver, func(frame []byte) bool {
		return bytes.Contains(frame, []byte(credential("first"))) &&
			c.byApachesTool(map[string]string{sha256Name: credential("second")}) != ""
	})
	c.byApachesTool(map[string]string{sha256Name: "invalid"})
	c.awaitPassword("second")
}

func (c changes) awaitPassword(password string) {
	c.t.Helper()
	kit.Until(c.t, "the user has the password "+password, func() bool {
		return settingsOf(c.mirror.currentImage(), annsPath)[sha256Name] == credential(password)
	})
}

// FuzzConfigChange converts arbitrary config change notifications to metadata records. The records
// must apply to the metadata image without error. Converting the same notification again must then
// yield no records.
func FuzzConfigChange(f *testing.F) {
	f.Add(
		`{"entity_path":"users/a%20b","set":{"SCRAM-SHA-256":"salt=YQ==,stored_key=Yg==,server_key=Yw==,iterations=4096"},"delete":["SCRAM-SHA-512"]}`)
	f.Add(`{"entity_path":"brokers/<default>","set":{"a":"b"},"delete":["c"]}`)
	f.Add(`{"entity_path":"users/a","set":{"SCRAM-SHA-256":"iterations=1,salt=YQ==,stored_key=Yg==,server_key=Yw=="}}`)
	store := ConfigStore{CheckBroker: func(map[string]string, bool) error { return nil }}
	f.Fuzz(func(t *testing.T, text string) {
		var change configChange
		if json.Unmarshal([]byte(text), &change) != nil || !config.IsZnodePath("/"+change.Entity) {
			return
		}
		empty := metadata.NewImage("")
		records, err := change.records(empty, store)
		if err != nil {
			return
		}
		delta := metadata.NewDelta(empty)
		for _, r := range records {
			if err := delta.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		if again, err := change.records(delta.Image(0, 0), store); len(again) > 0 || err != nil {
			t.Errorf("the second time there are %d records (%v)", len(again), err)
		}
	})
}
