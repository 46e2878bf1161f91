package zk

import (
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// setting is a credential of a user, or one or all settings of a broker.
type setting struct {
	entity  string // the path of the znode
	key     string
	allKeys bool
}

// requestedSettings returns what a request sets or deletes. If resp is not nil, the parts that the controller has refused are left out.
func requestedSettings(req kmsg.Request, resp kmsg.Response) []setting {
	switch req := req.(type) {
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		resp, _ := resp.(*kmsg.AlterUserSCRAMCredentialsResponse)
		return requestedCredentials(req, resp)
	case *kmsg.AlterConfigsRequest:
		resp, _ := resp.(*kmsg.AlterConfigsResponse)
		return replacedSettings(req, resp)
	case *kmsg.IncrementalAlterConfigsRequest:
		resp, _ := resp.(*kmsg.IncrementalAlterConfigsResponse)
		return alteredSettings(req, resp)
	}
	return nil
}

func requestedCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) (settings []setting) {
	refused := map[string]bool{}
	if resp != nil {
		for _, result := range resp.Results {
			// Whoever is told that a credential does not exist relies on that. A repeated deletion gets this answer too.
			refused[result.User] = result.ErrorCode != 0 && result.ErrorCode != kerr.ResourceNotFound.Code
		}
	}
	add := func(user string, mechanism int8) {
		if user != "" && !refused[user] {
			settings = append(settings, setting{entity: userPath(user), key: scramNames[mechanism]})
		}
	}
	for _, d := range req.Deletions {
		add(d.Name, d.Mechanism)
	}
	for _, u := range req.Upsertions {
		add(u.Name, u.Mechanism)
	}
	return settings
}

// In the following functions, the controller's answer has the resources in the order of the request.

func replacedSettings(req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) (settings []setting) {
	for i, r := range req.Resources {
		refused := resp != nil && resp.Resources[i].ErrorCode != 0
		if r.ResourceType == kmsg.ConfigResourceTypeBroker && !refused && !req.ValidateOnly {
			settings = append(settings, setting{entity: brokerConfigPath(r.ResourceName), allKeys: true})
		}
	}
	return settings
}

func alteredSettings(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) (settings []setting) {
	for i, r := range req.Resources {
		refused := resp != nil && resp.Resources[i].ErrorCode != 0
		if r.ResourceType != kmsg.ConfigResourceTypeBroker || refused || req.ValidateOnly {
			continue
		}
		for _, c := range r.Configs {
			settings = append(settings, setting{entity: brokerConfigPath(r.ResourceName), key: c.Name})
		}
	}
	return settings
}

func brokerConfigPath(name string) string {
	p, _ := configPath(metadata.ConfigResource{Kind: metadata.BrokerConfig, Name: name}) // each broker has a znode
	return p
}
