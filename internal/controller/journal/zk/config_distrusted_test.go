package zk

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

const bobsPath = usersPath + "/bob"

// lock makes an unrelated ZooKeeper user the owner of a znode, and leaves everybody else only
// publicPerms. It also adds a child znode, so that the brokers cannot delete the znode.
func (r protectedRoot) lock(p string, publicPerms int32) {
	r.succeeds(r.plain.AddAuth("digest", []byte("stranger:p")))
	r.order(p+"/child", "", gozk.PermAll)
	r.setACL(p, slices.Concat(strangerOwns, gozk.WorldACL(publicPerms)))
}

func (r protectedRoot) unlock(p string) {
	_, err := r.plain.SetACL(p, aclFor(p, kafkaOwns), anyVersion)
	r.succeeds(err)
}

// byApachesToolAsOwner imitates kafka-configs --zookeeper, logged in as the owner of the cluster's
// znodes. It sets a SCRAM-SHA-256 credential in the user's znode and keeps the other values there.
// Then it writes a change notification, which covers the whole znode.
func (r protectedRoot) byApachesToolAsOwner(user, password string) {
	p := usersPath + "/" + user
	r.succeeds(r.owner.ensure(r.t.Context(), p, nil))
	_, values, err := r.owner.readConfig(r.t.Context(), p)
	r.succeeds(err)
	values[sha256Name] = credential(password)
	r.succeeds(r.owner.multi(r.t.Context(), ops{r.owner.set(p, zkdata.ConfigJSON(values), anyVersion)}))
	announcement := []byte(`{"version":2,"entity_path":"users/` + user + `"}`)
	r.succeeds(r.owner.multi(r.t.Context(), ops{r.owner.create(changePrefix, announcement, gozk.FlagSequence)}))
}

// awaitOnlyPassword waits until the given password is the user's only credential, both in the
// metadata and in the user's znode.
func (r protectedRoot) awaitOnlyPassword(user, password string) {
	r.t.Helper()
	want := map[string]string{sha256Name: credential(password)}
	kit.Until(r.t, user+" has only the password "+password, func() bool {
		copied, _ := r.tool.Config(r.t.Context(), "users/"+user)
		return maps.Equal(copied, want) && maps.Equal(settingsOf(r.mirror.currentImage(), usersPath+"/"+user), want)
	})
}

func TestLockedUserHoldsUpNobody(t *testing.T) {
	t.Parallel()
	for name, publicPerms := range map[string]int32{
		"readable": gozk.PermRead, "writable": gozk.PermWrite, "both": gozk.PermRead | gozk.PermWrite,
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.mirror.Close()
			r.openAndPlant()
			r.lock(annsPath, publicPerms)
			r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
			r.byApachesToolAsOwner("bob", "other")
			r.changes().applyAll()
			r.changes().awaitPassword("first")
			r.awaitOnlyPassword("bob", "other")
			r.awaitLogged(errLocked.Error() + ": " + annsPath)

			r.changes().inLog(1, "second")
			if data, _, err := r.plain.Get(annsPath); string(data) != plantedUser[annsPath] {
				t.Errorf("the stranger reads %s (%v)", data, err)
			}
			if _, err := r.tool.Config(t.Context(), "users/ann"); !errors.Is(err, ErrDistrusted) {
				t.Errorf("got the error %v", err)
			}
			r.unlock(annsPath)
			r.awaitOnlyPassword("ann", "second")
			r.byApachesToolAsOwner("ann", "third")
			r.awaitOnlyPassword("ann", "third")
		})
	}
}

func TestUsersAreChangedBesideALockedParent(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(2, "deleted")
	r.lock(usersPath, gozk.PermRead|gozk.PermCreate)
	set := map[string]string{sha256Name: credential("first")}
	r.succeeds(r.tool.AlterConfig(t.Context(), "users/ann", set, []string{sha512Name}, func(before, after map[string]string) error {
		if before[sha512Name] == "" || !maps.Equal(after, set) {
			t.Errorf("the check sees %v, and then %v", before, after)
		}
		return nil
	}))
	r.changes().awaitPassword("first")
	r.unlock(usersPath)
	r.awaitOnlyPassword("ann", "first")
}

// While a user's znode has a wrong ACL, it can come to hold a credential that the metadata lacks: a
// planted one, or one that could not be deleted. The ACL is then repaired while no controller runs.
// The next controller must not import that credential.
func TestFreedZnodeBringsNoCredential(t *testing.T) {
	t.Parallel()
	plant := func(r protectedRoot) {
		r.mirror.Close()
		r.lock(annsPath, gozk.PermRead|gozk.PermWrite)
		r.protectByTool()
		r.changes().writeUnannounced(map[string]string{sha512Name: credential("planted")})
	}
	removal := &metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 2}
	for name, history := range map[string]func(r protectedRoot){
		"planted": plant,
		"deleted while the znode was not writable": func(r protectedRoot) {
			r.changes().inLog(2, "deleted")
			r.lock(annsPath, gozk.PermRead)
			r.apply(removal)
			r.settle()
		},
		"deleted while the znode was not readable": func(r protectedRoot) {
			r.changes().inLog(2, "deleted")
			r.mirror.Close()
			r.lock(annsPath, gozk.PermWrite)
			r.apply(removal)
			r.changes().applyAll()
			r.settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.changes().inLog(1, "first")
			history(r)
			r.mirror.Close()
			r.unlock(annsPath)
			r.byApachesToolAsOwner("ann", "second")
			r.changes().applyAll()
			r.awaitLogged(ErrDistrusted.Error())
			r.awaitOnlyPassword("ann", "first")
		})
	}
}

