package broker

import (
	"context"
	"maps"
	"slices"

	"gregor/internal/broker/authorize"
	"gregor/internal/broker/clientview"
	"gregor/internal/broker/response"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Metadata: versions 0-13 (KIP-4, KIP-430 authorized operations, KIP-516 topic ids, KIP-1102
// rebootstrap).
//
// If the request auto-creates a topic, gregor waits for the controller and responds with the new
// partitions. Apache Kafka instead answers UNKNOWN_TOPIC_OR_PARTITION, and the client must retry.
func (b *Broker) metadata(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.MetadataRequest)
	if all := req.Topics == nil || r.Version == 0 && len(req.Topics) == 0; all {
		r.Reply(b.metadataOfAll(r))
		return
	}
	if b.mayLackNewTopic(req) {
		b.answerOnWorker(r, func() kmsg.Response {
			b.awaitNewTopics(ctx, req)
			return b.metadataOf(r, req, b.deniedTopics(r, req), nil)
		})
		return
	}
	denied := b.deniedTopics(r, req)
	missing := slices.DeleteFunc(b.missingTopics(r, req), func(name string) bool { return denied[name] })
	if len(missing) == 0 || !b.config.Load().Bool("auto.create.topics.enable") || r.Version >= 4 && !req.AllowAutoTopicCreation {
		r.Reply(b.metadataOf(r, req, denied, nil))
		return
	}
	notCreated := map[string]int16{}
	if c := b.caller(r); !c.SeesCluster(toCreate) {
		missing = slices.DeleteFunc(missing, func(name string) bool {
			if c.May(toCreate, topics, name) {
				return false
			}
			notCreated[name] = topicDenied
			return true
		})
	}
	if len(missing) == 0 {
		r.Reply(b.metadataOf(r, req, denied, notCreated))
		return
	}
	b.autoCreate(ctx, b.caller(r), callerOf(r), missing, func(failed map[string]int16) {
		maps.Copy(failed, notCreated)
		r.Reply(b.metadataOf(r, req, denied, failed))
	})
}

// deniedTopics returns the requested topics that the client may not describe. It includes topics
// that do not exist, so that the error does not reveal whether a topic exists.
func (b *Broker) deniedTopics(r *server.Request, req *kmsg.MetadataRequest) map[string]bool {
	if b.authorizer == nil {
		return nil
	}
	c, denied := b.caller(r), map[string]bool{}
	for _, t := range req.Topics {
		name := b.topicName(t.TopicID != [16]byte{}, deref(t.Topic), t.TopicID)
		if name != "" && !denied[name] && !c.May(toDescribe, topics, name) {
			denied[name] = true
		}
	}
	return denied
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// missingTopics returns the names in the request that do not exist, without duplicates.
func (b *Broker) missingTopics(r *server.Request, req *kmsg.MetadataRequest) []string {
	image := b.image()
	var names []string
	seen := map[string]bool{}
	for _, t := range req.Topics {
		if t.TopicID != ([16]byte{}) || t.Topic == nil {
			return nil // topics are created only by name
		}
		if !seen[*t.Topic] && image.Topic(*t.Topic) == nil {
			seen[*t.Topic] = true
			names = append(names, *t.Topic)
		}
	}
	return names
}

// metadataOfAll builds the Metadata response for all topics that the client may describe.
func (b *Broker) metadataOfAll(r *server.Request) *wire.MetadataResponse {
	image := b.image()
	view := b.views.View(image, r.Conn.Listener(), r.Version)
	resp := b.metadataBase(r, image)
	resp.Topics = make([]wire.MetadataTopic, 0, image.NumTopics())
	c := b.caller(r)
	for t := range image.Topics() {
		if c.Sees(toDescribe, topics, t.Name) {
			resp.Topics = append(resp.Topics, b.topicMetadata(r, view, t))
		}
	}
	return resp
}

// metadataOf builds the response for the topics that a request names. denied contains the topics
// that the client may not describe. failed contains the error code for each topic that could not be
// created.
func (b *Broker) metadataOf(
	r *server.Request, req *kmsg.MetadataRequest, denied map[string]bool, failed map[string]int16,
) *wire.MetadataResponse {
	image := b.image()
	view := b.views.View(image, r.Conn.Listener(), r.Version)
	resp := b.metadataBase(r, image)
	byID := slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} })
	seen, seenID := map[string]bool{}, map[[16]byte]bool{}
	for i := range req.Topics {
		requested := &req.Topics[i]
		var t *metadata.Topic
		bad := wire.MetadataTopic{Name: requested.Topic, ID: requested.TopicID, AuthorizedOperations: response.NotRequested}
		switch {
		case r.Version < 12 && (requested.Topic == nil || requested.TopicID != [16]byte{}):
			// Versions 10 and 11 define a topic id field, but do not allow its use (KAFKA-12701).
			bad.ErrorCode = kerr.InvalidRequest.Code
			if bad.Name == nil {
				bad.Name = kmsg.StringPtr("")
			}
		case byID && requested.TopicID == [16]byte{}:
			continue // names are ignored if the request also has ids, as in Kafka
		case byID:
			if seenID[requested.TopicID] {
				continue
			}
			seenID[requested.TopicID] = true
			t = image.TopicByID(metadata.UUID(requested.TopicID))
			if t == nil {
				bad.Name, bad.ErrorCode = nil, kerr.UnknownTopicID.Code
			} else if denied[t.Name] || !b.caller(r).Sees(toDescribe, topics, t.Name) {
				// The client may not describe this topic, so the response has the requested id but
				// not the name. The condition checks the ACLs again, because the topic might have
				// been created after the denied map was computed.
				t, bad.Name, bad.ErrorCode = nil, nil, topicDenied
			}
		case requested.Topic == nil:
			bad.ErrorCode = kerr.InvalidRequest.Code
		default:
			if seen[*requested.Topic] {
				continue
			}
			seen[*requested.Topic] = true
			if denied[*requested.Topic] {
				bad.ErrorCode = topicDenied
				break
			}
			t = image.Topic(*requested.Topic)
			if t == nil {
				bad.ErrorCode = kerr.UnknownTopicOrPartition.Code
				if metadata.ValidateTopicName(*requested.Topic) != nil {
					bad.ErrorCode = kerr.InvalidTopicException.Code
				} else if code, ok := failed[*requested.Topic]; ok {
					bad.ErrorCode = code
				}
				bad.IsInternal = ident.IsInternal(*requested.Topic)
				noteMissingTopic(r, *requested.Topic, bad.ErrorCode)
			}
		}
		if t == nil {
			if req.IncludeTopicAuthorizedOperations && bad.Name != nil && bad.ErrorCode != topicDenied {
				bad.AuthorizedOperations = b.caller(r).Operations(authorize.TopicOperations, topics, *bad.Name)
			}
			resp.Topics = append(resp.Topics, bad)
			continue
		}
		resp.Topics = append(resp.Topics, b.topicMetadata(r, view, t))
	}
	return resp
}

