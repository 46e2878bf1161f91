package authorize

import (
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnNewTopics requires Create on the cluster or on each topic, and Alter on the cluster to restore
// a topic. The response includes the configuration of a new topic only if the client has
// DescribeConfigs on it.
func OnNewTopics(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.CreateTopicsRequest)
	var denied []kmsg.CreateTopicsRequestTopic
	if !c.SeesCluster(toCreate) {
		req.Topics, denied = response.Split(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool {
			return isFromTrash(t) || c.May(toCreate, topics, t.Topic)
		})
	}
	var deniedRestores []kmsg.CreateTopicsRequestTopic
	// Restoring a deleted topic requires Alter on the cluster. The client chooses the new name. If
	// Create were enough, it could restore another user's topic under a name for which it has Read.
	req.Topics, deniedRestores = response.Split(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool {
		return !IsRestore(t) || c.MayCluster(toAlter)
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.CreateTopicsResponse)
		for i := range r.Topics {
			if t := &r.Topics[i]; t.ErrorCode == 0 && !c.Sees(toDescribeConfigs, topics, t.Topic) {
				t.ConfigErrorCode, t.NumPartitions, t.ReplicationFactor, t.Configs =
					topicDenied, -1, -1, []kmsg.CreateTopicsResponseTopicConfig{}
			}
		}
		for _, t := range denied {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, topicDenied, new("Authorization failed.")
			r.Topics = append(r.Topics, out)
		}
		for _, t := range deniedRestores {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic = t.Topic
			out.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			out.ErrorMessage = new("Restoring a topic, or setting " + metadata.RemoteNameKey + ", needs Alter on the cluster.")
			r.Topics = append(r.Topics, out)
		}
	}
}

// IsRestore reports whether t restores an earlier topic, from the trash or from remote storage. The
// new topic gets the id, and with it the records, of the earlier topic. Another name in the remote
// store counts too, because a later restore may take the topic for the one with that name. The
// controller refuses both settings for a topic that exists.
func IsRestore(t *kmsg.CreateTopicsRequestTopic) bool {
	return isFromTrash(t) || slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
		return c.Name == metadata.RestoreKey || c.Name == metadata.RemoteNameKey
	})
}

// onLiveTopics authorizes the deletion of topics that are not in the trash. It requires Delete on
// the cluster or on each topic. If a topic is given by id, the response reveals its name only to a
// client that may describe it.
func onLiveTopics(c *Caller, req *kmsg.DeleteTopicsRequest) (amend func(kmsg.Response)) {
	if c.SeesCluster(toDelete) {
		return nil
	}
	image := c.Node.Image()
	var denied []kmsg.DeleteTopicsResponseTopic
	deny := func(name *string, id [16]byte, err *kerr.Error) bool {
		out := kmsg.NewDeleteTopicsResponseTopic()
		out.Topic, out.TopicID, out.ErrorCode, out.ErrorMessage = name, id, err.Code, new(Denial(err))
		denied = append(denied, out)
		return false
	}
	byName := func(name *string) bool {
		switch {
		case c.May(toDelete, topics, *name):
			return true
		case image.Topic(*name) == nil && c.Sees(toDescribe, topics, *name):
			// A client that may describe a topic may know that it does not exist.
			return deny(name, [16]byte{}, kerr.UnknownTopicOrPartition)
		}
		return deny(name, [16]byte{}, kerr.TopicAuthorizationFailed)
	}
	req.TopicNames, _ = response.Split(req.TopicNames, byName)
	req.Topics, _ = response.Split(req.Topics, func(t *kmsg.DeleteTopicsRequestTopic) bool {
		if t.Topic != nil {
			return byName(t.Topic)
		}
		if t.TopicID == metadata.ZeroUUID {
			return true // the controller refuses an entry with neither name nor id
		}
		known := image.TopicByID(t.TopicID)
		if known == nil {
			// This broker does not know the topic id, so it has no name to check the ACLs against.
			// It must not forward the id: a controller in this process may already know the topic,
			// and would delete it without checking ACLs.
			return deny(nil, t.TopicID, kerr.UnknownTopicID)
		}
		if c.May(toDelete, topics, known.Name) {
			// The ACLs were checked for this name only. The topic may since have been restored from
			// the trash under another name, and must then not be deleted.
			trash.RequireName(t, known.Name)
			return true
		}
		if c.Sees(toDescribe, topics, known.Name) {
			return deny(&known.Name, t.TopicID, kerr.TopicAuthorizationFailed)
		}
		return deny(nil, t.TopicID, kerr.TopicAuthorizationFailed)
	})
	if denied == nil {
		return nil
	}
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteTopicsResponse)
		r.Topics = append(r.Topics, denied...)
	}
}

