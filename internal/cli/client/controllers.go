package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// WithControllers declares --bootstrap-controller, which lets the tool talk to the controllers
// directly (KIP-919), for example when no broker is up.
func (c *Connection) WithControllers() *Connection {
	c.Controllers = c.flags.String("bootstrap-controller", "host:port,...",
		"The controllers to connect to first, in place of --bootstrap-server.")
	c.NotWith(c.Controllers)
	return c
}

// Direct reports whether --bootstrap-controller was given.
func (c *Connection) Direct() bool { return c.Controllers != nil && c.Controllers.Seen() }

// Cluster is an administrative tool's connection to a cluster.
type Cluster struct {
	// Requestor sends requests that concern the whole cluster: to any broker, or to the active
	// controller with --bootstrap-controller.
	kmsg.Requestor
	// Seeds is the client for the bootstrap addresses.
	Seeds *kgo.Client
	// Direct is set if --bootstrap-controller was given.
	Direct bool
	IO     tool.IO
}

// DialCluster is like Dial, but also supports --bootstrap-controller.
func (c *Connection) DialCluster(ctx context.Context, io tool.IO) (context.Context, *Cluster, func(), error) {
	if !c.Direct() {
		ctx, client, done, err := c.Dial(ctx, io)
		if err != nil {
			return nil, nil, nil, err
		}
		return ctx, &Cluster{Requestor: client, Seeds: client, IO: io}, done, nil
	}
	props, err := c.Properties()
	if err != nil {
		return nil, nil, nil, err
	}
	timeout, err := apiTimeout(props)
	if err != nil {
		return nil, nil, nil, err
	}
	seeds, err := newWith(io, &dialer{option: bootstrapController}, c.Controllers.Value(), props, kgo.WithHooks(warnUnused(io.Err, props)))
	if err != nil {
		return nil, nil, nil, err
	}
	active := &activeController{io: io, props: props, seeds: seeds}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	done := func() {
		cancel()
		active.forget()
		seeds.Close()
	}
	return ctx, &Cluster{Requestor: active, Seeds: seeds, Direct: true, IO: io}, done, nil
}

// Describe sends DescribeCluster, which lists the brokers, or the controllers with
// --bootstrap-controller.
func (c *Cluster) Describe(ctx context.Context, fenced bool) (*kmsg.DescribeClusterResponse, error) {
	if c.Direct {
		return describeControllers(ctx, c.Seeds)
	}
	return request.DescribeCluster(ctx, c, request.ClusterOptions{Fenced: fenced}, tool.Answer)
}

// Nodes returns the brokers, or the controllers with --bootstrap-controller. Unlike Describe, it
// also works with brokers that predate DescribeCluster.
func (c *Cluster) Nodes(ctx context.Context) (nodes []kgo.BrokerMetadata, err error) {
	if !c.Direct {
		m, err := kadm.NewClient(c.Seeds).BrokerMetadata(ctx)
		return m.Brokers, err
	}
	cluster, err := describeControllers(ctx, c.Seeds)
	if err != nil {
		return nil, err
	}
	for _, n := range cluster.Brokers {
		nodes = append(nodes, kgo.BrokerMetadata{NodeID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack})
	}
	return nodes, nil
}

// AskNode sends a request to a node that Nodes returned.
func (c *Cluster) AskNode(ctx context.Context, node kgo.BrokerMetadata, req kmsg.Request) (kmsg.Response, error) {
	active, direct := c.Requestor.(*activeController)
	if !direct {
		return c.Seeds.Broker(int(node.NodeID)).RetriableRequest(ctx, req)
	}
	address := net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port)))
	client, err := newWith(c.IO, &dialer{option: bootstrapController}, address, active.props)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.SeedBrokers()[0].Request(ctx, req)
}

// describeControllers tries each bootstrap address in turn, and returns the controllers and the id
// of the active controller.
func describeControllers(ctx context.Context, seeds *kgo.Client) (*kmsg.DescribeClusterResponse, error) {
	var last error
	for _, seed := range seeds.SeedBrokers() {
		// One attempt for each seed is enough, because the dialer retries.
		resp, err := request.DescribeCluster(ctx, seed, request.ClusterOptions{Controllers: true}, tool.Answer)
		if err == nil {
			return resp, nil
		}
		last = err
		if errors.Is(last, kerr.MismatchedEndpointType) {
			return nil, fmt.Errorf(
				"--bootstrap-controller names a broker's listener, not a controller's: %w. Use --bootstrap-server for brokers; the controllers' addresses are in controller.quorum.voters or controller.quorum.bootstrap.servers",
				last)
		}
	}
	return nil, last
}