// metadataBase returns the part of the response that does not depend on topics.
func (b *Broker) metadataBase(r *server.Request, image *metadata.Image) *wire.MetadataResponse {
	req := r.Body.(*kmsg.MetadataRequest)
	resp := &wire.MetadataResponse{MetadataResponse: kmsg.NewMetadataResponse()}
	resp.ClusterID = &b.clusterID
	resp.ControllerID = b.clientController(image)
	// If all brokers are fenced or stopping, this broker still lists itself. After an empty list,
	// librdkafka forgets all brokers and may never connect again.
	allFenced := resp.ControllerID < 0
	for broker := range image.Brokers() {
		isLast := allFenced && broker.ID == b.nodeID
		if broker.Fenced && !isLast {
			continue
		}
		if e, ok := broker.Endpoint(r.Conn.Listener()); ok {
			m := kmsg.NewMetadataResponseBroker()
			m.NodeID, m.Host, m.Port, m.Rack = broker.ID, e.Host, int32(e.Port), broker.Rack
			resp.Brokers = append(resp.Brokers, m)
		}
	}
	if req.IncludeClusterAuthorizedOperations && r.Version >= 8 && r.Version <= 10 {
		resp.AuthorizedOperations = b.caller(r).ClusterOperations()
	}
	return resp
}

// clientController returns the broker that clients see as the controller. With a controller quorum
// this is any live broker, because all brokers forward requests to the controller (KIP-590). With
// ZooKeeper it is the active controller, which is a broker too.
func (b *Broker) clientController(image *metadata.Image) int32 {
	if b.control != nil {
		if leader := image.Broker(b.control.leader()); leader != nil && !leader.Fenced {
			return leader.ID
		}
	}
	if self := image.Broker(b.nodeID); self != nil && !self.Fenced {
		return b.nodeID
	}
	for broker := range image.Brokers() {
		if !broker.Fenced {
			return broker.ID
		}
	}
	return -1
}

func (b *Broker) topicMetadata(r *server.Request, view clientview.View, t *metadata.Topic) wire.MetadataTopic {
	m := wire.MetadataTopic{
		Name: &t.Name, ID: t.ID, IsInternal: ident.IsInternal(t.Name),
		Partitions: view.Partitions(t), AuthorizedOperations: response.NotRequested,
	}
	if r.Body.(*kmsg.MetadataRequest).IncludeTopicAuthorizedOperations {
		m.AuthorizedOperations = b.caller(r).Operations(authorize.TopicOperations, topics, t.Name)
	}
	return m
}
