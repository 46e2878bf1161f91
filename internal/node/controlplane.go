package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"gregor/internal/server"

	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/forward"
	"gregor/internal/journal"
	"gregor/internal/journal/raft"
	"gregor/internal/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/peer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// openController opens the metadata log of this node, the controller on top of it, and the forwarder to the active
// controller. When it returns, this node takes part in the quorum. It does not wait for a leader, except in a quorum
// of this node alone.
func (n *Node) openController(ctx context.Context, values *config.Values, joining bool) error {
	j, err := n.openJournal(values, joining)
	if err != nil {
		return err
	}
	n.journal = j
	n.opened.Store(true)
	if n.ctrl, err = controller.Open(ctx, controller.Options{
		NodeID:    n.id.nodeID,
		ClusterID: n.id.clusterID,
		Journal:   j,
		Bootstrap: func() ([]metadata.Versioned, error) { return n.bootstrap(values.MetadataDir()) },
		Config:    n.live,
		Logger:    n.logs.Part("controller"),
		OnFail:    n.fail,
		OnActive: func(image *metadata.Image) {
			if srv := n.ctlSrv.Load(); srv != nil {
				(*srv).ProbeBrokers(image)
			}
		},
		// A new active controller detects the end of this process at once, but only when a connection breaks. So the
		// first heartbeat to it is sent immediately.
		OnLeader: n.heartbeatNow,
	}); err != nil {
		_ = j.Close()
		return err
	}
	if err := n.openAuthorizer(ctx); err != nil {
		return err
	}
	o := forward.Options{
		NodeID:   n.id.nodeID,
		Leader:   func() int32 { return j.Status().Leader },
		Endpoint: n.controllerAddr,
		Applied:  func() int64 { return n.ctrl.Image().Offset() },
		Dial:     n.dialControllers,
		Logger:   n.logs.Part("forward"),
	}
	if e, ok := j.(zkJournal); ok {
		o.Endpoint, o.ProcessEnded = e.Endpoint, e.PeerEnded
	}
	switch {
	case n.zoo != nil:
		o.Local = n.zkController()
	case n.roles.Controller:
		o.Local = n.ctrl
	}
	n.fwd = forward.New(o)
	n.serveControllers()
	if n.alone {
		if err := n.ctrl.WaitActive(ctx); err != nil {
			return err
		}
	}
	if srv := n.ctlSrv.Load(); srv != nil {
		if err := n.ctrl.AddPublisher(ctx, quotaPublisher{*srv}); err != nil {
			return err
		}
	}
	n.dynamicConfig = &configPublisher{node: n.id.nodeID, live: n.live, log: n.logs.Part("config")}
	if err := n.ctrl.AddPublisher(ctx, n.dynamicConfig); err != nil {
		return err
	}
	if err := n.ctrl.AddPublisher(ctx, effectPublisher{n.logs.Part("config")}); err != nil {
		return err
	}
	if e, ok := j.(*zk.Engine); ok {
		n.mirror = zk.NewMirror(e)
		n.mirror.RunOrders(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			return ask[kmsg.Response](ctx, n.ctrl, req)
		})
		return n.ctrl.AddPublisher(ctx, n.mirror)
	}
	return nil
}

// bootstrap returns the first records of an empty metadata log: those that the storage tool left in the directory, or the usual ones.
func (n *Node) bootstrap(dir string) ([]metadata.Versioned, error) {
	if n.zoo != nil {
		return BootstrapOnZooKeeper(), nil
	}
	values, err := raft.FirstRecords(n.disk, dir)
	if err != nil || len(values) == 0 {
		return controller.BootstrapRecords(), err
	}
	records, err := controller.BootstrapFrom(values)
	if err != nil {
		return nil, fmt.Errorf("%s was formatted for another program: %w", dir, err)
	}
	return records, nil
}

// voterJournal is the metadata log on a controller of a Raft quorum.
type voterJournal interface {
	journal.Journal
	broker.Quorum
	Handle(*raft.MessageRequest) *raft.MessageResponse
}

// zkJournal is a metadata log whose members do not talk to each other. The log knows the address of the active
// controller, and must be told when the process of that controller has ended.
type zkJournal interface {
	Endpoint(id int32) (addr string, ok bool)
	PeerEnded(id int32)
}

// openJournal opens the metadata log: in ZooKeeper, or in a Raft quorum as a voter or an observer.
func (n *Node) openJournal(v *config.Values, joining bool) (journal.Journal, error) {
	if n.zoo != nil {
		return n.openZooKeeper()
	}
	o := raft.ObserverOptions{
		Options: raft.Options{
			FS:              n.disk,
			Dir:             v.MetadataDir(),
			NodeID:          n.id.nodeID,
			SegmentBytes:    v.Int64("metadata.log.segment.bytes"),
			RetentionBytes:  v.Int64("metadata.max.retention.bytes"),
			RetentionMs:     v.Int64("metadata.max.retention.ms"),
			Logger:          n.logs.Part("journal"),
			ClusterID:       n.id.clusterID,
			DirectoryID:     directoryID(n.disk, v),
			Dial:            n.dialControllers,
			ClientID:        fmt.Sprintf("raft-client-%d", n.id.nodeID),
			ElectionTimeout: v.Millis("controller.quorum.election.timeout.ms"),
			Joining:         joining,
		},
		FetchLimit: v.Millis("controller.quorum.fetch.timeout.ms"),
	}
	if !n.alone {
		o.Bootstrap = n.quorum.Bootstrap
	}
	for _, voter := range n.quorum.Voters {
		o.Voters = append(o.Voters, journal.Voter{ID: voter.ID, Endpoints: []journal.Endpoint{{Name: n.controllerListener(v), Host: voter.Host, Port: uint16(voter.Port)}}})
	}
	if n.roles.Controller {
		return raft.OpenMember(o)
	}
	return raft.OpenObserver(o)
}