// activeController sends requests to the active controller, and finds the new one after a change.
type activeController struct {
	io    tool.IO
	props map[string]string
	seeds *kgo.Client
	// client is connected to the active controller. It is nil while the active controller is
	// unknown.
	client *kgo.Client
}

const controllerPause = 100 * time.Millisecond

// Request implements kmsg.Requestor. While no controller is active, it retries for up to
// default.api.timeout.ms.
func (a *activeController) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	began := time.Now()
	timeout, err := Duration(a.props, "default.api.timeout.ms", defaultUnreachable)
	if err != nil {
		return nil, err
	}
	for warned := false; ; {
		resp, err := a.once(ctx, req)
		if err == nil && !isNotController(resp) {
			return resp, nil
		}
		var unreachable *UnreachableError
		if errors.As(err, &unreachable) && a.client == nil || err != nil && permanent(err) {
			return nil, err
		}
		a.forget()
		if err == nil {
			err = errNoActiveController
		}
		if timeout > 0 && time.Since(began) > timeout {
			return nil, err
		}
		if !warned {
			warned = true
			fmt.Fprintf(a.io.Err, "WARN The active controller did not answer: %v. Trying again.\n", tool.Cause(err))
		}
		if !clock.Sleep(ctx, controllerPause) {
			return nil, err
		}
	}
}

var errNoActiveController = errors.New("the controllers have no leader; a majority of them must be up and reach each other")

func (a *activeController) once(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if a.client == nil {
		cluster, err := describeControllers(ctx, a.seeds)
		if err != nil {
			return nil, err
		}
		for _, node := range cluster.Brokers {
			if node.NodeID == cluster.ControllerID {
				address := net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port)))
				if a.client, err = newWith(a.io, &dialer{option: bootstrapController}, address, a.props); err != nil {
					return nil, err
				}
			}
		}
		if a.client == nil {
			return nil, errNoActiveController
		}
	}
	return a.client.SeedBrokers()[0].Request(ctx, req)
}

func (a *activeController) forget() {
	if a.client != nil {
		a.client.Close()
		a.client = nil
	}
}

// permanent reports whether a retry would fail too, even with another active controller.
func permanent(err error) bool {
	var code *kerr.Error
	var handshake *tlsError
	return errors.As(err, &handshake) || errors.As(err, new(credentialError)) || tool.TooOld(err) ||
		errors.Is(err, kerr.MismatchedEndpointType) || errors.As(err, &code) && !code.Retriable
}

// isNotController reports whether resp indicates that the node is no longer the active controller.
func isNotController(resp kmsg.Response) bool {
	var code int16
	switch r := resp.(type) {
	case *kmsg.DescribeQuorumResponse:
		code = r.ErrorCode
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				code = max(code, p.ErrorCode)
			}
		}
	case *kmsg.UpdateFeaturesResponse:
		code = r.ErrorCode
	case *kmsg.AddRaftVoterResponse:
		code = r.ErrorCode
	case *kmsg.RemoveRaftVoterResponse:
		code = r.ErrorCode
	case *kmsg.UnregisterBrokerResponse:
		code = r.ErrorCode
	case *kmsg.UnregisterControllerResponse:
		code = r.ErrorCode
	case *kmsg.ListPartitionReassignmentsResponse:
		code = r.ErrorCode
	case *kmsg.AlterPartitionAssignmentsResponse:
		code = r.ErrorCode
	case *kmsg.ElectLeadersResponse:
		code = r.ErrorCode
	case *kmsg.CreateACLsResponse:
		for _, res := range r.Results {
			code = max(code, res.ErrorCode)
		}
	case *kmsg.DeleteACLsResponse:
		for _, res := range r.Results {
			code = max(code, res.ErrorCode)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, res := range r.Resources {
			code = max(code, res.ErrorCode)
		}
	case *kmsg.DescribeConfigsResponse:
		for _, res := range r.Resources {
			code = max(code, res.ErrorCode)
		}
	}
	return code == kerr.NotController.Code || code == kerr.NotLeaderForPartition.Code
}

// BrokerIDs returns the ids of the live brokers.
func (c *Cluster) BrokerIDs(ctx context.Context) ([]int32, error) {
	cluster, err := c.Describe(ctx, false)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, b := range cluster.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}
