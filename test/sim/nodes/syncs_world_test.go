package nodes

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	wideTopic      = "wide"      // the topic with N or 10 N partitions
	bystanderTopic = "bystander" // one partition, which the first broker leads and the second follows

	firstDir  = dataRoot + "/a"
	secondDir = dataRoot + "/b"

	never = "9223372036854775807"
	day   = 24 * time.Hour
)

// syncSettings replace commonSettings. They turn off the periodic work that syncs, so that it is
// not counted for an operation. The clusters that measure such work turn it on again.
var syncSettings = map[string]string{
	"auto.create.topics.enable":                     "false",
	"auto.leader.rebalance.enable":                  "false",
	"broker.heartbeat.interval.ms":                  "500",
	"broker.session.timeout.ms":                     "3000",
	"group.initial.rebalance.delay.ms":              "0",
	"log.cleaner.backoff.ms":                        "3600000",
	"log.dir.hang.timeout.ms":                       "3600000",
	"log.flush.offset.checkpoint.interval.ms":       "3600000",
	"log.flush.start.offset.checkpoint.interval.ms": "3600000",
	"log.initial.task.delay.ms":                     "0",
	"log.retention.check.interval.ms":               "3600000",
	"offsets.topic.num.partitions":                  "1",
	"replica.high.watermark.checkpoint.interval.ms": "3600000",
	"share.coordinator.state.topic.num.partitions":  "1",
	"transaction.state.log.num.partitions":          "1",

	"offsets.topic.replication.factor":                 "2",
	"share.coordinator.state.topic.replication.factor": "2",
	"transaction.state.log.replication.factor":         "2",
}

// syncWorld is a controller and two brokers whose syncs are counted.
type syncWorld struct {
	*world
	partitions    int
	first, second *machine // the brokers

	admin     *groupClient
	bystander *client
	sent      map[kmsg.Key]bool // the APIs of the current operation

	wide       *topic
	recordTime time.Time        // the timestamp of the next records
	writer     *record.Producer // the transactional producer, once there is one
}

func newSyncWorld(partitions int, o Options) *syncWorld {
	w := &syncWorld{world: newWorld(0, o), partitions: partitions, sent: map[kmsg.Key]bool{}, recordTime: time.Now().Add(-365 * day)}
	w.syncMeter = newSyncMeter()
	w.network.speedup = 1000
	w.admin = w.newGroupClient(w.clientPort, rand.New(rand.NewPCG(0, 0)))
	w.bystander = w.newClient()
	for _, c := range []*client{w.client, w.admin.client, w.bystander} {
		c.timeout = 2 * patience
	}
	return w
}

func (w *syncWorld) startWith(settings map[string]string) {
	w.settings = maps.Clone(syncSettings)
	if settings[storeURLKey] != "" {
		w.bucket = newBucket(0)
	}
	controller := w.addNode("controller")
	w.first = w.addNode("broker")
	w.second = w.addNode("broker")
	for _, m := range w.machines {
		m.disk.SetLimit(w.diskBytes())
		m.settings["log.dirs"] = firstDir
		delete(m.settings, "metadata.log.dir")
		maps.Copy(m.settings, settings)
		m.setQuorum(false, []*machine{controller})
		w.launch(m)
	}
	w.awaitService()
	unflushed := map[string]string{"flush.messages": never, "flush.ms": never}
	w.awaitCreation(&topic{name: bystanderTopic, minISR: 1, replicas: [][]int32{nodeIDs(w.brokers())}, settings: unflushed}, w.first)
	w.await("the other topic accepts no records", w.writeAndReadAsBystander)
	w.awaitQuiet()
}

func (w *syncWorld) diskBytes() int64 { return diskBytes * int64(1+w.partitions/100) }

// servedAPIs lists the APIs of brokers and controllers.
func (w *syncWorld) servedAPIs() (keys []kmsg.Key) {
	for _, addr := range []string{w.first.brokerAddress(), w.controllers()[0].controllerAddress()} {
		for _, api := range w.sendTo(addr, &kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse).ApiKeys {
			keys = append(keys, kmsg.Key(api.ApiKey))
		}
	}
	return keys
}

// sendTo repeats a request until its response has no error code.
func (w *syncWorld) sendTo(addr string, req kmsg.Request) (resp kmsg.Response) {
	w.sent[kmsg.Key(req.Key())] = true
	w.await("a request fails", func() (err error) {
		resp, err = askBroker[kmsg.Response](w.admin, addr, req)
		return err
	})
	return resp
}

// send sends a request to the leader of the wide topic, or to the first broker if there is no such
// topic.
func (w *syncWorld) send(req kmsg.Request) kmsg.Response {
	addr := w.first.brokerAddress()
	if w.wide != nil && w.wide.replicas[0][0] == w.second.id {
		addr = w.second.brokerAddress()
	}
	return w.sendTo(addr, req)
}

// sendToCoordinator is like sendTo, for the coordinator of a group or of transactionalID.
func (w *syncWorld) sendToCoordinator(key string, req kmsg.Request) (resp kmsg.Response) {
	w.sent[kmsg.Key(req.Key())] = true
	w.await("a request fails", func() (err error) {
		resp, err = askCoordinator[kmsg.Response](w.admin, key, req)
		return err
	})
	return resp
}

