package nodes

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTimeout is how long a broker may take for a request. The client waits a little longer.
const requestTimeout = 2 * time.Second

// bootstrapServers holds the bootstrap addresses for clients. It lists every broker that serves
// requests, including any that should have refused to start.
type bootstrapServers struct {
	mu        sync.Mutex
	addresses []string
	processes map[string]*process
}

func (b *bootstrapServers) add(addr string, p *process) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.processes[addr] == nil {
		b.addresses = append(b.addresses, addr)
	}
	b.processes[addr] = p
}

func (b *bootstrapServers) list() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.addresses), func(addr string) bool {
		p := b.processes[addr]
		return !p.started.Load() || p.ended.Load()
	})
}

// client sends one request at a time. It is far cheaper than a client library, and does not retry.
type client struct {
	port    *port
	conns   map[string]net.Conn
	timeout time.Duration // how long to wait for a response
}

func (w *world) newClient() *client { return newClientAt(w.clientPort) }

func newClientAt(p *port) *client {
	return &client{port: p, conns: map[string]net.Conn{}, timeout: requestTimeout + requestTimeout/4}
}

// ask sends a request in the version that is set on it. It reconnects if the server has closed the
// connection.
func ask[R kmsg.Response](c *client, addr string, req kmsg.Request) (R, error) {
	reused := c.conns[addr] != nil
	began := time.Now()
	resp := req.ResponseKind()
	err := c.exchange(addr, req, resp)
	if err != nil && reused && time.Since(began) < requestTimeout {
		err = c.exchange(addr, req, resp)
	}
	if err != nil {
		err = fmt.Errorf("%s to %s: %w", kmsg.NameForKey(req.Key()), addr, err)
	}
	return resp.(R), err
}

func (c *client) exchange(addr string, req kmsg.Request, resp kmsg.Response) error {
	if c.conns[addr] == nil {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		conn, err := c.port.dial(ctx, addr)
		if err != nil {
			return err
		}
		c.conns[addr] = conn
	}
	body, err := roundTrip(c.conns[addr], req, c.timeout)
	if err != nil {
		c.disconnect(addr)
		return err
	}
	return resp.ReadFrom(body)
}

func (c *client) disconnect(addr string) {
	if conn := c.conns[addr]; conn != nil {
		_ = conn.Close()
		delete(c.conns, addr)
	}
}

func (c *client) close() {
	for addr := range c.conns {
		c.disconnect(addr)
	}
}

// roundTrip returns the body of the response.
func roundTrip(conn net.Conn, req kmsg.Request, timeout time.Duration) ([]byte, error) {
	headerBytes := 4 // the correlation id
	if req.IsFlexible() {
		headerBytes++ // no tagged fields
	}
	_ = conn.SetDeadline(time.Now().Add(timeout))
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("sim")).AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	return frame[headerBytes:], nil
}

// view is the cluster as one broker describes it.
type view struct {
	brokers    map[int32]string // the address of each broker
	topicIDs   map[string][16]byte
	partitions map[partitionName]kmsg.MetadataResponseTopicPartition
}

type partitionName struct {
	topic string
	index int32
}

func (p partitionName) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func (c *client) describe(addr string) (view, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	req.AllowAutoTopicCreation = false
	resp, err := ask[*kmsg.MetadataResponse](c, addr, req)
	if err != nil {
		return view{}, err
	}
	v := view{map[int32]string{}, map[string][16]byte{}, map[partitionName]kmsg.MetadataResponseTopicPartition{}}
	for _, b := range resp.Brokers {
		v.brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, t := range resp.Topics {
		v.topicIDs[*t.Topic] = t.TopicID
		for _, p := range t.Partitions {
			v.partitions[partitionName{*t.Topic, p.Partition}] = p
		}
	}
	return v, nil
}

// leader returns the address of a partition's leader, and its epoch.
func (v view) leader(name partitionName) (addr string, epoch int32, err error) {
	p, ok := v.partitions[name]
	if !ok {
		return "", 0, fmt.Errorf("partition %v is not in the metadata", name)
	}
	if v.brokers[p.Leader] == "" {
		return "", 0, fmt.Errorf("partition %v has no leader", name)
	}
	return v.brokers[p.Leader], p.LeaderEpoch, nil
}

// createTopic creates a topic that keeps its records for ever unless its settings say otherwise,
// and returns its id.
func (c *client) createTopic(addr string, t *topic) ([16]byte, error) {
	wanted := kmsg.NewCreateTopicsRequestTopic()
	wanted.Topic = t.name
	wanted.NumPartitions = -1
	wanted.ReplicationFactor = -1
	for i, replicas := range t.replicas {
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	settings := map[string]string{"retention.ms": "-1", "min.insync.replicas": strconv.Itoa(t.minISR)}
	maps.Copy(settings, t.settings)
	maps.DeleteFunc(settings, func(_, value string) bool { return value == "" })
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(settings[key])})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Topics = append(req.Topics, wanted)
	resp, err := ask[*kmsg.CreateTopicsResponse](c, addr, req)
	if err != nil {
		return [16]byte{}, err
	}
	return resp.Topics[0].TopicID, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (c *client) deleteTopic(addr, name string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 5
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.TopicNames = []string{name}
	resp, err := ask[*kmsg.DeleteTopicsResponse](c, addr, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// fetch returns the batches of a partition from an offset on, and its high watermark. Only the
// leader of that epoch answers.
func (c *client) fetch(addr string, name partitionName, epoch int32, offset int64) (batches []byte, highWatermark int64, err error) {
	return c.fetchWithin(addr, name, epoch, offset, 0)
}

// fetchWithin is like fetch, but lets the broker wait for the first batch.
func (c *client) fetchWithin(addr string, name partitionName, epoch int32, offset int64, wait time.Duration) ([]byte, int64, error) {
	req := fetchRequest(name, epoch, offset)
	req.MaxWaitMillis = milliseconds(wait)
	req.MinBytes = min(req.MaxWaitMillis, 1)
	resp, err := ask[*kmsg.FetchResponse](c, addr, req)
	if err != nil {
		return nil, 0, err
	}
	if len(resp.Topics) == 0 {
		return nil, 0, fmt.Errorf("%s did not fetch %v: error code %d", addr, name, resp.ErrorCode)
	}
	got := resp.Topics[0].Partitions[0]
	return got.RecordBatches, got.HighWatermark, kerr.ErrorForCode(got.ErrorCode)
}

func fetchRequest(name partitionName, epoch int32, offset int64) *kmsg.FetchRequest {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition = name.index
	wanted.CurrentLeaderEpoch = epoch
	wanted.FetchOffset = offset
	wanted.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.Version = 12
	req.Topics = []kmsg.FetchRequestTopic{{Topic: name.topic, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	return req
}

// leads reports whether a broker considers itself the leader of a partition in exactly this epoch.
func (c *client) leads(addr string, name partitionName, epoch int32) bool {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Partition = name.index
	wanted.CurrentLeaderEpoch = epoch
	wanted.Timestamp = -2
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 7
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: name.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}
	resp, err := ask[*kmsg.ListOffsetsResponse](c, addr, req)
	return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}
