package zk

import (
	"errors"
	"testing"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// TestStrangersLockedOrdersHoldUpNoOther: they never count, not even with the owners' ACL.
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
