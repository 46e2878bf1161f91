package zk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Up to Kafka 3.9, people and tools can give the controller orders by writing znodes below /admin. The active
// controller carries them out and then deletes the znodes.
const (
	adminPath        = "/admin"
	deleteTopicsPath = "/admin/delete_topics" // one child for each topic
	reassignPath     = "/admin/reassign_partitions"
	electPath        = "/admin/preferred_replica_election"
)

// Ask sends a request to the active controller, which is on this node, and waits for the answer.
type Ask func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)

// orders carries out the orders while this node leads.
type orders struct {
	m       *Mirror
	ask     Ask
	f       *fence
	started map[string]bool // reassignments started under f, by ordered.key
	trusted bool            // only owners of the znodes can have written the orders, or nobody has asked for that
}

// ordered is a partition in the JSON of reassignPath and electPath.
type ordered struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas,omitempty"`
}

// key identifies a reassignment. Another target for the same partition is another reassignment.
func (p ordered) key() string { return fmt.Sprintf("%s-%d %v", p.Topic, p.Partition, p.Replicas) }

type orderList struct {
	Version    int       `json:"version"`
	Partitions []ordered `json:"partitions"`
}

// ordersTask is the subject of the problem that orders cannot be carried out.
const ordersTask = "/admin"

// RunOrders starts to carry out the orders below /admin. It stops when the mirror is closed.
func (m *Mirror) RunOrders(ask Ask) {
	led := m.e.signalLead()
	wakeUp(led) // it may already be the leader
	m.helpers.Go(func() {
		for {
			select {
			case <-led:
			case <-m.ctx.Done():
				return
			}
			for f := m.e.leading(); f != nil && m.ctx.Err() == nil; f = m.e.leading() {
				o := &orders{m: m, ask: ask, f: f, started: map[string]bool{}, trusted: !m.e.c.o.OwnZnodes}
				err := o.serve()
				m.e.c.noteResult(ordersTask, err)
				if ended(err) || errors.Is(err, errLost) {
					break
				}
				m.log.Warn("cannot carry out the requests below /admin in ZooKeeper, retrying", "error", err, "retry_in", retryAfter)
				wait := time.NewTimer(retryAfter)
				select {
				case <-wait.C:
				case <-led:
				case <-m.ctx.Done():
				}
				wait.Stop()
			}
			m.e.c.noteResult(ordersTask, nil)
		}
	})
}

// reassignmentCheck is how often the controller checks whether the partitions in reassignPath have all their
// replicas.
const reassignmentCheck = 500 * time.Millisecond

// serve runs until an error, at the latest until this node is no longer the leader.
func (o *orders) serve() error {
	var deletions, reassignments, elections <-chan gozk.Event
	tick := time.NewTicker(reassignmentCheck)
	defer tick.Stop()
	pending := false
	for {
		if o.m.e.leading() != o.f {
			return errLost
		}
		var err error
		if !o.trusted && (deletions == nil || elections == nil || reassignments == nil) {
			err = o.checkTrust()
		}
		if err == nil && deletions == nil {
			deletions, err = o.deleteTopics()
		}
		if err == nil && elections == nil {
			elections, err = o.elect()
		}
		if err == nil && (reassignments == nil || pending) {
			var watch <-chan gozk.Event
			watch, pending, err = o.reassign(reassignments == nil)
			if watch != nil {
				reassignments = watch
			}
		}
		if err != nil {
			return err
		}
		o.m.e.c.noteResult(ordersTask, nil)
		select {
		case <-deletions:
			deletions = nil
		case <-o.m.renewed:
			deletions = nil
		case <-reassignments:
			reassignments = nil
		case <-elections:
			elections = nil
		case <-tick.C:
		case <-o.f.s.over:
			return errSessionOver
		case <-o.m.ctx.Done():
			return ErrClosed
		}
	}
}

const ordersDropped = "requests below /admin in ZooKeeper are dropped, because anybody could have written them while the znodes were open; use Kafka's tools"

// checkTrust finds out whether the orders that are read from now on come from an owner of the znodes.
func (o *orders) checkTrust() error {
	st, err := o.f.s.readProtection(o.m.ctx)
	o.trusted = err == nil && !st.ordersOpen
	return err
}

// drop deletes all orders without carrying them out.
func (o *orders) drop() error {
	dropped, err := o.f.s.dropOrders(o.m.ctx)
	if len(dropped) > 0 {
		o.m.log.Warn(ordersDropped, "znodes", Examples(dropped))
	}
	return err
}

