package migrate

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	cordonKey   = "cordoned.log.dirs"
	allDirs     = "*"
	cordonLevel = 30 // of metadata.version: 4.3-IV0 (KIP-1066)
)

// cordon keeps new partitions away from the brokers that leave, once their successors serve. The successors are uncordoned,
// because in a rollback they are the brokers that an earlier run has cordoned. A broker that cannot be cordoned does not stop the
// migration: its new partitions are moved away again.
func (g *guide) cordon(ctx context.Context, c *cluster) {
	ready := true
	for _, r := range g.replace {
		m := c.node(r.new)
		if m.serves && !g.handled[m.ID] {
			g.note(m, g.uncordon(ctx, m), "Broker %d may be cordoned", "If it is, run: "+uncordonCommand(m.ID))
		}
		ready = ready && g.handled[m.ID]
	}
	for _, r := range g.replace {
		m := c.node(r.old)
		if !ready || !m.serves || g.handled[m.ID] {
			continue
		}
		var err error
		if c.features["metadata.version"] < cordonLevel {
			err = errNoCordon
		} else {
			err = alterCordon(ctx, g.nodes.member(m), m.ID, kmsg.IncrementalAlterConfigOpSet)
		}
		if err == nil {
			fmt.Fprintf(g.io.Failures(), "Broker %d is cordoned, so it gets no new partitions. If you keep it after all: %s\n", m.ID, uncordonCommand(m.ID))
		}
		g.note(m, err, "Broker %d cannot be cordoned", "Create no topics or partitions until it has stopped; any that it gets are moved again.")
	}
}

// refusedError is a node's answer, which another attempt would not change.
type refusedError struct{ error }

var errNoCordon = refusedError{fmt.Errorf("%s needs metadata.version 4.3 or later", cordonKey)}

// note reports a refusal. After any other error the next look at the cluster tries again.
func (g *guide) note(m *member, err error, what, advice string) {
	_, refused := err.(refusedError)
	g.handled[m.ID] = err == nil || refused
	if refused {
		fmt.Fprintf(g.io.Failures(), what+" (%s). %s\n", m.ID, tool.Cell(err.Error()), advice)
	}
}

func uncordonCommand(id int32) string {
	return fmt.Sprintf("kafka-configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-name %d --delete-config %s", id, cordonKey)
}

// uncordon takes back a cordon of all directories of a broker. It leaves what the operator has set for single directories.
func (g *guide) uncordon(ctx context.Context, m *member) error {
	what := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(m.ID)), ConfigNames: []string{cordonKey}}
	resp, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{what}}).RequestWith(ctx, g.nodes.member(m))
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := answerOf(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
		cordoned := slices.ContainsFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
			return c.Name == cordonKey && c.Source == kmsg.ConfigSourceDynamicBrokerConfig && c.Value != nil && *c.Value == allDirs
		})
		if cordoned {
			return alterCordon(ctx, g.nodes.member(m), m.ID, kmsg.IncrementalAlterConfigOpDelete)
		}
	}
	return nil
}

// forgetCordon deletes the setting of a broker that has stopped, so that a later broker with its id is not cordoned. Only a
// controller accepts that while the broker does not run.
func (g *guide) forgetCordon(ctx context.Context, c *cluster, id int32) {
	if c.features["metadata.version"] < cordonLevel {
		return
	}
	controller := g.nodes.at(c.node(c.leader).controllerAddress, g.nodes.controllerProps)
	if err := alterCordon(ctx, controller, id, kmsg.IncrementalAlterConfigOpDelete); err != nil {
		fmt.Fprintf(g.io.Failures(), "  A later broker with id %d starts cordoned (%s). Then run: %s\n", id, tool.Cell(err.Error()), uncordonCommand(id))
	}
}

func alterCordon(ctx context.Context, a address, id int32, op kmsg.IncrementalAlterConfigOp) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: cordonKey, Op: op}
	if op == kmsg.IncrementalAlterConfigOpSet {
		change.Value = new(allDirs)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)), Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	}}
	resp, err := req.RequestWith(ctx, a)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return errIncomplete
	}
	return answerOf(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

func answerOf(code int16, message *string) error {
	err := tool.Answer(code, message)
	if err != nil && !kerr.IsRetriable(kerr.ErrorForCode(code)) {
		return refusedError{err}
	}
	return err
}
