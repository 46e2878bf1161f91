package zkadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
)

// lookTimeout limits one short session that only reads.
const lookTimeout = 5 * time.Second

// Ping returns nil if ZooKeeper opens a session, and answers a request in it.
func Ping(ctx context.Context, connect string, dialer *secure.Dialer) error {
	return look(ctx, connect, dialer, func(ctx context.Context, session *client.Client) error {
		_, err := session.Call(ctx, &proto.GetDataRequest{Path: "/"})
		if errors.Is(err, proto.NoAuth) {
			return nil
		}
		return err
	})
}

// Brokers returns the addresses with a security protocol that brokers have registered in ZooKeeper.
// It returns an error if there are none.
func Brokers(ctx context.Context, connect string, dialer *secure.Dialer, protocol string) (addresses []string, err error) {
	err = look(ctx, connect, dialer, func(ctx context.Context, session *client.Client) error {
		parent := session.WithChroot("/brokers/ids")
		ids, err := session.Call(ctx, &proto.GetChildrenRequest{Type: proto.OpGetChildren, Path: parent})
		if err != nil {
			return err
		}
		for _, id := range ids.(*proto.ChildrenReply).Children {
			// An error means that the broker has just left, or that the session has ended.
			if znode, err := session.Call(ctx, &proto.GetDataRequest{Path: parent + "/" + id}); err == nil {
				addresses = append(addresses, addressesIn(znode.(*proto.GetDataReply).Data, protocol)...)
			}
		}
		return nil
	})
	if len(addresses) == 0 && (err == nil || errors.Is(err, proto.NoNode)) {
		return nil, fmt.Errorf("no broker with a %s listener has registered in ZooKeeper at %s", protocol, connect)
	}
	return addresses, err
}

func addressesIn(registration []byte, protocol string) (addresses []string) {
	var broker struct {
		Endpoints []string          `json:"endpoints"`
		Protocols map[string]string `json:"listener_security_protocol_map"`
	}
	_ = json.Unmarshal(registration, &broker) // A malformed registration has no endpoints.
	for _, endpoint := range broker.Endpoints {
		name, address, _ := strings.Cut(endpoint, "://")
		if strings.EqualFold(cmp.Or(broker.Protocols[name], name), protocol) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func look(ctx context.Context, connect string, dialer *secure.Dialer, read func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	session, err := client.Dial(ctx, connect, 2*lookTimeout, dialer.Dial, func(client.Event) {})
	if err != nil {
		return err
	}
	defer session.Close()
	if err := read(ctx, session); err != nil {
		return fmt.Errorf("cannot read from ZooKeeper at %s: %w", connect, cmp.Or(session.Failure(), err))
	}
	return nil
}
