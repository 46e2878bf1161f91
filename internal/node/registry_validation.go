package node

import (
	"gregor/internal/base/health"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/registry/store"
	"gregor/internal/registry/validate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (n *Node) newValidator() *validate.Validator {
	if schemausage.NamesOtherRegistry(n.live.Load()) {
		return validate.New(validate.OtherRegistry{})
	}
	return validate.New(n.broker.schemas)
}

func (n *Node) schemasTopic(name string) kmsg.CreateTopicsRequestTopic {
	return store.NewTopic(name, n.live.Load().SchemasReplicationFactor())
}

// reportValidation reports a health problem if a topic has schema validation enabled, but the
// cluster can no longer validate schemas. This state is possible because the controller checks the
// prerequisites only when validation is turned on.
func (n *Node) reportValidation(report health.Report) {
	image := n.Image()
	topic := image.ValidatedTopic()
	if topic == "" {
		return
	}
	if _, err := schemausage.ValidationSource(image); err != nil {
		report(health.Problem{
			Kind:    health.SettingNotApplied,
			Subject: "schema validation",
			Detail:  "topic " + topic + " has it, but " + err.Error(),
		})
	}
}