// controllerListener returns the name of the controllers' listener.
func (n *Node) controllerListener(v *config.Values) string {
	if names := v.List("controller.listener.names"); len(names) > 0 {
		return strings.ToUpper(names[0])
	}
	return "CONTROLLER"
}

// controllerServer serves the requests that are for the active controller: a [broker.ControllerListener], or on ZooKeeper the broker.
type controllerServer interface {
	Server() *server.Server
	Serve(name string, l net.Listener) error
	SetQuotas(image *metadata.Image)
	ProbeBrokers(image *metadata.Image)
	Close(ctx context.Context) error
}

// serveControllers replaces the greeter with the controller's own server on the controller listeners.
func (n *Node) serveControllers() {
	if !n.roles.Controller || len(n.control) == 0 {
		return
	}
	quorum := n.journal.(voterJournal)
	var srv controllerServer = broker.NewController(broker.ControllerOptions{
		NodeID:     n.id.nodeID,
		ClusterID:  n.id.clusterID,
		Config:     n.live,
		Image:      n.ctrl.Image,
		Controller: n.ctrl,
		Quorum:     quorum,
		Private: []broker.PrivateAPI{n.helloAPI(), {
			New: func() kmsg.Request { return &raft.MessageRequest{} },
			Serve: func(_ context.Context, req kmsg.Request, reply func(kmsg.Response)) {
				reply(quorum.Handle(req.(*raft.MessageRequest)))
			},
		}},
		Loggers:    n.logs,
		Dial:       n.dial,
		Authorizer: n.authorizer,
		Audit:      n.logs.Part(auditLog),
		Logger:     n.logs.Part("broker"),
	})
	n.ctlSrv.Store(&srv)
	if n.ctrl.Active() {
		srv.ProbeBrokers(n.ctrl.Image())
	}
	n.greeter.stop()
	for _, b := range n.control {
		n.serving.Go(func() {
			if err := srv.Serve(b.Name, b.net); err != nil && !errors.Is(err, net.ErrClosed) {
				n.fail(fmt.Errorf("listener %s: %w", b.Listener, err))
			}
		})
	}
}

// helloAPI answers Hello requests with the identity of this node.
func (n *Node) helloAPI() broker.PrivateAPI {
	return broker.PrivateAPI{
		New: func() kmsg.Request { return &peer.HelloRequest{} },
		Serve: func(_ context.Context, req kmsg.Request, reply func(kmsg.Response)) {
			reply(&peer.HelloResponse{Version: req.GetVersion(), Identity: n.hello()})
		},
	}
}

// controllerAddr returns the address where a controller listens for other nodes.
func (n *Node) controllerAddr(id int32) (addr string, ok bool) {
	for _, v := range n.quorum.Voters {
		if v.ID == id {
			return v.Addr(), true
		}
	}
	if q, is := n.journal.(interface{ Voters() []journal.Voter }); is {
		for _, v := range q.Voters() {
			if v.ID == id && len(v.Endpoints) > 0 {
				return net.JoinHostPort(v.Endpoints[0].Host, strconv.Itoa(int(v.Endpoints[0].Port))), true
			}
		}
	}
	return "", false
}

// resign hands the leadership of the metadata log to another node, so that the cluster need not wait for an election.
func (n *Node) resign(ctx context.Context) {
	if n.ctrl == nil || n.alone || n.zoo != nil && !n.hasSuccessor() {
		return
	}
	resigning, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if r, ok := n.journal.(interface{ Resign(context.Context) error }); ok {
		if err := r.Resign(resigning); err != nil {
			n.log.Info("could not hand over the leadership of the metadata log; the other nodes elect a leader after a timeout", "error", err.Error())
		}
	}
}

// hasSuccessor reports whether another broker is running that can lead the metadata log next. If all brokers stop at
// the same time there is none, and nothing to wait for.
func (n *Node) hasSuccessor() bool {
	for b := range n.ctrl.Image().Brokers() {
		if b.ID != n.id.nodeID && !b.Fenced && !b.ShuttingDown {
			return true
		}
	}
	return false
}

// registerController tells the active controller the listeners and features of this one (KIP-919). It retries in the
// background; nothing waits for it.
func (n *Node) registerController(ctx context.Context) {
	if !n.roles.Controller || len(n.ctlAddrs) == 0 {
		return
	}
	n.background.Go(func() {
		for {
			req := kmsg.NewPtrControllerRegistrationRequest()
			req.ControllerID, req.IncarnationID = n.id.nodeID, n.who.Load().Process
			for _, a := range n.ctlAddrs {
				l := kmsg.NewControllerRegistrationRequestListener()
				l.Name, l.Host, l.Port, l.SecurityProtocol = a.Name, a.Host, uint16(a.Port), int16(securityProtocols[a.Protocol])
				req.Listeners = append(req.Listeners, l)
			}
			for name, r := range controller.SupportedFeatures() {
				f := kmsg.NewControllerRegistrationRequestFeature()
				f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = name, r.Min, r.Max
				req.Features = append(req.Features, f)
			}
			resp, err := ask[*kmsg.ControllerRegistrationResponse](ctx, n.fwd, req)
			if err == nil {
				err = kerr.ErrorForCode(resp.ErrorCode)
			}
			if err == nil || ctx.Err() != nil {
				return
			}
			n.log.Debug("controller registration failed, retrying", "error", err.Error())
			if !pause(ctx, registerRetry) {
				return
			}
		}
	})
}
