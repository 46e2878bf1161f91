package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/properties"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	mib       = 1 << 20
	fakeStep  = 100 * time.Millisecond
	fakeSpeed = 1000 * mib // bytes per second of an unthrottled copy
)

// fake is a simulated cluster that runs on the testing/synctest clock. It follows Kafka's rules for
// reassignments and throttles. Its brokers answer from stale metadata, whose age is set by the lag
// field. It fails the test if a request makes an ISR smaller than it was before the reassignment.
type fake struct {
	t *testing.T

	mu sync.Mutex
	fakeState
	history []fakeState
	now     time.Time // replication has been simulated up to this time

	lag  time.Duration
	dirs []string // the log directories, which are the same on every broker
	// old makes the cluster behave like Apache Kafka 3.6. Brokers ignore the cluster-wide default
	// throttle rate, and a reassignment completes only when all target replicas are in sync.
	old     bool
	denied  map[Denied]bool
	cordons map[string]bool    // by broker and path, as in "1/a"
	files   map[int32]settings // the brokers' properties files

	requests    []kmsg.Request
	writes      int
	unthrottled int64 // bytes that were copied without a throttle
	mostAtOnce  int
}

// fakeState is the fake cluster's metadata at one point in time.
type fakeState struct {
	at      time.Time
	up      map[int32]bool // whether each registered broker is running
	topics  map[string]*fakeTopic
	brokers map[int32]settings // by broker id; the key allBrokers has the cluster-wide defaults
}

type fakeTopic struct {
	id         [16]byte
	settings   settings
	partitions []*fakePartition
}

type fakePartition struct {
	replicas, adding, removing, isr []int32
	leader                          int32
	inSyncBefore                    int

	stuck            string // if set, new replicas copy nothing, for this reason
	bytes, writeRate int64
	copied           map[int32]int64 // the bytes that each new replica has copied, by broker id
	dir              map[int32]int
	futures          map[int32]*fakeFuture
}

type fakeFuture struct {
	dir   int
	bytes int64
}

// newFake returns a fake cluster whose broker ids start at 1. It has one topic, "t", and each
// partition has replicas on brokers 1, 2 and 3.
func newFake(t *testing.T, brokers int32, partitions int, bytes int64) *fake {
	f := &fake{
		t: t, now: time.Now(), lag: 30 * time.Millisecond, dirs: []string{"/a"}, denied: map[Denied]bool{}, cordons: map[string]bool{},
	}
	f.up = map[int32]bool{}
	f.topics = map[string]*fakeTopic{}
	f.brokers = map[int32]settings{allBrokers: {}}
	for id := int32(1); id <= brokers; id++ {
		f.up[id] = true
		f.brokers[id] = settings{}
	}
	f.prepare(func() { f.createTopic("t", partitions, bytes) })
	return f
}

func (f *fake) createTopic(name string, partitions int, bytes int64) {
	topic := &fakeTopic{id: [16]byte{1, byte(len(f.topics)), byte(len(f.history))}, settings: settings{}}
	for i := range int32(partitions) {
		replicas := []int32{i%3 + 1, (i+1)%3 + 1, (i+2)%3 + 1}
		topic.partitions = append(topic.partitions, &fakePartition{
			replicas: replicas, isr: replicas, leader: replicas[0], bytes: bytes,
			copied: map[int32]int64{}, dir: map[int32]int{}, futures: map[int32]*fakeFuture{},
		})
	}
	f.topics[name] = topic
}

// change modifies the cluster as another tool would.
func (f *fake) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.catchUp()
	do()
	f.remember()
}

// prepare applies a change to the fake cluster, and makes it visible on all brokers immediately,
// without the usual metadata lag.
func (f *fake) prepare(do func()) {
	f.change(func() {
		do()
		f.history = nil
	})
}

