package zkadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"gregor/internal/cli/client"
	zkclient "gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
)

// lookTimeout limits one short session that only reads, and one probe of a listener.
const lookTimeout = 5 * time.Second

var errOtherCluster = errors.New("another cluster answers there")

// Ping returns nil if ZooKeeper opens a session, and answers a request in it.
func Ping(ctx context.Context, connect string, dialer *secure.Dialer) error {
	return look(ctx, connect, dialer, func(ctx context.Context, session *zkclient.Client) error {
		_, err := session.Call(ctx, &proto.GetDataRequest{Path: "/"})
		if errors.Is(err, proto.NoAuth) {
			return nil
		}
		return err
	})
}

// Brokers returns the addresses of one listener that the brokers have registered in ZooKeeper, and
// at which a client with these properties has just reached them. It makes one attempt.
func Brokers(ctx context.Context, connect string, dialer *secure.Dialer, props map[string]string) (bootstrap string, err error) {
	r := registrations{protocol: cmp.Or(props["security.protocol"], "PLAINTEXT"), addresses: map[string][]string{}}
	if err := look(ctx, connect, dialer, r.read); err != nil && !errors.Is(err, proto.NoNode) {
		return "", err
	}
	// The listener that reaches the most brokers wins. In a broker's container, a listener on
	// localhost reaches only that broker.
	var best []string
	for _, listener := range r.listeners {
		if len(r.addresses[listener]) <= len(best) {
			continue
		}
		reached, failure := r.probeAll(ctx, r.addresses[listener], props)
		err = cmp.Or(err, failure)
		if len(reached) > len(best) {
			best = reached
		}
	}
	if len(best) == 0 {
		return "", cmp.Or(err, fmt.Errorf("no broker with a %s listener has registered in ZooKeeper at %s", r.protocol, connect))
	}
	return strings.Join(best, ","), nil
}

// registrations are the listeners with one security protocol that brokers have registered.
type registrations struct {
	protocol  string
	clusterID string
	listeners []string
	addresses map[string][]string // by listener
}

func (r *registrations) read(ctx context.Context, session *zkclient.Client) error {
	var cluster struct{ ID string }
	if err := readJSON(ctx, session, "/cluster/id", &cluster); err != nil {
		return err
	}
	r.clusterID = cluster.ID
	ids, err := session.Call(ctx, &proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: session.WithChroot("/brokers/ids")})
	if err != nil {
		return err
	}
	for _, id := range ids.(*proto.ChildrenReply).Children {
		var broker struct {
			Endpoints []string
			Protocols map[string]string `json:"listener_security_protocol_map"`
		}
		if err := readJSON(ctx, session, "/brokers/ids/"+id, &broker); err != nil && !errors.Is(err, proto.NoNode) {
			return err
		}
		for _, endpoint := range broker.Endpoints {
			name, address, _ := strings.Cut(endpoint, "://")
			if !strings.EqualFold(cmp.Or(broker.Protocols[name], name), r.protocol) {
				continue
			}
			if r.addresses[name] == nil {
				r.listeners = append(r.listeners, name)
			}
			r.addresses[name] = append(r.addresses[name], address)
		}
	}
	return nil
}

// probeAll returns the addresses at which the cluster answers, and the first failure. It returns no
// address if one leads to another cluster: a client learns all addresses of its listener from the
// first broker, and may send a change to any of them.
func (r *registrations) probeAll(ctx context.Context, addresses []string, props map[string]string) (reached []string, err error) {
	failures := make([]error, len(addresses))
	var probes sync.WaitGroup
	for i, address := range addresses {
		probes.Go(func() { failures[i] = r.probe(ctx, address, props) })
	}
	probes.Wait()
	for i, address := range addresses {
		if failures[i] == nil {
			reached = append(reached, address)
			continue
		}
		failure := fmt.Errorf("cannot use the broker at %s, which ZooKeeper names: %w", address, failures[i])
		if errors.Is(failure, errOtherCluster) {
			return nil, failure
		}
		err = cmp.Or(err, failure)
	}
	return reached, err
}

// probe checks the cluster's id, because from this machine an address such as localhost:9092 may
// lead to another cluster. A tool must not delete the topics of that cluster.
func (r *registrations) probe(ctx context.Context, address string, props map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	cluster, err := client.ProbeMetadata(ctx, address, props)
	if err == nil && *cmp.Or(cluster.ClusterID, new("")) != r.clusterID {
		return errOtherCluster
	}
	return err
}

func readJSON(ctx context.Context, session *zkclient.Client, path string, into any) error {
	znode, err := session.Call(ctx, &proto.GetDataRequest{Path: session.WithChroot(path)})
	if err != nil {
		return err
	}
	return json.Unmarshal(znode.(*proto.GetDataReply).Data, into)
}

func look(ctx context.Context, connect string, dialer *secure.Dialer, read func(context.Context, *zkclient.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	session, err := zkclient.Dial(ctx, connect, 2*lookTimeout, dialer.Dial, func(zkclient.Event) {})
	if err != nil {
		return err
	}
	defer session.Close()
	if err := read(ctx, session); err != nil {
		return fmt.Errorf("cannot read from ZooKeeper at %s: %w", connect, cmp.Or(session.Failure(), err))
	}
	return nil
}
