package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestDistance runs healthy clusters with default timeouts, whose nodes are far apart and have slow
// disks. No request may be refused, no node may warn, and no leader or ISR may change. Transactions
// and offset commits must take no more round trips than their steps need. A rolling restart must
// be controlled and quiet. The loss of the active controller must get no other broker fenced.
func TestDistance(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	together := layout{name: "combined", roles: []string{combined, combined, combined}}
	apart := layout{name: "apart", roles: []string{"controller", "controller", "controller", "broker", "broker", "broker"}}
	zooKeeper := layout{name: "zookeeper", roles: []string{"broker", "broker", "broker"}, zooKeeper: true}
	for _, c := range []struct {
		layout          layout
		roundTrip, sync time.Duration
	}{
		{together, 30 * time.Millisecond, 10 * time.Millisecond},
		{together, 300 * time.Millisecond, 50 * time.Millisecond},
		{apart, 150 * time.Millisecond, 50 * time.Millisecond},
		{apart, 300 * time.Millisecond, 50 * time.Millisecond},
		{zooKeeper, 300 * time.Millisecond, 50 * time.Millisecond},
	} {
		t.Run(fmt.Sprint(c.layout.name, "-", c.roundTrip), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, *firstSeed)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(*firstSeed, optionsFromFlags(t))
				defer w.close()
				d := &distantCluster{world: w, t: t, roundTrip: c.roundTrip}
				d.play(c.layout, c.sync)
				if err := context.Cause(w.failed); err != nil {
					t.Errorf("%v\n%v", err, w.history)
				}
			})
		})
	}
}

// The only voter has lost its disk. It must hear its distant broker in time, whenever that broker
// has last tried to connect, and must never begin a second cluster.
func TestDistanceHidesNoCallerOfAnEmptyVoter(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	cryptotest.SetGlobalRandom(t, *firstSeed)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(*firstSeed, optionsFromFlags(t))
		defer w.close()
		d := &distantCluster{world: w, t: t, roundTrip: 300 * time.Millisecond}
		d.startEmptyVoter()
		if err := context.Cause(w.failed); err != nil {
			t.Errorf("%v\n%v", err, w.history)
		}
	})
}

func (d *distantCluster) startEmptyVoter() {
	defer recoverAbort()
	d.setUp(layout{name: "sole voter", roles: []string{"controller", "broker", "broker"}}, time.Millisecond)
	voter := d.controllers()[0]
	d.stop(d.brokers()[1])
	d.stop(voter)
	d.erase(voter, voter.allDirs()...)
	d.blame(voter)
	for range 20 {
		d.pause(10*time.Second + d.upTo(time.Second))
		d.launch(voter)
		d.pause(10 * time.Second)
		if voter.process.started.Load() {
			d.fail("%v has begun a second cluster", voter)
		}
		d.kill(voter)
	}
}

// distantCluster is a world whose servers are one roundTrip apart. Clients are near all servers.
type distantCluster struct {
	*world
	t         *testing.T
	roundTrip time.Duration
	topic     *topic // each of the three brokers leads one partition
}