// forEach returns one entry of a request for each partition of the wide topic.
func forEach[T any](w *syncWorld, entry func(partition int32) T) []T {
	list := make([]T, w.partitions)
	for i := range list {
		list[i] = entry(int32(i))
	}
	return list
}

func (w *syncWorld) indexes() []int32 { return forEach(w, func(p int32) int32 { return p }) }

// create creates the wide topic on the given brokers. A setting has the form key=value.
func (w *syncWorld) create(brokers []*machine, settings ...string) {
	w.sent[kmsg.CreateTopics] = true
	w.wide = &topic{name: wideTopic, minISR: 1, settings: settingsOf(settings)}
	w.wide.replicas = forEach(w, func(int32) []int32 { return nodeIDs(brokers) })
	w.awaitCreation(w.wide, w.first)
	w.awaitService()
}

func settingsOf(pairs []string) map[string]string {
	settings := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		settings[key] = value
	}
	return settings
}

// created returns a step that creates the wide topic on both brokers.
func created(settings ...string) func(*syncWorld) {
	return func(w *syncWorld) { w.create(w.brokers(), settings...) }
}

// filled is like created, but also writes to the topic.
func filled() func(*syncWorld) { return inOrder(created(), (*syncWorld).produce) }

// configure returns a step that changes settings of the wide topic.
func configure(settings ...string) func(*syncWorld) {
	return func(w *syncWorld) { w.send(alterRequest(metadata.TopicConfig, wideTopic, settingsOf(settings))) }
}

func inOrder(steps ...func(*syncWorld)) func(*syncWorld) {
	return func(w *syncWorld) {
		for _, step := range steps {
			step(w)
		}
	}
}

func pause(d time.Duration) func(*syncWorld) { return func(w *syncWorld) { w.pause(d) } }

// produce writes a record to each partition, in one request with acks=all.
func (w *syncWorld) produce() { w.send(w.produceRequest(-1, 1, record.BuilderOptions{})) }

// produceLater is like produce, but its timestamps are more than segment.ms after the last ones.
func (w *syncWorld) produceLater() {
	w.recordTime = w.recordTime.Add(8 * day)
	w.produce()
}

// produceNow is like produce, with the current time as the timestamp.
func (w *syncWorld) produceNow() {
	w.recordTime = time.Now()
	w.produce()
}

func (w *syncWorld) produceRequest(acks int16, records int, o record.BuilderOptions) *kmsg.ProduceRequest {
	builder := record.NewBuilder(o)
	for range records {
		builder.Append(w.recordTime.UnixMilli(), []byte("key"), []byte("value"))
	}
	batch := builder.Build()
	partitions := forEach(w, func(p int32) kmsg.ProduceRequestTopicPartition {
		return kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch}
	})
	return &kmsg.ProduceRequest{
		Version: 9, Acks: acks, TimeoutMillis: milliseconds(patience),
		Topics: []kmsg.ProduceRequestTopic{{Topic: wideTopic, Partitions: partitions}},
	}
}

// awaitFiles waits until the directory of each replica of the wide topic satisfies a condition on
// the names of its files.
func (w *syncWorld) awaitFiles(complaint, logDir string, holds func(names []string) bool) {
	w.await(complaint, func() error {
		for _, m := range w.brokers() {
			for i := range w.partitions {
				dir := path.Join(logDir, partitionName{wideTopic, int32(i)}.String())
				entries, _ := m.disk.ReadDir(dir) // a missing directory has no files
				var names []string
				for _, e := range entries {
					names = append(names, e.Name())
				}
				if slices.Contains(w.wide.replicas[i], m.id) && !holds(names) {
					return fmt.Errorf("%s of %v has %v", dir, m, names)
				}
			}
		}
		return nil
	})
}

const firstSegment = "00000000000000000000.log"

func (w *syncWorld) awaitFirstSegmentsGone() {
	w.awaitFiles("the first segments stay", firstDir, func(names []string) bool {
		return len(names) > 0 && !slices.Contains(names, firstSegment)
	})
}

func (w *syncWorld) awaitEmptyLogs() {
	w.awaitFiles("the records stay", firstDir, func(names []string) bool {
		return slices.Contains(names, "00000000000000000002.log") && !slices.Contains(names, "00000000000000000001.log")
	})
}

// awaitSegments returns a step that waits until each replica has this many segments.
func awaitSegments(count int) func(*syncWorld) {
	return func(w *syncWorld) {
		w.awaitFiles(fmt.Sprintf("the replicas do not have %d segments", count), firstDir, func(names []string) bool {
			return len(slices.DeleteFunc(names, func(name string) bool { return path.Ext(name) != ".log" })) == count
		})
	}
}

// awaitReplicas waits until both brokers describe the wide topic with the wanted replicas, all in
// sync.
func (w *syncWorld) awaitReplicas() {
	w.await("the replicas are not as assigned", func() error {
		for _, m := range w.brokers() {
			v, err := w.client.describe(m.brokerAddress())
			if err != nil {
				return err
			}
			for i, want := range w.wide.replicas {
				p := v.partitions[partitionName{wideTopic, int32(i)}]
				if !slices.Equal(p.Replicas, want) || len(p.ISR) != len(want) {
					return fmt.Errorf("partition %d has the replicas %v and the ISR %v, want %v", i, p.Replicas, p.ISR, want)
				}
			}
		}
		return nil
	})
}