// remember saves a snapshot of the metadata, from which lagging brokers answer. A shallow copy of
// each partition is enough, because its slices are never modified in place.
func (f *fake) remember() {
	s := fakeState{at: f.now, up: maps.Clone(f.up), topics: map[string]*fakeTopic{}, brokers: map[int32]settings{}}
	for id, own := range f.brokers {
		s.brokers[id] = maps.Clone(own)
	}
	for name, topic := range f.topics {
		copied := &fakeTopic{id: topic.id, settings: maps.Clone(topic.settings)}
		for _, p := range topic.partitions {
			copied.partitions = append(copied.partitions, new(*p))
		}
		s.topics[name] = copied
	}
	s.at = time.Now()
	f.history = append(f.history, s)
}

// view returns the metadata as the brokers see it, delayed by f.lag.
func (f *fake) view() fakeState {
	for len(f.history) > 1 && time.Since(f.history[1].at) >= f.lag {
		f.history = f.history[1:]
	}
	return f.history[0]
}

func (f *fake) partition(topic string, number int32) *fakePartition {
	if f.topics[topic] == nil || int(number) >= len(f.topics[topic].partitions) {
		return nil
	}
	return f.topics[topic].partitions[number]
}

func (f *fake) each(do func(name ident.TopicPartition, p *fakePartition)) {
	for _, topic := range sortedKeys(f.topics) {
		for i, p := range f.topics[topic].partitions {
			do(ident.TopicPartition{Topic: topic, Partition: int32(i)}, p)
		}
	}
}

// rate returns a broker's effective throttle rate of the given kind, or noRate.
func (f *fake) rate(broker int32, kind rateKind) int64 {
	text := f.brokers[broker][kind.setting()]
	if text == "" && !f.old {
		text = f.brokers[allBrokers][kind.setting()]
	}
	if text == "" {
		text = f.files[broker][kind.setting()]
	}
	if text == "" {
		return noRate
	}
	return number(text)
}

// limit returns the rate at which a broker may send or receive a partition, or noRate.
func (f *fake) limit(name ident.TopicPartition, broker int32, list string, kind rateKind) int64 {
	entries := properties.List(f.topics[name.Topic].settings[list])
	if !slices.Contains(entries, everyReplica) && !slices.Contains(entries, entry(name.Partition, broker)) {
		return noRate
	}
	return f.rate(broker, kind)
}

// catchUp simulates producer writes and replication up to the current time. All replicas that are
// being copied to a broker share that broker's replication rate.
func (f *fake) catchUp() {
	const stepsPerSecond = int64(time.Second / fakeStep)
	for ; time.Since(f.now) >= fakeStep; f.now = f.now.Add(fakeStep) {
		sharing := map[int32]int64{}
		f.each(func(_ ident.TopicPartition, p *fakePartition) {
			for _, id := range without(p.adding, p.isr) {
				sharing[id]++
			}
		})
		f.each(func(name ident.TopicPartition, p *fakePartition) {
			p.bytes += p.writeRate / stepsPerSecond
			for _, id := range without(p.adding, p.isr) {
				if !f.up[id] || p.leader < 0 || p.stuck != "" {
					continue
				}
				rate := f.limit(name, id, followerList, followerRate)
				if rate == noRate || f.limit(name, p.leader, leaderList, leaderRate) == noRate {
					rate = fakeSpeed
					f.unthrottled += min(p.bytes-p.copied[id], rate/stepsPerSecond)
				}
				p.copied[id] += rate / stepsPerSecond / sharing[id]
				if p.copied[id] >= p.bytes {
					p.isr = append(slices.Clone(p.isr), id)
					f.complete(p)
					f.remember()
				}
			}
			for id, future := range p.futures {
				rate := f.rate(id, dirsRate)
				if rate == noRate {
					rate = fakeSpeed
					f.unthrottled += min(p.bytes-future.bytes, rate/stepsPerSecond)
				}
				future.bytes += rate / stepsPerSecond
				if future.bytes >= p.bytes {
					p.dir[id] = future.dir
					delete(p.futures, id)
				}
			}
		})
	}
}

func (f *fake) complete(p *fakePartition) {
	remaining := without(p.replicas, p.removing)
	needed := p.adding
	if f.old || len(p.adding) < len(p.removing) {
		needed = remaining
	}
	if !containsAll(p.isr, needed) {
		return
	}
	p.replicas = remaining
	p.isr = without(p.isr, p.removing)
	p.adding = nil
	p.removing = nil
	p.keepLeader()
}