func (d *distantCluster) play(l layout, syncTime time.Duration) {
	defer recoverAbort()
	d.setUp(l, syncTime)
	// The first requests create internal topics and open connections, which takes longer.
	producers := d.newProducers(20)
	committers := d.newCommitters(50)
	registrars := d.newRegistrars()
	sharers := d.newShareConsumers()
	d.measure(producers, 1)
	before := d.leadersAndISRs()
	firstLine := d.history.end()

	// A transaction takes 5.5 round trips: one each to commit the new partitions, the records, the
	// decision and the markers, and half a round trip each for the markers, their response, and the
	// response to the verification.
	d.expect("a transaction alone", d.measure(producers[:1], 5), 6)
	d.expect("a transaction among 20", d.measure(producers, 5), 6)
	d.expect("an offset commit among 50", d.measure(committers, 5), 1.15)
	d.expect("a change of the metadata among 20", d.measure(d.newAdmins(20), 3), 5)
	d.measure(sharers, 5)
	d.expect("a new schema among 3", d.measure(registrars, 10), 20)
	d.pause(15 * time.Second)
	if after := d.leadersAndISRs(); after != before {
		d.fail("leaders or ISRs have changed from\n%s\nto\n%s", before, after)
	}
	d.forbidLines(firstLine, `^(WARN|ERROR)`)

	for _, m := range d.brokers() {
		d.stop(m)
		d.launch(m)
		d.awaitService()
	}
	d.forbidLines(firstLine, `stopping without a controlled shutdown|stopping before all leaderships|could not hand over`)
	d.forbidLines(firstLine, `^WARN.*waiting`)
	d.forbidLines(0, `^WARN \[node\] waiting`)

	d.pause(10 * time.Second)
	lost := d.activeControllers()[0]
	defer d.forbidFencing(without(d.brokers(), lost))()
	d.cutPower(lost)
	d.pause(40 * time.Second)
	if len(without(d.activeControllers(), lost)) != 1 {
		d.fail("no other node has become the active controller")
	}
}

func (d *distantCluster) setUp(l layout, syncTime time.Duration) {
	d.network.roundTrip = d.roundTrip
	d.client.timeout = operatorTimeout
	d.build(l)
	for _, m := range d.nodes() {
		maps.DeleteFunc(m.settings, func(key, _ string) bool { return d.settings[key] != "" || key == "zookeeper.session.timeout.ms" })
		m.settings["log.index.size.max.bytes"] = "1024"
		m.settings["offsets.topic.num.partitions"] = "3"
		m.settings["transaction.state.log.num.partitions"] = "3"
		m.settings["share.coordinator.state.topic.num.partitions"] = "3"
		if m.isBroker() {
			m.settings["schema.registry.listener"] = registryURL(m)
		}
	}
	for _, m := range d.machines {
		m.diskFault.Store(&diskFault{dir: dataRoot, affects: syncs, longest: syncTime, random: newRandom(d.random.Uint64())})
	}
	d.startNewCluster()
	ids := nodeIDs(d.brokers())
	d.topic = &topic{name: "t", minISR: 2}
	for i := range ids {
		d.topic.replicas = append(d.topic.replicas, slices.Concat(ids[i:], ids[:i]))
	}
	if err := d.createTopicAt(d.brokers()[0].brokerAddress(), d.topic); err != nil {
		d.fail("cannot create a topic: %v", err)
	}
	d.awaitService()
}

// step is what one client does repeatedly.
type step func() error

// measure lets all clients run their step some times, and returns the median time of a step in
// round trips. The clients begin at different times, so that they share no batches by design.
func (d *distantCluster) measure(clients []step, times int) float64 {
	var mu sync.Mutex
	var took []time.Duration
	var running sync.WaitGroup
	for _, step := range clients {
		delay := d.upTo(5 * d.roundTrip)
		running.Go(func() {
			time.Sleep(delay)
			for range times {
				began := time.Now()
				if err := step(); err != nil {
					d.violate("a request has failed: %v", err)
					return
				}
				mu.Lock()
				took = append(took, time.Since(began))
				mu.Unlock()
			}
		})
	}
	running.Wait()
	d.pause(time.Millisecond)
	slices.Sort(took)
	return float64(took[len(took)/2]) / float64(d.roundTrip)
}

func (d *distantCluster) expect(what string, roundTrips, limit float64) {
	d.t.Logf("%s takes %.2f round trips", what, roundTrips)
	if roundTrips > limit {
		d.t.Errorf("%s takes %.2f round trips, want at most %v", what, roundTrips, limit)
	}
}

func (d *distantCluster) newPatientClient() *groupClient {
	c := d.newGroupClient(d.clientPort, newRandom(0))
	c.client.timeout = operatorTimeout
	return c
}

