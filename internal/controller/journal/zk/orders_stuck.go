package zk

import (
	"cmp"
	"encoding/json"
	"errors"
	"path"

	gozk "github.com/go-zookeeper/zk"
)

// bindingsPath has a child for each order to delete a topic that the controller can neither write nor replace. Such an order may wait
// for days, and must not delete a newer topic when somebody frees it under another controller.
const bindingsPath = ownPath + "/bindings"

// storedBinding is the data of a znode below bindingsPath.
type storedBinding struct {
	Zxid    int64  `json:"zxid"` // of the order; 0 if its znode is unreadable
	Binding string `json:"binding"`
}

// mayBelongTo is true in case of doubt. The binding of another order can only spare a topic.
func (b storedBinding) mayBelongTo(r request) bool {
	return b.Zxid == r.zxid || b.Zxid == 0 || !r.isReadable()
}

// readStoredBindings returns the stored bindings of open orders, by the paths of the orders. It deletes all other stored bindings.
func (o *deleteOrders) readStoredBindings(open []request) (map[string]string, error) {
	names, err := o.f.s.list(o.m.ctx, bindingsPath)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	byTopic := map[string]request{}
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

// storeBinding stores the binding of a stuck order.
func (o *deleteOrders) storeBinding(r request, binding string) error {
	data, _ := json.Marshal(storedBinding{r.zxid, binding}) // a number and a string
	s := o.f.s
	for _, create := range (ops{s.create(bindingsPath, nil, 0), s.create(path.Join(bindingsPath, path.Base(r.path)), data, 0)}) {
		if err := o.f.write(o.m.ctx, create); err != nil && !errors.Is(err, gozk.ErrNodeExists) {
			return cmp.Or(o.f.verify(o.m.ctx), err)
		}
	}
	return nil
}
