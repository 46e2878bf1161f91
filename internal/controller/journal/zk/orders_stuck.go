package zk

import (
	"cmp"
	"encoding/json"
	"errors"
	"path"

	gozk "github.com/go-zookeeper/zk"
)

// bindingsPath stores which topic a deletion request refers to, if the controller can neither write
// nor replace the request's own znode. Such a request may stay for days. When its ACL is finally
// repaired, perhaps under another controller, it must not delete a newer topic with the same name.
const bindingsPath = ownPath + "/bindings"

// storedBinding is the data of a znode below bindingsPath.
type storedBinding struct {
	// Zxid identifies the last write to the request's znode. It is 0 if that znode was unreadable.
	Zxid    int64  `json:"zxid"`
	Binding string `json:"binding"`
}

// mayBelongTo reports whether the binding may have been stored for the request r. In case of doubt
// it returns true, which is safe: a wrong binding can only prevent a deletion.
func (b storedBinding) mayBelongTo(r requestZnode) bool {
	return b.Zxid == r.zxid || b.Zxid == 0 || !r.isReadable()
}

// readStoredBindings returns the topic bindings that are stored below bindingsPath for the given
// pending deletions, by the path of the request. It deletes all other stored bindings.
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

// storeBinding records below bindingsPath which topic a deletion request refers to. It is used if
// the request's own znode cannot be written.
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