func (p *fakePartition) keepLeader() {
	if !slices.Contains(p.isr, p.leader) {
		p.leader = p.isr[0]
	}
}

func (p *fakePartition) isReassigning() bool { return len(p.adding)+len(p.removing) > 0 }

// reassign starts a reassignment, or cancels it if to is nil.
func (f *fake) reassign(p *fakePartition, to []int32) {
	if !p.isReassigning() {
		p.inSyncBefore = len(p.isr)
	}
	inSync := len(p.isr)
	p.replicas = without(p.replicas, p.adding)
	p.isr = without(p.isr, p.adding)
	p.adding = nil
	p.removing = nil
	clear(p.copied)
	p.keepLeader()
	if to != nil {
		p.adding = without(to, p.replicas)
		p.removing = without(p.replicas, to)
		p.replicas = slices.Concat(to, p.removing)
		f.complete(p)
	}
	if len(p.isr) < min(inSync, p.inSyncBefore, len(p.replicas)) {
		f.t.Errorf("a request has left only %v of %v in sync", p.isr, p.replicas)
	}
}

func (f *fake) kill(broker int32) {
	f.up[broker] = false
	f.each(func(_ ident.TopicPartition, p *fakePartition) {
		p.isr = without(p.isr, []int32{broker})
		p.keepLeader()
	})
}

func (f *fake) revive(broker int32) {
	f.up[broker] = true
	f.each(func(_ ident.TopicPartition, p *fakePartition) {
		if slices.Contains(without(p.replicas, p.adding), broker) {
			p.isr = append(slices.Clone(p.isr), broker)
			f.complete(p)
		}
	})
}

// requestor adapts a function to [kmsg.Requestor].
type requestor func(context.Context, kmsg.Request) (kmsg.Response, error)

func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r(ctx, req)
}

func (f *fake) client(broker int32) kmsg.Requestor {
	return requestor(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		err := sleep(ctx, time.Millisecond)
		if err != nil {
			return nil, err
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.catchUp()
		if broker != AnyBroker && !f.up[broker] {
			return nil, errors.New("connection refused")
		}
		f.requests = append(f.requests, req)
		resp := f.answer(broker, req)
		if isWrite(req) {
			f.writes++
			f.remember()
		}
		return resp, nil
	})
}

func isWrite(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.IncrementalAlterConfigsRequest:
		return !req.ValidateOnly
	case *kmsg.AlterPartitionAssignmentsRequest, *kmsg.ElectLeadersRequest, *kmsg.AlterReplicaLogDirsRequest:
		return true
	}
	return false
}

func (f *fake) answer(broker int32, req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.DescribeClusterRequest:
		return f.describeCluster()
	case *kmsg.MetadataRequest:
		return f.metadata(req)
	case *kmsg.ListPartitionReassignmentsRequest:
		return f.listReassignments()
	case *kmsg.DescribeLogDirsRequest:
		return f.describeLogDirs(broker)
	case *kmsg.DescribeConfigsRequest:
		return f.describeConfigs(req)
	case *kmsg.DescribeACLsRequest:
		return f.describeACLs()
	case *kmsg.IncrementalAlterConfigsRequest:
		return f.alterConfigs(broker, req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return f.alterReassignments(req)
	case *kmsg.AlterReplicaLogDirsRequest:
		return f.alterDirs(broker, req)
	case *kmsg.ElectLeadersRequest:
		return f.elect(req)
	}
	panic(fmt.Sprintf("unexpected %T", req))
}

