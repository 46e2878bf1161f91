package zk

import (
	"errors"
	"testing"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// An unauthorized ZooKeeper user writes admin requests, with ACLs that keep the brokers from
// deleting them. These requests must not block legitimate ones. They must never be executed, even
// if they later get the brokers' own ACL.
func TestStrangersLockedOrdersHoldUpNoOther(t *testing.T) {
	r := newProtectedRoot(t)
	r.apply(&metadata.TopicRecord{Name: "u", TopicID: metadata.UUID{2}})
	r.setACL(adminPath, openACL)
	planted := map[string]string{deleteTopicsPath + "/u": "", reassignPath: `{"partitions":[{"topic":"t","replicas":[3]}]}`}
	for p, data := range planted {
		r.order(p, data, gozk.PermAll)
		r.lock(p, gozk.PermRead|gozk.PermWrite)
	}
	protector := &protector{m: r.mirror, walked: r.orders.f, release: func() {}}
	protect := func(want error) {
		t.Helper()
		if _, err := protector.attempt(r.orders.f.s); !errors.Is(err, want) {
			t.Fatalf("got the error %v, want %v", err, want)
		}
	}
	protect(errLocked)
	r.order(deleteT, "", gozk.PermAll)
	protect(errLocked)
	for p := range planted {
		r.unlock(p)
	}
	r.succeeds(r.step())
	r.carryOut(r.reassignments, nil)
	r.want("[1]", deleteT, false)

	protect(nil)
	for p := range planted {
		r.want("[1]", p, false)
	}
	r.want("[1]", protectingPath, false)
}

// newLockedOrder returns a cluster with a topic deletion request that the brokers cannot remove
// from ZooKeeper. Another ZooKeeper user restricted the ACL of that znode while /admin was open to
// everyone.
func newLockedOrder(t *testing.T) protectedRoot {
	r := newProtectedRoot(t)
	r.setACL(adminPath, openACL)
	r.order(deleteT, "", gozk.PermAll)
	r.lock(deleteT, gozk.PermRead|gozk.PermWrite)
	return r
}

func TestLockedOrderDoesNotCountWhenTheProtectionEnds(t *testing.T) {
	r := newLockedOrder(t)
	r.protectByTool()
	r.mirror.Close()
	r.close()
	r.member = r.leader(r.joinWithLogin(2, false))
	if _, err := r.tool.SetACLs(t.Context(), false); !errors.Is(err, errLocked) {
		t.Errorf("opening the cluster has the error %v", err)
	}
	r.replaceController(promptBroker)
	r.succeeds(r.step())
	r.want("[]", deleteT, true)
	r.unlock(deleteT)
	r.wantOwnersOrderToCount()
}

func TestOrderBelowALockedParentDoesNotCountWhenTheProtectionEnds(t *testing.T) {
	t.Parallel()
	for name, publicPerms := range map[string]int32{
		"the parent is open": gozk.PermRead | gozk.PermDelete, "the parent is closed": gozk.PermRead,
	} {
		t.Run(name, func(t *testing.T) {
			r := newLockedOrder(t)
			r.lock(deleteTopicsPath, publicPerms)
			r.protectByTool()
			r.mirror.Close()
			r.close()
			r.member = r.leader(r.joinWithLogin(2, false))
			if _, err := r.tool.SetACLs(t.Context(), false); !errors.Is(err, errLocked) {
				t.Fatalf("opening the cluster has the error %v", err)
			}
			r.replaceController(promptBroker)
			if err := r.step(); !errors.Is(err, errLocked) {
				t.Errorf("the orders have the error %v", err)
			}
			r.want("[]", deleteT, true)
			r.unlock(deleteTopicsPath)
			r.unlock(deleteT)
			r.succeeds(r.step())
			// Without zookeeper.set.acl, the operator may leave /admin open to everyone.
			r.setACL(adminPath, openACL)
			r.wantOwnersOrderToCount()
			r.awaitOwners(adminPath, nil)
		})
	}
}

func TestAddedIdentityStaysBesideALockedZnode(t *testing.T) {
	r := newLockedOrder(t)
	r.lock(topicPath("t"), gozk.PermRead)
	protector := &protector{m: r.mirror, release: func() {}}
	attempt := func() {
		if _, err := protector.attempt(r.orders.f.s); !errors.Is(err, errLocked) {
			t.Fatalf("got the error %v", err)
		}
	}
	attempt()
	r.setACL(deleteTopicsPath, twoOwners)
	_, err := r.plain.SetACL(topicPath("t"), twoOwners, anyVersion)
	r.succeeds(err)
	attempt()
	r.awaitOwners(deleteTopicsPath, twoOwners)
	r.awaitOwners(topicPath("t"), kafkaOwns)
}

// Another ZooKeeper user controls the chroot znode, and so could have recreated any znode below it.
// The ACLs of all those znodes must therefore be replaced.
func TestAllIsReplacedBelowALockedChroot(t *testing.T) {
	c := &aclChange{s: &session{c: &Client{chroot: "/kafka"}}}
	c.note(&c.Locked, "/")
	c.replaceIn = c.lockedTrees()
	if !c.replaces(controllerEpochPath) {
		t.Error("a stranger stays in the ACL")
	}
}