func (d *distantCluster) findCoordinator(c *groupClient, kind int8, key string) (addr string) {
	d.await("there is no coordinator", func() error {
		req := &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorType: kind, CoordinatorKeys: []string{key}}
		found, err := askBroker[*kmsg.FindCoordinatorResponse](c, c.anyBroker(), req)
		if err == nil {
			addr = net.JoinHostPort(found.Coordinators[0].Host, strconv.Itoa(int(found.Coordinators[0].Port)))
		}
		return err
	})
	return addr
}

// newProducers returns clients whose step is a transaction that writes to all brokers at once.
func (d *distantCluster) newProducers(n int) (steps []step) {
	for i := range n {
		id := fmt.Sprint("producer-", i)
		c := d.newPatientClient()
		coordinator := d.findCoordinator(c, 1, id)
		var producer record.Producer
		d.await("there is no producer id", func() error {
			req := &kmsg.InitProducerIDRequest{
				Version: 4, TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
			}
			resp, err := askBroker[*kmsg.InitProducerIDResponse](c, coordinator, req)
			producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
			return err
		})
		writers := []*groupClient{d.newPatientClient(), d.newPatientClient(), d.newPatientClient()}
		steps = append(steps, func() error {
			if err := d.writeToAll(writers, id, producer); err != nil {
				return err
			}
			req := &kmsg.EndTxnRequest{
				Version: 5, TransactionalID: id, ProducerID: producer.ID, ProducerEpoch: producer.Epoch, Commit: true,
			}
			resp, err := askBroker[*kmsg.EndTxnResponse](c, coordinator, req)
			producer.Epoch = resp.ProducerEpoch
			return err
		})
	}
	return steps
}

func (d *distantCluster) writeToAll(writers []*groupClient, id string, producer record.Producer) error {
	errs := make([]error, len(writers))
	var writing sync.WaitGroup
	for i, name := range d.topic.partitions() {
		writing.Go(func() {
			req := produceRequest(name, -1, newBatch(&producer, true, nil, "record"))
			req.Version = 12
			req.TransactionID = &id
			req.TimeoutMillis = milliseconds(operatorTimeout)
			_, errs[i] = writers[i].client.produce(d.brokers()[i].brokerAddress(), req)
		})
	}
	writing.Wait()
	return errors.Join(errs...)
}

// newCommitters returns clients whose step is an offset commit, each of its own group.
func (d *distantCluster) newCommitters(n int) (steps []step) {
	for i := range n {
		req := &kmsg.OffsetCommitRequest{Version: 8, Group: fmt.Sprint("group-", i), Generation: -1}
		partitions := []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: d.topic.name, Partitions: partitions}}
		c := d.newPatientClient()
		coordinator := d.findCoordinator(c, 0, req.Group)
		commit := func() error {
			partitions[0].Offset++
			_, err := askBroker[*kmsg.OffsetCommitResponse](c, coordinator, req)
			return err
		}
		if i < 3 { // one group for each partition of __consumer_offsets
			d.await("the coordinator does not load", commit)
		}
		steps = append(steps, commit)
	}
	return steps
}

// newAdmins returns clients whose step is a change of a topic's setting.
func (d *distantCluster) newAdmins(n int) (steps []step) {
	via := without(d.brokers(), d.activeControllers()...)[0].brokerAddress()
	for i := range n {
		c := d.newPatientClient()
		value := 1000 * i
		steps = append(steps, func() error {
			value++
			values := map[string]string{"delete.retention.ms": strconv.Itoa(value)}
			_, err := askBroker[kmsg.Response](c, via, alterRequest(metadata.TopicConfig, d.topic.name, values))
			return err
		})
	}
	return steps
}

