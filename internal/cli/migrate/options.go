package migrate

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// options contains the options that `migrate check` and `migrate run` share.
type options struct {
	*tool.Flags
	connection                    *client.Connection
	to, replace, controllerConfig *tool.Flag
}

func newOptions(f *tool.Flags) *options {
	o := &options{Flags: f, connection: client.NewConnection(f)}
	o.to = f.String("to", "program", "The program that all nodes run after the migration.").OneOf("gregor", "apache").Default("gregor")
	o.replace = f.String("replace", "OLD=NEW,...",
		"Move the partitions of these brokers to new ones. All other nodes change their program where they are.").Repeatable()
	o.controllerConfig = f.String("controller-config",
		"file", "Like --command-config, for nodes that are only controllers, if their listener needs other settings.")
	f.Output()
	return o
}

func (o *options) goal() (goal, error) {
	g := goal{to: gregor}
	if strings.EqualFold(o.to.Value(), "apache") {
		g.to = apache
	}
	var named []int32
	for _, list := range o.replace.Values() {
		for pair := range strings.SplitSeq(list, ",") {
			before, after, _ := strings.Cut(pair, "=")
			for _, text := range []string{before, after} {
				id, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
				if err != nil {
					return g, tool.Usagef("--replace %s is not two broker ids; write it like 1=11", pair)
				}
				if slices.Contains(named, int32(id)) {
					return g, tool.Usagef("--replace names broker %d twice; each broker can leave or join only once", id)
				}
				named = append(named, int32(id))
			}
			g.replace = append(g.replace, replacement{named[len(named)-2], named[len(named)-1]})
		}
	}
	return g, nil
}

// open parses the options. It returns the goal of the migration, and the clients for the cluster's
// nodes. The caller must close n.
func (o *options) open() (g goal, n *nodes, err error) {
	if err := tool.Require(o.connection.Bootstrap); err != nil {
		return g, nil, err
	}
	if g, err = o.goal(); err != nil {
		return g, nil, err
	}
	n = &nodes{clients: map[string]*kgo.Client{}}
	if n.brokers, err = client.ParseBootstrap(o.connection.Bootstrap.Value()); err != nil {
		return g, nil, err
	}
	if n.brokerProps, err = o.connection.Properties(); err != nil {
		return g, nil, err
	}
	n.controllerProps = n.brokerProps
	if o.controllerConfig.Seen() {
		n.controllerProps, err = client.LoadClient(o.controllerConfig.Value())
	}
	return g, n, err
}