func TestZnodeThatIsLockedAgainStaysDistrusted(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.succeeds(r.owner.distrust(t.Context(), bobsPath))
	r.mirror.entities.corrected = map[string]correction{bobsPath: {}}
	w := r.writeByHand()
	r.succeeds(w.reconcileConfigs(r.image))
	r.succeeds(r.owner.distrust(t.Context(), bobsPath))
	if w.flush() == nil {
		t.Error("the marker was deleted")
	}
}

func TestMarkersNameOnlyUsersAndBrokers(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	for _, name := range []string{"application", "changes", "users:", "users:..", "users:a:b", "brokers"} {
		r.succeeds(r.owner.ensure(t.Context(), distrustedPath+"/"+name, nil))
	}
	got, err := r.owner.readDistrusted(t.Context())
	if !maps.Equal(got, subtrees{usersPath + "/a:b": true, brokerConfigsPath: true}) {
		t.Errorf("got %v (%v)", got, err)
	}
}

func TestEphemeralParentIsReplaced(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.setACL(configsPath, openACL)
	r.succeeds(r.plain.Delete(changesPath, anyVersion))
	_, err := r.plain.Create(changesPath, nil, gozk.FlagEphemeral, openACL)
	r.succeeds(err)
	r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
	r.changes().applyAll()
	r.awaitOnlyPassword("ann", "first")
}

func (r protectedRoot) awaitDistrusted(want subtrees) {
	r.t.Helper()
	kit.Until(r.t, fmt.Sprint("the distrusted znodes are ", want), func() bool {
		got, err := r.owner.readDistrusted(r.t.Context())
		return err == nil && maps.Equal(got, want)
	})
}

func TestFreedParentIsTrustedBesideALockedUser(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "first")
	r.mirror.Close()
	r.order(bobsPath, "", gozk.PermAll)
	r.lock(bobsPath, gozk.PermRead|gozk.PermWrite)
	r.succeeds(r.owner.ensure(t.Context(), markerPath(usersPath)+"/child", nil))
	r.changes().applyAll()
	r.awaitDistrusted(subtrees{bobsPath: true})
	r.awaitOnlyPassword("ann", "first")
}

func TestCredentialStaysDeletedAfterTheCopyStoodStill(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "first")
	r.changes().inLog(2, "deleted")
	r.lock(changesPath, gozk.PermWrite)
	r.awaitLogged("cannot update Kafka's znodes")
	r.apply(&metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 2})
	r.mirror.Close()
	r.unlock(changesPath)
	r.byApachesToolAsOwner("ann", "second")
	r.changes().applyAll()
	r.awaitOnlyPassword("ann", "second")
}

func TestOnlyANewUserWaitsForItsUnreadableZnode(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.changes().byOurTool(map[string]string{sha256Name: credential("first")})
	r.byApachesToolAsOwner("bob", "other")
	r.lock(annsPath, gozk.PermWrite)
	r.lock(bobsPath, gozk.PermWrite)
	r.changes().applyAll()
	r.changes().awaitPassword("first")
	r.settle()
	r.awaitDistrusted(subtrees{annsPath: true})
	r.unlock(bobsPath)
	r.awaitOnlyPassword("bob", "other")
}

func TestOpenClusterOpensNoLockedUser(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.succeeds(c.plain.AddAuth("digest", []byte("stranger:p")))
	_, err := c.plain.SetACL(c.path(annsPath), strangerOwns, anyVersion)
	c.succeeds(err)
	c.inLog(1, "second")
	c.applyAll()
	c.settle()
	if acl, _, err := c.plain.GetACL(c.path(annsPath)); !sameACL(acl, strangerOwns) {
		t.Errorf("the ACL is %v (%v)", acl, err)
	}
}

// A user's znode has an ACL that lets everybody read and write it, but that the brokers cannot
// change. The controller must replace it with a properly protected znode, even though none of its
// own writes to the znode fail.
func TestWritableButLockedUserIsReplaced(t *testing.T) {
	t.Parallel()
	for name, find := range map[string]func(r protectedRoot){
		"the controller finds it": func(r protectedRoot) { r.mirror.ProtectZnodes(r.t.Context()) },
		"a tool finds it":         func(r protectedRoot) { r.succeeds(r.owner.distrust(r.t.Context(), annsPath)) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.changes().inLog(1, "first")
			r.setACL(annsPath, gozk.WorldACL(gozk.PermRead|gozk.PermWrite))
			find(r)
			r.awaitOwners(annsPath, kafkaOwns)
			r.awaitOnlyPassword("ann", "first")
		})
	}
}

func TestNewMarkerStopsTheNextKeys(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "first")
	r.lock(annsPath, gozk.PermRead|gozk.PermWrite)
	r.succeeds(r.owner.distrust(t.Context(), annsPath))
	r.changes().inLog(1, "secret")
	if _, values, err := r.owner.readConfig(t.Context(), annsPath); values[sha256Name] != credential("first") {
		t.Errorf("the stranger reads %v (%v)", values, err)
	}
}

func TestWaitingUserIsDistrustedAfterANewerChange(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.byApachesToolAsOwner("ann", "first")
	r.lock(annsPath, gozk.PermWrite)
	r.changes().applyAll()
	r.settle()
	r.changes().inLog(1, "second")
	if !r.exists(markerPath(annsPath)) {
		t.Error("the announcement could still undo the change")
	}
}

func TestUserWhoseLockedZnodeWasDeletedKeepsItsCredential(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(2, "kept")
	r.mirror.Close()
	r.setACL(annsPath, strangerOwns)
	r.protectByTool()
	r.byApachesToolAsOwner("ann", "second")
	r.changes().applyAll()
	if got := settingsOf(r.mirror.currentImage(), annsPath); got[sha512Name] != credential("kept") {
		t.Errorf("the user has %v", got)
	}
}