func (f *fake) describeCluster() kmsg.Response {
	resp := &kmsg.DescribeClusterResponse{Version: 2, ClusterAuthorizedOperations: math.MaxInt32}
	if f.old {
		resp.Version = 1
	}
	for name, operation := range map[string]kmsg.ACLOperation{
		toAlter: kmsg.ACLOperationAlter, toAlterConfigs: kmsg.ACLOperationAlterConfigs,
	} {
		if f.denied[Denied{Operation: name}] {
			resp.ClusterAuthorizedOperations &^= 1 << operation
		}
	}
	for id, up := range f.view().up {
		resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id, IsFenced: !up})
	}
	failures := health.Tally{Kind: health.ReplicationFailed}
	f.each(func(name ident.TopicPartition, p *fakePartition) {
		if p.stuck != "" && p.isReassigning() {
			failures.Examples = append(failures.Examples, health.Example{Subject: name.String(), Detail: p.stuck})
		}
	})
	health.Answer{Problems: []health.Tally{failures}}.Put(&resp.UnknownTags)
	return resp
}

func (f *fake) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	view := f.view()
	resp := &kmsg.MetadataResponse{}
	for id, up := range view.up {
		if up {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id})
		}
	}
	names := sortedKeys(view.topics)
	if req.Topics != nil {
		names = nil
		for _, t := range req.Topics {
			names = append(names, *t.Topic)
		}
	}
	for _, name := range names {
		t := kmsg.MetadataResponseTopic{Topic: &name}
		hidden := f.denied[Denied{toDescribe, name}] || f.denied[Denied{toDescribe, "*"}] && name != "t"
		switch {
		case hidden && req.Topics == nil:
			continue
		case hidden:
			t.ErrorCode = kerr.TopicAuthorizationFailed.Code
		case view.topics[name] == nil:
			t.ErrorCode = kerr.UnknownTopicOrPartition.Code
		default:
			t.TopicID = view.topics[name].id
			for i, p := range view.topics[name].partitions {
				t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{
					Partition: int32(i), Leader: p.leader, Replicas: p.replicas, ISR: p.isr,
				})
			}
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func (f *fake) describeACLs() kmsg.Response {
	resp := &kmsg.DescribeACLsResponse{}
	for d := range f.denied {
		if d.Topic != "" && d.Topic != "*" {
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{ResourceName: d.Topic})
		}
	}
	return resp
}

func (f *fake) listReassignments() kmsg.Response {
	resp := &kmsg.ListPartitionReassignmentsResponse{}
	f.each(func(name ident.TopicPartition, p *fakePartition) {
		if p.isReassigning() {
			resp.Topics = append(resp.Topics, kmsg.ListPartitionReassignmentsResponseTopic{
				Topic: name.Topic,
				Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{
					{Partition: name.Partition, Replicas: p.replicas, AddingReplicas: p.adding, RemovingReplicas: p.removing},
				},
			})
		}
	})
	return resp
}

func (f *fake) describeLogDirs(broker int32) kmsg.Response {
	resp := &kmsg.DescribeLogDirsResponse{}
	for _, path := range f.dirs {
		cordoned := f.cordons[fmt.Sprint(broker, path)]
		resp.Dirs = append(resp.Dirs, kmsg.DescribeLogDirsResponseDir{Dir: path, TotalBytes: -1, UsableBytes: -1, IsCordoned: cordoned})
	}
	add := func(dir int, name ident.TopicPartition, bytes int64, isFuture bool) {
		resp.Dirs[dir].Topics = append(resp.Dirs[dir].Topics, kmsg.DescribeLogDirsResponseDirTopic{
			Topic:      name.Topic,
			Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Partition: name.Partition, Size: bytes, IsFuture: isFuture}},
		})
	}
	f.each(func(name ident.TopicPartition, p *fakePartition) {
		switch {
		case slices.Contains(without(p.adding, p.isr), broker):
			add(p.dir[broker], name, p.copied[broker], false)
		case slices.Contains(p.replicas, broker):
			add(p.dir[broker], name, p.bytes, false)
		}
		if future := p.futures[broker]; future != nil {
			add(future.dir, name, future.bytes, true)
		}
	})
	return resp
}

// settingsOf returns the dynamic settings of a broker or topic, or nil if the topic does not exist.
func (s fakeState) settingsOf(kind kmsg.ConfigResourceType, name string) settings {
	switch {
	case kind == kmsg.ConfigResourceTypeBroker && name == "":
		return s.brokers[allBrokers]
	case kind == kmsg.ConfigResourceTypeBroker:
		return s.brokers[int32(number(name))]
	case s.topics[name] != nil:
		return s.topics[name].settings
	}
	return nil
}

