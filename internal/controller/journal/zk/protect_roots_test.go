package zk

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// protectedRoot is a test cluster with zookeeper.set.acl and without a chroot. Its controller has
// already read /admin and /config.
type protectedRoot struct {
	*desk
	tool  *Tool
	owner *session
}

func newProtectedRoot(t *testing.T) protectedRoot {
	t.Parallel()
	w := worldWithLogins(t)
	w.chroot = ""
	r := protectedRoot{desk: &desk{cluster: w.leader(w.joinAsKafka(1)).mirrored()}}
	r.tool, r.owner = w.toolAsKafka()
	r.createT(1)
	r.replaceController(promptBroker)
	r.settle()
	r.succeeds(r.step())
	return r
}

func (r protectedRoot) changes() changes { return changes{r.cluster, r.tool} }

// step processes the topic deletion requests in /admin/delete_topics. It makes two passes, because
// the first pass might do no more than create that znode.
func (r protectedRoot) step() error {
	_, err := r.orders.step(r.deletions, nil)
	if err == nil {
		_, err = r.orders.step(r.deletions, nil)
	}
	return err
}

// replace deletes a top-level znode such as /admin, using the owner's session. An unauthenticated
// client then creates the given znodes and their parents, and sets their ACLs to newOwners.
func (r protectedRoot) replace(root string, znodes map[string]string, newOwners []gozk.ACL) {
	_, err := r.owner.removeTree(r.t.Context(), root)
	r.succeeds(err)
	created := map[string]bool{}
	var create func(p string)
	create = func(p string) {
		if p != "/" && !created[p] {
			create(path.Dir(p))
			_, err := r.plain.Create(p, []byte(znodes[p]), 0, openACL)
			r.succeeds(err)
			created[p] = true
		}
	}
	// The reverse order creates a user's znode before its notification in /config/changes.
	for _, p := range slices.Backward(slices.Sorted(maps.Keys(znodes))) {
		create(p)
	}
	for p := range created {
		_, err := r.plain.SetACL(p, aclFor(p, newOwners), anyVersion)
		r.succeeds(err)
	}
}

// before calls f once, just before the controller's next ZooKeeper request that mentions path p.
func (c *cluster) before(p string, f func()) {
	c.link.once(deliver, func(frame []byte) bool {
		found := bytes.Contains(frame, []byte(p))
		if found {
			f()
		}
		return found
	})
}

// wantOwnersOrderToCount checks that no topic has been deleted so far. It then requests a deletion
// in /admin/delete_topics as the znode's owner, and checks that the controller executes it.
func (r protectedRoot) wantOwnersOrderToCount() {
	r.t.Helper()
	r.succeeds(r.step())
	r.want("[]", deleteT, false)
	r.order(deleteT, "", gozk.PermAll)
	r.succeeds(r.step())
	r.want("[1]", deleteT, false)
}

func (r protectedRoot) setACL(p string, acl []gozk.ACL) {
	r.t.Helper()
	_, err := r.owner.setACL(r.t.Context(), p, acl)
	r.succeeds(err)
}

func (r protectedRoot) awaitOwners(p string, owners []gozk.ACL) {
	r.t.Helper()
	kit.Until(r.t, p+" belongs to "+idsText(owners), func() bool {
		found, err := r.owner.getACL(r.t.Context(), p)
		return err == nil && sameACL(ownersOf(found.acl), owners)
	})
}

var (
	twoOwners    = slices.Concat(kafkaOwns, gozk.DigestACL(gozk.PermAll, "backup", "p"))
	strangerOwns = gozk.DigestACL(gozk.PermAll, "stranger", "p")
	plantedOrder = map[string]string{deleteT: ""}
	plantedUser  = map[string]string{
		annsPath:              string(zkdata.ConfigJSON(map[string]string{sha512Name: credential("planted")})),
		changePrefix + "0":    `{"version":2,"entity_path":"users/ann"}`,
		"/config/application": "",
	}
)

func TestOrderBelowAReplacedRootIsDropped(t *testing.T) {
	r := newProtectedRoot(t)
	r.replace(adminPath, plantedOrder, kafkaOwns)
	r.replaceController(promptBroker)
	r.settle()
	r.wantOwnersOrderToCount()
}

func TestRootIsReplacedWhileOrdersAreRead(t *testing.T) {
	r := newProtectedRoot(t)
	r.before(deleteTopicsPath, func() { r.replace(adminPath, plantedOrder, kafkaOwns) })
	if r.step() == nil {
		t.Error("the replacement is not noticed")
	}
	r.wantOwnersOrderToCount()
}

func TestLockedRootIsReported(t *testing.T) {
	r := newProtectedRoot(t)
	r.replace(adminPath, plantedOrder, strangerOwns)
	if err := r.step(); err == nil || !strings.Contains(err.Error(), "super user") {
		t.Errorf("got the error %v", err)
	}
	r.succeeds(r.plain.AddAuth("digest", []byte("stranger:p")))
	deleteTree(r.plain, deleteTopicsPath)
	r.wantOwnersOrderToCount()
}