// mayConfigure returns nil if the client may perform op on the configuration of a resource, and
// otherwise the error for the response.
func (c *Caller) mayConfigure(op kmsg.ACLOperation, kind kmsg.ConfigResourceType, name string) *kerr.Error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		if !c.May(op, topics, name) {
			return kerr.TopicAuthorizationFailed
		}
	case kmsg.ConfigResourceTypeGroupConfig:
		if !c.May(op, groups, name) {
			return kerr.GroupAuthorizationFailed
		}
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		if !c.MayCluster(op) {
			return kerr.ClusterAuthorizationFailed
		}
	}
	return nil
}

// OnConfigs requires op on each topic or group whose configuration the request names. The
// configurations of brokers, loggers and client metrics require op on the cluster.
func OnConfigs(op kmsg.ACLOperation) Rule {
	return func(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		var errs []*kerr.Error
		may := func(kind kmsg.ConfigResourceType, name string) bool {
			err := c.mayConfigure(op, kind, name)
			if err != nil {
				errs = append(errs, err)
			}
			return err == nil
		}
		switch req := r.(type) {
		case *kmsg.DescribeConfigsRequest:
			kept, denied := response.Split(req.Resources, func(r *kmsg.DescribeConfigsRequestResource) bool {
				return may(r.ResourceType, r.ResourceName)
			})
			req.Resources = kept
			return nil, func(resp kmsg.Response) {
				all := &resp.(*kmsg.DescribeConfigsResponse).Resources
				for i, r := range denied {
					out := kmsg.NewDescribeConfigsResponseResource()
					out.ResourceType, out.ResourceName, out.ErrorCode, out.ErrorMessage =
						r.ResourceType, r.ResourceName, errs[i].Code, new(Denial(errs[i]))
					*all = append(*all, out)
				}
			}
		case *kmsg.AlterConfigsRequest:
			kept, denied := response.Split(req.Resources, func(r *kmsg.AlterConfigsRequestResource) bool {
				return may(r.ResourceType, r.ResourceName)
			})
			req.Resources = kept
			return nil, func(resp kmsg.Response) {
				all := &resp.(*kmsg.AlterConfigsResponse).Resources
				for i, r := range denied {
					out := kmsg.NewAlterConfigsResponseResource()
					out.ResourceType, out.ResourceName, out.ErrorCode, out.ErrorMessage =
						r.ResourceType, r.ResourceName, errs[i].Code, new(Denial(errs[i]))
					*all = append(*all, out)
				}
			}
		case *kmsg.IncrementalAlterConfigsRequest:
			kept, denied := response.Split(req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) bool {
				return may(r.ResourceType, r.ResourceName)
			})
			req.Resources = kept
			return nil, func(resp kmsg.Response) {
				all := &resp.(*kmsg.IncrementalAlterConfigsResponse).Resources
				for i, r := range denied {
					out := kmsg.NewIncrementalAlterConfigsResponseResource()
					out.ResourceType, out.ResourceName, out.ErrorCode = r.ResourceType, r.ResourceName, errs[i].Code
					if r.ResourceType != kmsg.ConfigResourceTypeBroker && r.ResourceType != kmsg.ConfigResourceTypeBrokerLogger {
						out.ErrorMessage = new(Denial(errs[i]))
					}
					*all = append(*all, out)
				}
			}
		}
		panic("no configurations in " + kmsg.NameForKey(r.Key()))
	}
}

// OnSecrets lets only a super user add the secrets of a backup.
func OnSecrets(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if !backupwire.IsAsked(&req.(*kmsg.AlterUserSCRAMCredentialsRequest).UnknownTags) || c.Authorizer.IsSuperUser(c.Client.Principal) {
		return nil, nil
	}
	return controller.RefusalText(req, kerr.ClusterAuthorizationFailed, "Only a super user may add the secrets of a backup."), nil
}
