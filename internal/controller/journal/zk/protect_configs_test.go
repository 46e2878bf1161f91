package zk

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// openAndPlant makes the config znodes writable for everybody. An unauthenticated client then adds
// a SCRAM-SHA-512 credential and a change notification for it.
func (r protectedRoot) openAndPlant() {
	for _, p := range changeParents {
		r.setACL(p, openACL)
	}
	_, err := r.plain.Create(annsPath, []byte(plantedUser[annsPath]), 0, openACL)
	r.succeeds(err)
	r.changes().announce("users/ann")
}

func (r protectedRoot) protectByTool() {
	_, err := r.tool.SetACLs(r.t.Context(), true)
	r.succeeds(err)
	r.settled(r.member)
}

func TestUserBelowOpenedZnodesIsDropped(t *testing.T) {
	t.Parallel()
	for name, history := range map[string]func(r protectedRoot){
		"the controller comes first": func(r protectedRoot) {
			r.openAndPlant()
			r.changes().applyAll()
		},
		"while the controller reads": func(r protectedRoot) {
			r.before(changesPath, r.openAndPlant)
			r.changes().applyAll()
		},
		"kafka-configs comes first": protectedRoot.openAndPlant,
		"zookeeper-security-migration comes first": func(r protectedRoot) {
			r.openAndPlant()
			r.protectByTool()
		},
		"the announcement outlasts the closing": func(r protectedRoot) {
			r.setACL(changesPath, openACL)
			r.succeeds(r.plain.AddAuth("digest", []byte("stranger:p")))
			data := `{"entity_path":"users/ann","set":{"SCRAM-SHA-512":"` + credential("planted") + `"}}`
			for _, p := range []string{changePrefix, changePrefix + "/child"} {
				_, err := r.plain.Create(p, []byte(data), 0, aclFor(changesPath, strangerOwns))
				r.succeeds(err)
			}
			_, err := r.owner.keepConfigsClosed(r.t.Context())
			r.succeeds(err)
			r.succeeds(r.plain.Delete(changePrefix+"/child", anyVersion))
		},
		"the closing is interrupted": func(r protectedRoot) {
			r.openAndPlant()
			r.setACL(changesPath, strangerOwns)
			if _, err := r.owner.keepConfigsClosed(r.t.Context()); !errors.Is(err, errLocked) {
				r.t.Fatalf("got the error %v", err)
			}
			r.succeeds(r.plain.AddAuth("digest", []byte("stranger:p")))
			_, err := r.plain.SetACL(changesPath, kafkaOwns, anyVersion)
			r.succeeds(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.mirror.Close()
			history(r)
			r.mirror.Close()
			r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
			r.changes().applyAll()
			r.changes().awaitPassword("first")
			if got := settingsOf(r.mirror.currentImage(), annsPath); len(got) != 1 {
				t.Errorf("the user has %v", got)
			}
		})
	}
}

// TestOpenedZnodesAreClosedWithoutAnAnnouncement makes /config/users writable for everybody and
// plants a credential there, without a change notification. The controller must restore the ACL. It
// must also delete the credential, which Apache Kafka's kafka-configs would otherwise pick up.
func TestOpenedZnodesAreClosedWithoutAnAnnouncement(t *testing.T) {
	r := newProtectedRoot(t)
	r.succeeds(r.owner.ensure(t.Context(), annsPath, []byte(plantedUser[annsPath])))
	r.setACL(usersPath, openACL)
	r.awaitOwners(usersPath, kafkaOwns)
	kit.Until(t, "the credential is removed", func() bool {
		stat, err := r.owner.exists(t.Context(), annsPath)
		return stat == nil && err == nil
	})
}

func TestLateClosingSparesNewChanges(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.openAndPlant()
	warnings := 0
	r.tool.c.o.OnDrop = func(string) { warnings++ }
	r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
	if err := r.owner.closeConfigsAgain(t.Context(),
		znode{data: []byte(configsFoundOpen), stat: &gozk.Stat{Version: 1}}); !isConflict(err) {
		t.Errorf("got the error %v", err)
	}
	r.changes().awaitAnnouncements(1)
	if warnings != 1 {
		t.Errorf("the tool has warned %d times", warnings)
	}
}

// TestUsersOfAnOpenClusterAreKept opens a cluster's znodes to everybody, adds a user, and protects
// the znodes again. The user must be kept, because the whole cluster was open, not just /config.
func TestUsersOfAnOpenClusterAreKept(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.setACL(ownPath, openACL)
	r.openAndPlant()
	_, err := r.owner.keepConfigsClosed(t.Context())
	r.succeeds(err)
	r.protectByTool()
	r.changes().applyAll()
	if got := settingsOf(r.mirror.currentImage(), annsPath); len(got) != 1 {
		t.Errorf("the user has %v", got)
	}
}

func TestAddedIdentityMayAnnounce(t *testing.T) {
	r := newProtectedRoot(t)
	for _, p := range changeParents {
		r.setACL(p, aclFor(p, twoOwners))
	}
	r.succeeds(r.plain.AddAuth("digest", []byte("backup:p")))
	_, err := r.plain.Create(annsPath, zkdata.ConfigJSON(map[string]string{sha256Name: credential("first")}), 0, twoOwners)
	r.succeeds(err)
	r.changes().announce("users/ann")
	r.changes().awaitPassword("first")
	r.awaitOwners(changesPath, twoOwners)
}

func TestAnnouncementBelowAnUnreadableParentIsFound(t *testing.T) {
	r := newProtectedRoot(t)
	r.setACL(changesPath, gozk.AuthACL(gozk.PermAll&^gozk.PermRead))
	r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
	r.setACL(changesPath, kafkaOwns)
	r.changes().awaitPassword("first")
}

func TestOpeningCountsOnce(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.openAndPlant()
	sawOpen := false
	// Let a tool repair the ACLs right after the controller has seen that they are open to
	// everybody.
	r.link.once(deliver, func(frame []byte) bool {
		readsNote := strings.Contains(string(frame), configsClosedPath)
		if sawOpen && readsNote {
			r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
			return true
		}
		sawOpen = sawOpen || !readsNote && strings.Contains(string(frame), configsPath)
		return false
	})
	_, err := r.orders.f.s.keepConfigsClosed(t.Context())
	r.succeeds(err)
	r.changes().applyAll()
	r.changes().awaitPassword("first")
}

func TestToolReportsItsDroppedChange(t *testing.T) {
	r := newProtectedRoot(t)
	err := r.tool.AlterConfig(t.Context(), "users/ann",
		map[string]string{sha256Name: credential("first")}, nil, func(_, _ map[string]string) error {
			r.setACL(changesPath, openACL)
			return nil
		})
	if err == nil || !strings.Contains(err.Error(), "repeat the command") {
		t.Errorf("got the error %v", err)
	}
}

func TestUnreadableACLIsNotTakenForClosed(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.setACL(configsPath, gozk.WorldACL(gozk.PermCreate|gozk.PermDelete))
	if _, err := r.owner.keepConfigsClosed(t.Context()); !errors.Is(err, gozk.ErrNoAuth) {
		t.Errorf("got the error %v", err)
	}
}