func TestBrokerStartsBesideALockedRoot(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.replace(configsPath, plantedUser, strangerOwns)
	r.joinAsKafka(2)
	r.replaceMirror(promptBroker)
	r.awaitLogged(errRootLocked.Error())
}

func TestLateReclaimSparesNewOrders(t *testing.T) {
	r := newProtectedRoot(t)
	r.replace(adminPath, nil, nil)
	r.succeeds(r.step())
	r.order(deleteT, "", gozk.PermAll)
	if err := r.owner.reclaimRoot(t.Context(), adminPath, znode{stat: &gozk.Stat{}}); !isConflict(err) {
		t.Errorf("got the error %v", err)
	}
	r.want("[]", deleteT, true)
}

func TestUserBelowAReplacedRootIsDropped(t *testing.T) {
	t.Parallel()
	password := map[string]string{sha256Name: credential("first")}
	for name, history := range map[string]func(r protectedRoot){
		"the controller comes first": func(r protectedRoot) {
			r.replace(configsPath, plantedUser, kafkaOwns)
			r.changes().applyAll()
			r.changes().byOurTool(password)
		},
		"the tool comes first": func(r protectedRoot) {
			r.replace(configsPath, plantedUser, kafkaOwns)
			r.changes().byOurTool(password)
			r.changes().applyAll()
		},
		"while the controller reads": func(r protectedRoot) {
			r.before(changesPath, func() { r.replace(configsPath, plantedUser, kafkaOwns) })
			r.changes().applyAll()
			r.changes().byOurTool(password)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.mirror.Close()
			history(r)
			r.changes().awaitPassword("first")
			if got := settingsOf(r.mirror.currentImage(), annsPath); len(got) != 1 {
				t.Errorf("the user has %v", got)
			}
			r.want("[]", "/config/application", true)
		})
	}
}

func TestNoKeysAreCopiedBelowAReplacedRoot(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.replace(configsPath, plantedUser, nil)
	w := r.writeByHand()
	r.succeeds(w.set(annsPath, []byte(credential("secret"))))
	if w.flush() == nil {
		t.Error("the keys were written into a stranger's znode")
	}
}

func TestOpenedParentOfOrdersIsProtectedAgain(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.ProtectZnodes(t.Context())
	r.awaitLogged("protected znodes that were open") // the root znode had an open ACL
	r.setACL(ownPath, twoOwners)
	r.setACL(topicsPath, openACL)
	r.setACL(deleteTopicsPath, openACL)
	r.succeeds(r.step())
	for _, p := range []string{topicsPath, deleteTopicsPath, ownPath} {
		r.awaitOwners(p, twoOwners)
	}
	r.wantOwnersOrderToCount()
}

func TestOrderBelowAnUnreadableRootCounts(t *testing.T) {
	r := newProtectedRoot(t)
	r.order(deleteT, "", gozk.PermAll)
	r.setACL(adminPath, gozk.AuthACL(gozk.PermAdmin))
	r.succeeds(r.step())
	r.want("[1]", deleteT, false)
}

func TestReclaimedRootGetsTheNewestOwners(t *testing.T) {
	r := newProtectedRoot(t)
	r.setACL(ownPath, twoOwners)
	r.replace(adminPath, plantedOrder, nil)
	r.succeeds(r.step())
	r.awaitOwners(adminPath, twoOwners)
}

func TestTopicsAreCopiedBesideLockedZnodes(t *testing.T) {
	t.Parallel()
	for name, lock := range map[string]func(r protectedRoot){
		"the root of settings": func(r protectedRoot) { r.replace(configsPath, plantedUser, strangerOwns) },
		"the root of orders":   func(r protectedRoot) { r.replace(adminPath, map[string]string{electPath: ""}, strangerOwns) },
		"the users":            func(r protectedRoot) { r.setACL(usersPath, strangerOwns) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.mirror.Close()
			lock(r)
			r.replaceMirror(promptBroker)
			for i, topic := range []string{"first", "second"} {
				r.apply(&metadata.TopicRecord{Name: topic, TopicID: metadata.UUID{2, byte(i)}})
				kit.Until(t, "the copy has the topic "+topic, func() bool {
					stat, err := r.owner.exists(t.Context(), topicPath(topic))
					return err == nil && stat != nil
				})
			}
		})
	}
}

func TestSettingsAreCopiedWhenTheLockIsGone(t *testing.T) {
	r := newProtectedRoot(t)
	r.setACL(topicConfigsPath, gozk.AuthACL(gozk.PermAdmin))
	r.apply(&metadata.TopicRecord{Name: "new", TopicID: metadata.UUID{2}})
	r.awaitLogged("cannot update Kafka's znodes")
	r.setACL(topicConfigsPath, kafkaOwns)
	kit.Until(t, "the settings are copied", func() bool { return r.exists(topicConfigPath("new")) })
}

func TestOrderBelowAnOpenAndUnreadableRootIsDropped(t *testing.T) {
	r := newProtectedRoot(t)
	r.order(deleteT, "", gozk.PermAll)
	r.setACL(adminPath, gozk.WorldACL(gozk.PermAll&^gozk.PermRead))
	r.wantOwnersOrderToCount()
}