// dropOrders deletes all orders, and returns their full paths.
func (s *session) dropOrders(ctx context.Context) (dropped []string, err error) {
	names, err := s.list(ctx, deleteTopicsPath)
	if err != nil {
		return nil, err
	}
	paths := append([]string{reassignPath, electPath}, childPaths(deleteTopicsPath, names)...)
	for _, p := range paths {
		existed, err := s.removeTree(ctx, p)
		if err != nil {
			return dropped, fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
		if existed {
			dropped = append(dropped, s.c.path(p))
		}
	}
	return dropped, nil
}

func answerText(code int16, message *string) string {
	if message != nil && *message != "" {
		return *message
	}
	return fmt.Sprint(kerr.ErrorForCode(code))
}

// read reads the list in a znode and sets a watch, even if the znode does not exist. Then n.stat is nil, as it is
// for an order that is dropped. list is nil if the data is invalid.
func (o *orders) read(p string) (n znode, list *orderList, err error) {
	for {
		n, err = o.f.s.getW(o.m.ctx, p)
		if err == nil && !o.trusted {
			return znode{watch: n.watch}, nil, o.drop()
		}
		if err == nil {
			list = &orderList{}
			if err := json.Unmarshal(n.data, list); err != nil {
				o.m.log.Warn("ignoring an invalid request in ZooKeeper: it is not the JSON that Kafka expects; write the znode again", "znode", p, "error", err)
				list = nil
			}
			return n, list, nil
		}
		if !errors.Is(err, gozk.ErrNoNode) {
			return n, nil, err
		}
		stat, watch, err := o.f.s.existsW(o.m.ctx, p)
		if err != nil || stat == nil {
			return znode{watch: watch}, nil, err
		}
	}
}

// elect elects the preferred leaders as requested in electPath.
func (o *orders) elect() (<-chan gozk.Event, error) {
	n, list, err := o.read(electPath)
	if err != nil || n.stat == nil {
		return n.watch, err
	}
	if list == nil || len(list.Partitions) == 0 { // like Kafka, delete an invalid request
		return n.watch, o.finish(electPath, n)
	}
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.Topics = 2, []kmsg.ElectLeadersRequestTopic{}
	for _, p := range list.Partitions {
		i := slices.IndexFunc(req.Topics, func(t kmsg.ElectLeadersRequestTopic) bool { return t.Topic == p.Topic })
		if i < 0 {
			i = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p.Partition)
	}
	o.m.log.Info("electing preferred leaders as requested in ZooKeeper", "znode", electPath, "partitions", len(list.Partitions))
	answer, err := o.ask(o.m.ctx, req)
	if err != nil {
		return nil, err
	}
	resp := answer.(*kmsg.ElectLeadersResponse)
	if resp.ErrorCode == kerr.NotController.Code {
		return nil, fmt.Errorf("cannot elect leaders: %w", kerr.NotController)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 && p.ErrorCode != kerr.ElectionNotNeeded.Code {
				o.m.log.Warn("the preferred replica could not become leader", "topic", t.Topic, "partition", p.Partition, "error", answerText(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return n.watch, o.finish(electPath, n)
}

// emptyList is an order for no partition.
const emptyList = `{"version":1,"partitions":[]}`

// finish confirms an order that was read as n. If somebody has written another order meanwhile, that one stays, and the watch fires.
func (o *orders) finish(p string, n znode) error {
	if string(n.data) != emptyList { // each write fires the watch
		if err := o.m.emptyRequest(o.f, p, n.stat.Version, emptyList); err != nil {
			return err
		}
	}
	_, err := o.m.confirmEmptied(o.f, []string{p}, emptyList)
	return err
}

// reassign starts the reassignments in reassignPath, and removes those that are done or refused. Tools assume that a
// partition in this znode is being reassigned. watch is nil unless a new one is wanted.
func (o *orders) reassign(wanted bool) (watch <-chan gozk.Event, pending bool, err error) {
	n, list, err := o.read(reassignPath)
	if wanted {
		watch = n.watch
	}
	if err != nil || list == nil { // like Kafka, keep an invalid request
		clear(o.started)
		return watch, false, err
	}
	var begin []ordered
	for _, p := range list.Partitions {
		if !o.started[p.key()] {
			begin = append(begin, p)
		}
	}
	if err := o.beginReassignments(begin); err != nil {
		return nil, false, err
	}
	image := o.m.currentImage()
	left := slices.DeleteFunc(slices.Clone(list.Partitions), func(p ordered) bool { return !isReassigning(image, p) })
	clear(o.started) // the next order may repeat a reassignment that has finished
	for _, p := range left {
		o.started[p.key()] = true
	}
	switch len(left) {
	case 0:
		return watch, false, o.finish(reassignPath, n)
	case len(list.Partitions):
		return watch, true, nil
	}
	data, err := json.Marshal(orderList{1, left})
	if err == nil {
		err = o.f.write(o.m.ctx, o.f.s.set(reassignPath, data, n.stat.Version))
	}
	return watch, true, unlessChanged(err, n.stat.Version)
}

func (o *orders) beginReassignments(list []ordered) error {
	if len(list) == 0 {
		return nil
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, p := range list {
		want := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		want.Partition, want.Replicas = p.Partition, append([]int32{}, p.Replicas...)
		t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
		t.Topic, t.Partitions = p.Topic, append(t.Partitions, want)
		req.Topics = append(req.Topics, t)
	}
	o.m.log.Info("reassigning partitions as requested in ZooKeeper", "znode", reassignPath, "partitions", len(list))
	answer, err := o.ask(o.m.ctx, req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.AlterPartitionAssignmentsResponse)
	if resp.ErrorCode != 0 {
		return fmt.Errorf("cannot reassign partitions: %s", answerText(resp.ErrorCode, resp.ErrorMessage))
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				o.m.log.Warn("cannot reassign a partition as requested in ZooKeeper; the request is dropped", "topic", t.Topic, "partition", p.Partition, "error", answerText(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return nil
}

func isReassigning(image *metadata.Image, p ordered) bool {
	if image == nil {
		return true // no metadata yet
	}
	t := image.Topic(p.Topic)
	return t != nil && p.Partition >= 0 && int(p.Partition) < len(t.Partitions) && t.Partitions[p.Partition].IsReassigning()
}