// newShareConsumers returns a member of a share group for each partition. Its step is to write a
// record, and to fetch it with the acceptance of the previous one.
func (d *distantCluster) newShareConsumers() (steps []step) {
	group := "shared"
	topicID := d.bootstrap.newestImage().Topic(d.topic.name).ID
	for i, name := range d.topic.partitions() {
		c, member, leader := d.newPatientClient(), fmt.Sprint("member-", i), d.brokers()[i].brokerAddress()
		join := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, SubscribedTopicNames: []string{d.topic.name}}
		req := &kmsg.ShareFetchRequest{
			Version: 1, GroupID: &group, MemberID: &member,
			MaxWaitMillis: 5000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 100, BatchSize: 100,
		}
		partitions := []kmsg.ShareFetchRequestTopicPartition{{Partition: int32(i)}}
		req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topicID, Partitions: partitions}}
		consume := func() error {
			write := produceRequest(name, -1, newBatch(nil, false, nil, "record"))
			write.TimeoutMillis = milliseconds(operatorTimeout)
			if _, err := c.client.produce(leader, write); err != nil {
				return err
			}
			resp, err := askBroker[*kmsg.ShareFetchResponse](c, leader, req)
			req.ShareSessionEpoch++
			if err != nil || len(resp.Topics) == 0 {
				return cmp.Or(err, errors.New("a share consumer has got no partition"))
			}
			got, wanted := resp.Topics[0].Partitions[0], &partitions[0]
			wanted.AcknowledgementBatches = nil
			for _, r := range got.AcquiredRecords {
				accepted := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
					FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{acceptRecord},
				}
				wanted.AcknowledgementBatches = append(wanted.AcknowledgementBatches, accepted)
			}
			if got.AcknowledgeErrorCode != 0 || len(got.AcquiredRecords) == 0 {
				return fmt.Errorf("a share consumer has got %+v", got)
			}
			return nil
		}
		d.await("the share group does not consume", func() error {
			req.ShareSessionEpoch = 0
			if _, err := askCoordinator[*kmsg.ShareGroupHeartbeatResponse](c, group, join); err != nil {
				return err
			}
			return consume()
		})
		partitions[0].AcknowledgementBatches = nil // the locks may expire before the first step
		steps = append(steps, consume)
	}
	return steps
}

func registryURL(m *machine) string { return "http://" + net.JoinHostPort(m.host, "8081") }

// newRegistrars returns a client of each broker's schema registry, whose step is to register a new
// schema. The clients compete for the turn to write.
func (d *distantCluster) newRegistrars() (steps []step) {
	web := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return d.clientPort.dial(ctx, addr) },
	}}
	for _, m := range d.brokers() {
		count := 0
		register := func() error {
			count++
			name := fmt.Sprint(m, "_", count)
			schema := fmt.Sprintf(`{"schema": "{\"type\": \"fixed\", \"size\": 1, \"name\": \"%s\"}"}`, name)
			resp, err := web.Post(registryURL(m)+"/subjects/"+name+"/versions", "application/json", strings.NewReader(schema))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				body, _ := io.ReadAll(resp.Body)
				return fmt.Errorf("the registry of %v has answered %s", m, body)
			}
			return nil
		}
		d.await("the registry takes no schema", register)
		steps = append(steps, register)
	}
	return steps
}

// leadersAndISRs describes the epochs that an election or a change of an ISR would raise.
func (d *distantCluster) leadersAndISRs() string {
	image := d.bootstrap.newestImage()
	var text strings.Builder
	fmt.Fprintf(&text, "metadata: %d", image.Epoch())
	for t := range image.Topics() {
		for i, p := range t.Partitions {
			fmt.Fprintf(&text, ", %s-%d: %d %v", t.Name, i, p.PartitionEpoch, p.ISR)
		}
	}
	return text.String()
}

func (d *distantCluster) forbidLines(from int, pattern string) {
	if m, found := d.history.find(from, regexp.MustCompile("(?:"+pattern+").*")); m != nil {
		d.fail("%v has logged: %s", m, found[0])
	}
}

func newRandom(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }
