package zk

import (
	"encoding/json"
	"errors"
	"path"
	"slices"

	gozk "github.com/go-zookeeper/zk"
)

// ordered is the JSON form of one partition in the znodes /admin/reassign_partitions and
// /admin/preferred_replica_election.
type ordered struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas,omitempty"`
}

type orderList struct {
	Version    int       `json:"version"`
	Partitions []ordered `json:"partitions"`
}

// emptyList is the data of a reassignment or election request without partitions. It marks the
// request as finished.
const emptyList = `{"version":1,"partitions":[]}`

// watchList watches the znode p or, if p is missing or unreadable, the children of /admin. A watch
// for the creation of p would not do: ZooKeeper drops such a watch without an event if the
// controller may not read the new znode.
func (o *orders) watchList(p string) (<-chan gozk.Event, error) {
	for {
		n, err := o.f.s.getW(o.m.ctx, p)
		missing := errors.Is(err, gozk.ErrNoNode)
		if !missing && !errors.Is(err, gozk.ErrNoAuth) {
			return n.watch, err
		}
		names, watch, err := o.f.s.childrenW(o.m.ctx, adminPath)
		if appeared := missing && slices.Contains(names, path.Base(p)); !appeared {
			return watch, err
		}
	}
}

// readList reads the znode p, in which a tool requests a reassignment or an election, and returns
// the partitions listed there.
//   - If there is no request, or the request is not trusted, both n.stat and list are nil.
//   - If the request is malformed, only list is nil.
func (o *orders) readList(p string) (n znode, list *orderList, err error) {
	if slices.Contains(o.ignored, p) {
		return znode{}, nil, nil
	}
	n, err = o.f.s.find(o.m.ctx, p)
	if err != nil || n.stat == nil {
		return n, nil, err
	}
	if !o.trusted {
		return znode{}, nil, o.drop()
	}
	list = &orderList{}
	if err := json.Unmarshal(n.data, list); err != nil {
		if o.invalid != n.stat.Mzxid {
			o.m.log.Warn("ignoring an invalid request in ZooKeeper: it is not the JSON that Kafka expects; write the znode again",
				"znode", p, "error", err)
		}
		o.invalid = n.stat.Mzxid
		list = nil
	}
	return n, list, nil
}

// finishList marks a reassignment or election request as finished by emptying its list of
// partitions, and schedules the deletion of its znode. p is the znode's path, and n is its content
// when it was read.
func (o *orders) finishList(p string, n znode) error {
	// Do not write the same data again: each write fires the watch, which would cause a loop.
	if string(n.data) != emptyList {
		if err := o.m.emptyRequest(newRequest(o.f, p, n), emptyList); err != nil {
			return err
		}
	}
	_, err := o.m.confirmEmptied(o.f, []string{p}, emptyList)
	return err
}
