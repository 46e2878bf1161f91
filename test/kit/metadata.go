package kit

import (
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker answers a request that changes the metadata once it has applied the change itself. The
// other brokers apply it a little later, and a test that asks one of them at once fails now and
// then. So the start of a broker, and each change through a [Client], end only when all running
// brokers of the cluster have caught up. The tools wait in the same way on their own.

// catchUpLimit ends the wait for a broker that cannot get the metadata, for example because the
// test has stopped the controllers. That is no failure.
const catchUpLimit = 10 * time.Second

// member is a broker that the kit has started in a cluster, and can ask without a login.
type member struct {
	cluster string // the setting that says where the metadata of its cluster is
	addr    string
	process *Process
}

// members maps the client port of each broker, as an int, to its member.
var members sync.Map

// join notes a broker that has started with these lines of configuration. It leaves out brokers
// that have no peers, and those for which a request without a login would be a failed login.
func (s *Server) join(lines []string) {
	settings := map[string]string{}
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		settings[key] = value
	}
	cluster := settings["controller.quorum.voters"] + settings["controller.quorum.bootstrap.servers"] + settings["zookeeper.connect"]
	isPlain := slices.Contains(strings.Split(settings["listeners"], ","), "PLAINTEXT://"+s.Addr)
	if cluster != "" && isPlain {
		members.Store(s.Port, member{cluster: cluster, addr: s.Addr, process: s.process})
	}
}

// runningBrokers returns the addresses of the brokers in the cluster of the broker on a port,
// except those that have ended or are paused.
func runningBrokers(port int) (addrs []string) {
	own, found := members.Load(port)
	if !found || own.(member).process.hasEnded() {
		return nil
	}
	for _, value := range members.Range {
		m := value.(member)
		if m.cluster == own.(member).cluster && !m.process.hasEnded() && !isPaused(m.process.Cmd.Process.Pid) {
			addrs = append(addrs, m.addr)
		}
	}
	return addrs
}

// awaitMetadata waits until all running brokers in the cluster of the broker on a port have the
// metadata that any of them has now. It does not wait for a broker that reports no offset.
func awaitMetadata(port int) {
	addrs := runningBrokers(port)
	if len(addrs) < 2 {
		return
	}
	deadline := time.Now().Add(catchUpLimit)
	offsets := make([]int64, len(addrs))
	for i, addr := range addrs {
		offsets[i] = appliedOffset(addr, deadline)
	}
	newest := slices.Max(offsets)
	_ = Poll(time.Until(deadline), func() (err error) {
		for i, addr := range addrs {
			if 0 <= offsets[i] && offsets[i] < newest {
				offsets[i] = appliedOffset(addr, deadline)
			}
			if 0 <= offsets[i] && offsets[i] < newest {
				err = errNotYet
			}
		}
		return err
	})
}

// appliedOffset returns the offset up to which a broker has applied the metadata log, or -1 if the
// broker does not say that before the deadline.
func appliedOffset(addr string, deadline time.Time) int64 {
	conn, err := (&net.Dialer{Deadline: deadline}).Dial("tcp", addr)
	if err != nil {
		return -1
	}
	defer conn.Close()
	defer time.AfterFunc(time.Until(deadline), func() { conn.Close() }).Stop()
	c := newConn(nil, conn)
	req := kmsg.NewPtrDescribeClusterRequest()
	wire.SetMetadataOffset(&req.UnknownTags, 0) // asks the broker for its own offset
	if _, err := conn.Write(c.Encode(req)); err != nil {
		return -1
	}
	resp, err := c.TryReceive(req, c.Corr)
	if err != nil {
		return -1
	}
	return wire.MetadataOffset(&resp.(*kmsg.DescribeClusterResponse).UnknownTags)
}

// changesMetadata lists the APIs with which a client changes the metadata.
var changesMetadata = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
	kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials, kmsg.ElectLeaders,
	kmsg.AlterPartitionAssignments, kmsg.UpdateFeatures, kmsg.UnregisterBroker,
}

// afterChanges is a hook of franz-go that holds the response to a change back until all brokers
// have the change.
type afterChanges struct{}

// OnBrokerRead implements kgo.HookBrokerRead. The client calls it before it returns the response.
func (afterChanges) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && slices.Contains(changesMetadata, kmsg.Key(key)) {
		awaitMetadata(int(broker.Port))
	}
}
