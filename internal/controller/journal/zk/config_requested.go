package zk

import (
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// entityKeys holds configuration keys, grouped by the znode path of the user or broker that they
// belong to.
type entityKeys map[string][]string

// addRequested adds to k the configuration keys that req sets or deletes. If resp is not nil,
// changes that the controller has refused are left out.
//
// The known argument lists the existing keys. It is needed for AlterConfigs, which deletes every
// key that the request does not name.
func (k entityKeys) addRequested(req kmsg.Request, resp kmsg.Response, known entityKeys) {
	switch req := req.(type) {
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		// The secrets of a backup wait for a tool's earlier changes, but never replace them.
		if addition, _ := backupwire.AdditionIn(req); addition.Execute && resp == nil {
			k.addSecrets(&addition.Secrets)
		}
		resp, _ := resp.(*kmsg.AlterUserSCRAMCredentialsResponse)
		k.addCredentials(req, resp)
	case *kmsg.AlterConfigsRequest:
		resp, _ := resp.(*kmsg.AlterConfigsResponse)
		k.addReplaced(req, resp, known)
	case *kmsg.IncrementalAlterConfigsRequest:
		resp, _ := resp.(*kmsg.IncrementalAlterConfigsResponse)
		k.addAltered(req, resp)
	}
}

func (k entityKeys) add(entity string, keys ...string) { k[entity] = append(k[entity], keys...) }

func (k entityKeys) addSecrets(s *backupwire.Secrets) {
	for _, c := range s.Credentials {
		if c.User != "" {
			k.add(zkdata.UserPath(c.User), zkdata.ScramNames[c.Mechanism])
		}
	}
	for name := range s.Settings {
		k.add(brokerConfigPath(""), name)
	}
}

func (k entityKeys) addCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) {
	refused := map[string]bool{}
	if resp != nil {
		for _, result := range resp.Results {
			// Treat RESOURCE_NOT_FOUND as a successful deletion. It tells the client that the
			// credential is gone, and it is what the retry of a successful deletion gets.
			refused[result.User] = result.ErrorCode != 0 && result.ErrorCode != kerr.ResourceNotFound.Code
		}
	}
	add := func(user string, mechanism int8) {
		if user != "" && !refused[user] {
			k.add(zkdata.UserPath(user), zkdata.ScramNames[mechanism])
		}
	}
	for _, d := range req.Deletions {
		add(d.Name, d.Mechanism)
	}
	for _, u := range req.Upsertions {
		add(u.Name, u.Mechanism)
	}
}

// addReplaced adds to k the broker config keys that an AlterConfigs request sets or deletes.
// AlterConfigs deletes every existing key that it does not mention. The known argument lists the
// existing keys.
//
// A tool may just have written a key to ZooKeeper that the broker has not applied yet. That key
// does not count as deleted. The client never saw it, because kafka-configs up to 3.9 builds its
// request from the broker's DescribeConfigs response.
func (k entityKeys) addReplaced(req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse, known entityKeys) {
	for i, r := range req.Resources {
		refused := resp != nil && resp.Resources[i].ErrorCode != 0 // the controller keeps the order of the resources
		if r.ResourceType != kmsg.ConfigResourceTypeBroker || refused || req.ValidateOnly {
			continue
		}
		p := brokerConfigPath(r.ResourceName)
		k.add(p, known[p]...)
		for _, c := range r.Configs {
			k.add(p, c.Name)
		}
	}
}

func (k entityKeys) addAltered(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	for i, r := range req.Resources {
		refused := resp != nil && resp.Resources[i].ErrorCode != 0
		if r.ResourceType != kmsg.ConfigResourceTypeBroker || refused || req.ValidateOnly {
			continue
		}
		for _, c := range r.Configs {
			k.add(brokerConfigPath(r.ResourceName), c.Name)
		}
	}
}

func brokerConfigPath(name string) string {
	// configPath never fails for a broker
	p, _ := configPath(metadata.ConfigResource{Kind: metadata.BrokerConfig, Name: name})
	return p
}