func (f *fake) describeConfigs(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := &kmsg.DescribeConfigsResponse{}
	for _, r := range req.Resources {
		result := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		values := f.view().settingsOf(r.ResourceType, r.ResourceName)
		if values == nil {
			result.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		if r.ResourceType == kmsg.ConfigResourceTypeBroker && f.denied[Denied{Operation: toDescribeConfigs}] {
			result.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		}
		for name, value := range values {
			config := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Source: kmsg.ConfigSourceDynamicBrokerConfig}
			if r.ResourceType == kmsg.ConfigResourceTypeTopic {
				config.Source = kmsg.ConfigSourceDynamicTopicConfig
			}
			if !IsMark(name) {
				config.Value = &value
			}
			result.Configs = append(result.Configs, config)
		}
		if req.IncludeSynonyms && r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName != "" {
			for name, value := range f.files[int32(number(r.ResourceName))] {
				inFile := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
					Name: name, Value: &value, Source: kmsg.ConfigSourceStaticBrokerConfig,
				}
				config := kmsg.DescribeConfigsResponseResourceConfig{Name: name}
				config.ConfigSynonyms = append(config.ConfigSynonyms, inFile)
				result.Configs = append(result.Configs, config)
			}
		}
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

func (f *fake) alterConfigs(broker int32, req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	resp := &kmsg.IncrementalAlterConfigsResponse{}
	for _, r := range req.Resources {
		result := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		values := f.settingsOf(r.ResourceType, r.ResourceName)
		needs := Denied{Operation: toAlterConfigs}
		if r.ResourceType == kmsg.ConfigResourceTypeTopic {
			needs.Topic = r.ResourceName
		} else if r.ResourceName != resourceName(broker) {
			f.t.Errorf("broker %d was asked to change the settings of %q", broker, r.ResourceName)
		}
		switch {
		case f.denied[needs]:
			result.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		case values == nil:
			result.ErrorCode = kerr.UnknownTopicOrPartition.Code
		case !req.ValidateOnly:
			f.edit(values, r.Configs)
		}
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

func (f *fake) edit(values settings, configs []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	seen := map[string]bool{}
	for _, c := range configs {
		if seen[c.Name] {
			f.t.Errorf("a request has %s twice", c.Name)
		}
		seen[c.Name] = true
		present := properties.List(values[c.Name])
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpSet:
			values[c.Name] = *c.Value
		case kmsg.IncrementalAlterConfigOpDelete:
			delete(values, c.Name)
		case kmsg.IncrementalAlterConfigOpAppend:
			values[c.Name] = strings.Join(append(present, without(properties.List(*c.Value), present)...), ",")
		case kmsg.IncrementalAlterConfigOpSubtract:
			values[c.Name] = strings.Join(without(present, properties.List(*c.Value)), ",")
		}
	}
}

func (f *fake) alterReassignments(req *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	resp := &kmsg.AlterPartitionAssignmentsResponse{}
	for _, t := range req.Topics {
		topic := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, wanted := range t.Partitions {
			result := kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: wanted.Partition}
			p := f.partition(t.Topic, wanted.Partition)
			switch {
			case p == nil:
				result.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case f.topics[t.Topic].settings["refused"] != "":
				result.ErrorCode = kerr.PolicyViolation.Code
			case wanted.Replicas == nil && !p.isReassigning():
				result.ErrorCode = kerr.NoReassignmentInProgress.Code
			case !req.AllowReplicationFactorChange && len(wanted.Replicas) != len(without(p.replicas, p.removing)):
				result.ErrorCode = kerr.InvalidReplicationFactor.Code
			default:
				f.reassign(p, wanted.Replicas)
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	f.mostAtOnce = max(f.mostAtOnce, len(f.reassigning()))
	return resp
}

func (f *fake) alterDirs(broker int32, req *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	topic := req.Dirs[0].Topics[0]
	p := f.partition(topic.Topic, topic.Partitions[0])
	dir := slices.Index(f.dirs, req.Dirs[0].Dir)
	var code int16
	switch {
	case f.cordons[fmt.Sprint(broker, req.Dirs[0].Dir)]:
		code = kerr.InvalidReplicaAssignment.Code
	case !slices.Contains(p.replicas, broker):
		p.dir[broker] = dir
		code = kerr.ReplicaNotAvailable.Code
	case p.dir[broker] == dir:
		delete(p.futures, broker)
	case p.futures[broker] == nil:
		p.futures[broker] = &fakeFuture{dir: dir}
	}
	result := kmsg.AlterReplicaLogDirsResponseTopic{Partitions: []kmsg.AlterReplicaLogDirsResponseTopicPartition{{ErrorCode: code}}}
	return &kmsg.AlterReplicaLogDirsResponse{Topics: []kmsg.AlterReplicaLogDirsResponseTopic{result}}
}

func (f *fake) elect(req *kmsg.ElectLeadersRequest) kmsg.Response {
	var results kmsg.ElectLeadersResponseTopic
	for _, t := range req.Topics {
		for _, number := range t.Partitions {
			code := kerr.ElectionNotNeeded.Code
			p := f.partition(t.Topic, number)
			if p != nil && p.leader != p.replicas[0] && slices.Contains(p.isr, p.replicas[0]) {
				p.leader = p.replicas[0]
				code = 0
			}
			results.Partitions = append(results.Partitions, kmsg.ElectLeadersResponseTopicPartition{ErrorCode: code})
		}
	}
	return &kmsg.ElectLeadersResponse{Topics: []kmsg.ElectLeadersResponseTopic{results}}
}

// reassigning returns the partitions that are being reassigned.
func (f *fake) reassigning() []ident.TopicPartition {
	var names []ident.TopicPartition
	f.each(func(name ident.TopicPartition, p *fakePartition) {
		if p.isReassigning() {
			names = append(names, name)
		}
	})
	return names
}

// remains returns all settings and running moves, as sorted lines.
func (f *fake) remains() []string {
	var lines []string
	f.change(func() {
		for id, values := range f.brokers {
			for name, value := range values {
				lines = append(lines, strconv.Itoa(int(id))+" "+name+"="+value)
			}
		}
		for topic := range f.topics {
			for name, value := range f.topics[topic].settings {
				lines = append(lines, topic+" "+name+"="+value)
			}
		}
		f.each(func(name ident.TopicPartition, p *fakePartition) {
			if p.isReassigning() || len(p.futures) > 0 {
				lines = append(lines, name.String()+" moves")
			}
		})
	})
	slices.Sort(lines)
	return lines
}

// wantRemains checks that the cluster has exactly these settings and running moves.
func (f *fake) wantRemains(want ...string) {
	f.t.Helper()
	slices.Sort(want)
	got := f.remains()
	if !slices.Equal(got, want) {
		f.t.Errorf("the cluster is left with %q, want %q", got, want)
	}
}

// wantReplicas checks how many replicas a broker has.
func (f *fake) wantReplicas(broker int32, want int) {
	f.t.Helper()
	got := 0
	f.change(func() {
		f.each(func(_ ident.TopicPartition, p *fakePartition) {
			if slices.Contains(p.replicas, broker) {
				got++
			}
		})
	})
	if got != want {
		f.t.Errorf("broker %d has %d replicas, want %d", broker, got, want)
	}
}

// wantDone checks that broker 3 has no replicas, and that each partition is led by its preferred
// leader. The remains argument lists the only settings that may still be set.
func (f *fake) wantDone(remains ...string) {
	f.t.Helper()
	f.wantReplicas(3, 0)
	f.wantRemains(remains...)
	f.each(func(name ident.TopicPartition, p *fakePartition) {
		if p.leader != p.replicas[0] || len(p.replicas) != 3 {
			f.t.Errorf("%s has the leader %d and the replicas %v", name, p.leader, p.replicas)
		}
	})
}
