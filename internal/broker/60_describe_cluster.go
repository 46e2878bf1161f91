package broker

import (
	"context"
	"strconv"

	"gregor/internal/base/health"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/metadata/trash"
	"gregor/internal/network/refusal"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeCluster: versions 0-2 (KIP-700, KIP-919 endpoint type, KIP-1073 fenced brokers).
func (b *Broker) describeCluster(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeClusterRequest)
	if b.describeNodes(r) {
		return
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	if req.EndpointType != endpointBroker {
		resp.ErrorCode = kerr.UnsupportedEndpointType.Code
		message := "Unsupported endpoint type " + strconv.Itoa(int(req.EndpointType))
		if req.EndpointType == endpointController {
			resp.ErrorCode = kerr.MismatchedEndpointType.Code
			message = "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
		}
		resp.ErrorMessage = &message
		r.Reply(resp)
		return
	}
	image := b.image()
	resp.ClusterID, resp.ControllerID = b.clusterID, b.clientController(image)
	for broker := range image.Brokers() {
		if broker.Fenced && !req.IncludeFencedBrokers {
			continue
		}
		if e, ok := broker.Endpoint(r.Conn.Listener()); ok {
			m := kmsg.NewDescribeClusterResponseBroker()
			m.NodeID, m.Host, m.Port, m.Rack, m.IsFenced = broker.ID, e.Host, int32(e.Port), broker.Rack, broker.Fenced
			resp.Brokers = append(resp.Brokers, m)
		}
	}
	if wire.MetadataOffset(&req.UnknownTags) >= 0 { // a tool asks how far this broker has applied the metadata
		wire.SetMetadataOffset(&resp.UnknownTags, image.Offset())
	}
	if b.tellLeaving != nil {
		b.tellLeaving(&req.UnknownTags, &resp.UnknownTags)
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = b.caller(r).ClusterOperations()
	}
	if topic, isAsked := schemausage.AskedFor(req); isAsked {
		b.answerOnWorker(r, func() kmsg.Response {
			b.whereSchemasAre(r, topic).Put(resp)
			return resp
		})
		return
	}
	if trash.AsksForList(req) {
		b.listTrash(r, resp)
	}
	if backupwire.IsAsked(&req.UnknownTags) {
		b.answerForBackup(ctx, r, resp)
		return
	}
	if b.answerAboutMirrors(ctx, r, resp) {
		return
	}
	if refusal.IsAsked(req) {
		b.answerOnWorker(r, func() kmsg.Response {
			b.refusalsFor(b.caller(r)).Put(resp)
			return resp
		})
		return
	}
	if health.IsAsked(&req.UnknownTags) {
		b.replyWithProblems(r, resp)
		return
	}
	r.Reply(resp)
}

// whereSchemasAre answers a tool that works on a topic. It may wait until the schemas are read.
func (b *Broker) whereSchemasAre(r *server.Request, topic string) schemausage.Answer {
	c, schemas := b.caller(r), b.config.Load().String("schema.registry.topic")
	if b.image().Topic(schemas) == nil {
		return schemausage.Answer{}
	}
	mayRead := c.Sees(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, schemas)
	if !mayRead && c.Sees(toDescribe, kmsg.ACLResourceTypeTopic, topic) && b.validator.LacksSubjects(r.Conn.Context(), topic) {
		return schemausage.Answer{}
	}
	return schemausage.Answer{Topic: schemas, MayRead: mayRead}
}

// replyWithProblems adds this broker's health problems to resp for `gregor doctor`, and sends resp.
// The client needs the DescribeConfigs permission, because problems reveal file names and
// addresses. Collecting them may block on a disk, so it runs on another goroutine.
func (b *Broker) replyWithProblems(r *server.Request, resp *kmsg.DescribeClusterResponse) {
	if !b.caller(r).MayCluster(kmsg.ACLOperationDescribeConfigs) {
		health.Answer{Denied: true}.Put(&resp.UnknownTags)
		r.Reply(resp)
		return
	}
	started := b.server.Start(func() {
		health.Answer{Problems: b.problems.Found()}.Put(&resp.UnknownTags)
		r.Reply(resp)
	})
	if !started {
		r.Reply(resp)
	}
}

// AskNodes collects health problems for `gregor doctor`, from this node and from nodes that clients
// cannot reach. It passes them to done(), and must not block. If it is nil, the doctor's request
// gets an ordinary DescribeCluster response.
type AskNodes func(done func([]health.Node))

func asksForNodes(req kmsg.Request) bool {
	return health.IsAskedForNodes(&req.(*kmsg.DescribeClusterRequest).UnknownTags)
}

// describeNodes answers a DescribeCluster request that asks for the health problems of other nodes.
// It returns false, without answering, for an ordinary DescribeCluster request. It works on every
// node, including controllers and brokers that are not ready yet.
func (n *node) describeNodes(r *server.Request) bool {
	if n.askNodes == nil || !asksForNodes(r.Body) {
		return false
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	if !n.caller(r).MayCluster(kmsg.ACLOperationDescribeConfigs) {
		health.Answer{Denied: true}.Put(&resp.UnknownTags)
		r.Reply(resp)
		return true
	}
	n.askNodes(func(nodes []health.Node) {
		health.Answer{Nodes: nodes}.Put(&resp.UnknownTags)
		r.Reply(resp)
	})
	return true
}
