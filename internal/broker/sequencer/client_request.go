package sequencer

import "github.com/twmb/franz-go/pkg/kmsg"

// ClientKey is the API key of AppendSchemas for a registry that runs as a process of its own. Such
// a registry is a client: ACLs on the topic and quotas apply to its requests. The key differs from
// [Key], because a request with that key needs ClusterAction, and is exempt from quotas.
const ClientKey = 26494

// ClientSoftware is the client software name (KIP-511) for which ApiVersions lists ClientKey.
const ClientSoftware = "gregor-registry"

// These steps exist only in a ClientRequest, because a broker's registry uses the broker's metadata
// instead. Package registry/store serves them, and defines their JSON.
const (
	// Describe returns what the leader's metadata says about the topic, in Response.Text.
	Describe Step = 3
	// DescribeAsWriter is like Describe, and also says that the sender is meant to take changes.
	DescribeAsWriter Step = 4
	// SaveIDs saves the highest schema ids, which are in Request.Batch, in the cluster metadata.
	SaveIDs Step = 5
)

// ClientRequest is a Request with ClientKey. Its BrokerID is a negative number that the client
// picks at random.
type ClientRequest struct{ Request }

// ClientResponse is the answer to a ClientRequest.
type ClientResponse struct{ Response }

func (*ClientRequest) Key() int16                  { return ClientKey }
func (*ClientRequest) ResponseKind() kmsg.Response { return new(ClientResponse) }
func (*ClientResponse) Key() int16                 { return ClientKey }
func (*ClientResponse) RequestKind() kmsg.Request  { return new(ClientRequest) }
