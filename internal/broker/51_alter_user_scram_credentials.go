package broker

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/network/server"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterUserScramCredentials: version 0 (KIP-554). The controller answers.
//
// With a tagged field, the request adds the secrets of a backup. This node first validates the
// settings among them, as it does for IncrementalAlterConfigs.
func (n *node) alterUserScramCredentials(ctx context.Context, r *server.Request) {
	addition, _ := backupwire.AdditionIn(r.Body.(*kmsg.AlterUserSCRAMCredentialsRequest))
	var change kmsg.IncrementalAlterConfigsRequestResource
	existing := n.image().Config(metadata.BrokerConfig, "")
	for _, name := range sortedKeys(addition.Settings) {
		if _, exists := existing[name]; !exists {
			change.Configs = append(change.Configs, request.SetConfig(name, addition.Settings[name]))
		}
	}
	if len(change.Configs) > 0 {
		if err := n.checkBrokerAlteration(&change); err != nil {
			r.Reply(controller.RefusalText(r.Body, kerr.InvalidConfig, messageOf(err)))
			return
		}
	}
	n.forward(ctx, r)
}
