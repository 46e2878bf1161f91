package zk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// runningBrokers maps the id of each running broker to its identities in ZooKeeper. The identities
// are nil for a broker without zookeeper.set.acl=true.
type runningBrokers map[int32][]gozk.ACL

// readBrokers returns the running brokers and their ZooKeeper identities, which it reads from the
// ACLs of the znodes in /brokers/ids. It skips znodes that are unreadable, not ephemeral, or not
// named after a broker id.
func (s *session) readBrokers(ctx context.Context) (runningBrokers, error) {
	names, err := s.list(ctx, brokerIDsPath)
	if err != nil {
		return nil, err
	}
	running := runningBrokers{}
	for _, name := range names {
		id, err := strconv.ParseUint(name, 10, 31)
		if err != nil {
			continue
		}
		found, err := s.getACL(ctx, brokerIDsPath+"/"+name)
		switch {
		case errors.Is(err, gozk.ErrNoNode), errors.Is(err, gozk.ErrNoAuth):
		case err != nil:
			return nil, err
		case found.stat.EphemeralOwner != 0:
			running[int32(id)] = ownersOf(found.acl)
		}
	}
	return running, nil
}

// withSetting returns the sorted ids of the brokers on which zookeeper.set.acl has the given value.
func (r runningBrokers) withSetting(set bool) []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(id int32) bool { return (r[id] != nil) != set })
}

// obstacle returns the reason why setting ACLs on the znodes would lock out a running broker, or ""
// if it is safe. The argument lists this process's ZooKeeper identities.
//
// Any broker may be the next to set the ACLs, so all brokers must have one identity in common.
func (r runningBrokers) obstacle(own []gozk.ACL) string {
	if without := r.withSetting(false); len(without) > 0 {
		return fmt.Sprintf("%s without zookeeper.set.acl=true; set it there, with the same user or certificate name, and restart",
			brokersText(without, "runs", "run"))
	}
	common := slices.Clone(own)
	for _, id := range r.withSetting(true) {
		shared := slices.DeleteFunc(slices.Clone(common), func(a gozk.ACL) bool { return !slices.Contains(r[id], a) })
		if len(shared) == 0 {
			return fmt.Sprintf(
				"ZooKeeper knows broker %d as %s, and this process as %s; give all of them the same user, or certificates with the same name",
				id, idsText(r[id]), idsText(own))
		}
		common = shared
	}
	return ""
}

// absent returns the brokers that are registered in image but are not running. If onlyWithReplicas
// is true, it omits brokers without replicas.
func (r runningBrokers) absent(image *metadata.Image, onlyWithReplicas bool) (ids []int32) {
	for b := range image.Brokers() {
		if _, runs := r[b.ID]; !runs && (!onlyWithReplicas || hasReplicas(image, b.ID)) {
			ids = append(ids, b.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

func hasReplicas(image *metadata.Image, broker int32) bool {
	for t := range image.Topics() {
		if slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return slices.Contains(p.Replicas, broker) }) {
			return true
		}
	}
	return false
}

// brokersText returns the start of a sentence, such as "broker 1 runs" or "brokers [1 2] run". one
// and several are the singular and the plural of the verb.
func brokersText(ids []int32, one, several string) string {
	if len(ids) == 1 {
		return fmt.Sprintf("broker %d %s", ids[0], one)
	}
	return fmt.Sprintf("brokers %v %s", ids, several)
}
