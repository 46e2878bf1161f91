package zk

import (
	"cmp"
	"encoding/json"
	"errors"
	"path"

	gozk "github.com/go-zookeeper/zk"
)

// bindingsPath has a child for each request in /admin/delete_topics that the controller can neither
// modify nor replace because of an ACL. The child records which topic the request refers to.
//
// Such a request may stay for days, and outlast the controller. When the ACL is finally repaired,
// the request must not delete a newer topic with the same name.
const bindingsPath = ownPath + "/bindings"

// storedBinding records which topic a pending deletion request refers to, so that the request
// cannot delete a newer topic with the same name. It is stored below /gregor/bindings.
type storedBinding struct {
	// Zxid identifies the last write to the request's znode. It is 0 if that znode was unreadable.
	Zxid    int64  `json:"zxid"`
	Binding string `json:"binding"`
}

// mayBelongTo reports whether b may have been stored for the topic deletion request r, and not for
// an earlier request with the same topic name. When in doubt it returns true, which at worst
// prevents a deletion.
func (b storedBinding) mayBelongTo(r requestZnode) bool {
	return b.Zxid == r.zxid || b.Zxid == 0 || !r.isReadable()
}

// readStoredBindings reads from /gregor/bindings which topic each of the given deletion requests
// refers to. The result is keyed by the request's path. It also deletes the entries of requests
// that are no longer pending.
func (o *deleteOrders) readStoredBindings(open []requestZnode) (map[string]string, error) {
	names, err := o.f.s.list(o.m.ctx, bindingsPath)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	byTopic := map[string]requestZnode{}
	for _, r := range open {
		byTopic[path.Base(r.path)] = r
	}
	bindings := map[string]string{}
	var obsolete []string
	for _, p := range childPaths(bindingsPath, names) {
		n, err := o.f.s.find(o.m.ctx, p)
		if err != nil {
			return nil, err
		}
		var b storedBinding
		if json.Unmarshal(n.data, &b) != nil || !isBinding(b.Binding) {
			b = storedBinding{Binding: bindingOf(nil)}
		}
		if r, waits := byTopic[path.Base(p)]; waits && b.mayBelongTo(r) {
			bindings[r.path] = b.Binding
		} else {
			obsolete = append(obsolete, p)
		}
	}
	return bindings, o.f.deleteAll(o.m.ctx, obsolete)
}

// storeBinding records which topic a deletion request refers to, so that the request cannot later
// delete a new topic with the same name. It writes below /gregor/bindings, and is used if the
// request's own znode is not writable.
func (o *deleteOrders) storeBinding(r requestZnode, binding string) error {
	data, _ := json.Marshal(storedBinding{r.zxid, binding}) // numbers and strings always encode
	s := o.f.s
	for _, create := range (ops{s.create(bindingsPath, nil, 0), s.create(path.Join(bindingsPath, path.Base(r.path)), data, 0)}) {
		if err := o.f.write(o.m.ctx, create); err != nil && !errors.Is(err, gozk.ErrNodeExists) {
			return cmp.Or(o.f.verify(o.m.ctx), err)
		}
	}
	return nil
}
