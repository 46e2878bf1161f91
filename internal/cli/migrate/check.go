package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/cli/tool"
	"gregor/internal/controller"
	"gregor/internal/metadata"
)

// exitProblems is the exit code if the check finds a problem. 1 means that the command itself
// failed.
const exitProblems = 2

func checkCommand() tool.Command {
	return tool.Command{
		Name: "migrate check", Summary: "Show what each node runs, what will not work, and the steps that are left.",
		NeedsOnlyCluster: true,
		Build: func(f *tool.Flags) tool.Action {
			f.About = "Checks a cluster with KRaft controllers, or the properties file of one node. It changes nothing.\n" +
				"Exit codes: 0 the migration can go on; 1 the command failed; 2 problems."
			f.Examples = []string{
				"gregor migrate check --bootstrap-server localhost:9092", "gregor migrate check --config server.properties",
			}
			o := newOptions(f)
			file := f.String("config", "file",
				"Check instead whether gregor starts with this properties file. Run it on the node, as its user.")
			o.connection.NotWith(file)
			return func(ctx context.Context, io tool.IO) error {
				if err := tool.Exclude(file, o.connection.Bootstrap, o.to, o.replace); err != nil {
					return err
				}
				r, err := o.report(ctx, file)
				if err != nil {
					return err
				}
				if !f.JSON() {
					r.print(io.Out)
				} else if err := tool.PrintJSON(io.Out, r); err != nil {
					return err
				}
				if len(r.Problems) > 0 {
					return tool.Exit(exitProblems)
				}
				return nil
			}
		},
	}
}

func (o *options) report(ctx context.Context, file *tool.Flag) (*report, error) {
	if file.Seen() {
		return checkFile(file.Value()), nil
	}
	g, n, err := o.open()
	if err != nil {
		return nil, err
	}
	defer n.close()
	return g.check(ctx, n)
}

// report is the result of checking whether a cluster can be migrated.
type report struct {
	ClusterID string    `json:"clusterId,omitempty"`
	Nodes     []*member `json:"nodes,omitempty"`
	Problems  []string  `json:"problems"` // Any problem prevents the migration from starting.
	Warnings  []string  `json:"warnings"`
	Notes     []string  `json:"notes,omitempty"` // Notes has what differs from Apache Kafka 3.
	Steps     []step    `json:"steps"`
}

func newReport() *report { return &report{Problems: []string{}, Warnings: []string{}, Steps: []step{}} }

func (r *report) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

func (r *report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (g goal) check(ctx context.Context, n *nodes) (*report, error) {
	c, err := n.look(ctx)
	if errors.Is(err, errZooKeeper) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("No broker describes the cluster. Start the nodes, or correct --bootstrap-server and --command-config. %v",
			err)
	}
	all, err := n.settings(ctx, c)
	if err != nil {
		return nil, err
	}
	r := g.judge(c, all)
	g.judgeMirrors(ctx, r, n, c)
	if err := g.checkTrash(ctx, n, c); err != nil {
		r.warn("The old brokers cannot leave yet. %v", err)
	}
	return r, nil
}

func (g goal) judge(c *cluster, all []resource) *report {
	r := newReport()
	r.ClusterID, r.Nodes, r.Steps = c.id, c.nodes, append(r.Steps, g.steps(c)...)
	if len(r.Steps) > 0 {
		g.judgeNodes(r, c)
		g.judgeFeatures(r, c)
		g.judgeReplicas(r, c, all)
		g.judgeSettings(r, c, all)
		g.noteKafka3(r, c, all)
		g.judgeSuccessors(r, c, all)
	}
	return r
}

func (g goal) judgeNodes(r *report, c *cluster) {
	voters, restarts := 0, false
	for _, m := range c.nodes {
		if m.Voter {
			voters, restarts = voters+1, restarts || m.Program != g.to
		}
		switch {
		case m.Program == tooOld:
			r.problem("%s runs Apache Kafka before 3.9. Upgrade it first.", m)
		case m.Program == "" && m.Voter && !m.serves && !m.behind:
			r.warn(
				"%s votes, but does not answer this tool: %v. Run the tool where it reaches the controllers, with --controller-config if they need it.",
				m, m.probeErr)
		case m.Program == "":
			r.warn("%s does not answer (%v), so its settings are not checked.", m, m.probeErr)
		}
	}
	if voters < 3 && restarts {
		r.warn("With fewer than three controllers, leaders and topics cannot change while one of them restarts.")
	}
	for _, p := range g.replace {
		if c.node(p.old).Address == "" && !c.node(p.new).serves {
			r.problem("--replace names broker %d, which this cluster does not have.", p.old)
		}
	}
}

func (g goal) judgeFeatures(r *report, c *cluster) {
	if g.to == apache {
		if name, ok := metadata.ReleaseName(c.features[metadata.MetadataVersionFeature]); ok {
			r.warn("The cluster has metadata.version %s. Older releases of Apache Kafka cannot join it.", name)
		}
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.features)) {
		if level, s := c.features[name], controller.SupportedFeatures()[name]; level < s.Min || level > s.Max {
			r.problem("The cluster has %s=%d, and gregor supports %d to %d. Change it with kafka-features, or use a later gregor.",
				name, level, s.Min, s.Max)
		}
	}
}

// judgeReplicas warns about topics that cannot accept writes while one of their brokers restarts.
func (g goal) judgeReplicas(r *report, c *cluster, all []resource) {
	minISR := map[string]int{}
	for _, res := range all {
		minISR[res.topic], _ = strconv.Atoi(res.value("min.insync.replicas"))
	}
	restarts := func(id int32) bool { return !g.leaves(id) && c.node(id).Program != g.to }
	var topics []string
	for _, p := range c.partitions {
		if replicas := p.target(); len(replicas) <= max(minISR[p.Topic], 1) && slices.ContainsFunc(replicas, restarts) {
			topics = append(topics, p.Topic)
		}
	}
	topics = slices.Compact(topics)
	if len(topics) > 0 {
		r.warn(
			"Producers of topic %s wait while a node restarts: there are no more replicas than min.insync.replicas. Add replicas, or use --replace.",
			some(topics))
	}
}

func (r *report) print(w io.Writer) {
	if r.ClusterID != "" {
		fmt.Fprintf(w, "Cluster %s\n", r.ClusterID)
		rows := [][]string{{"NODE", "ADDRESS", "BROKER", "CONTROLLER", "RUNS"}}
		yes := map[bool]string{true: "yes", false: "no"}
		for _, m := range r.Nodes {
			rows = append(rows, []string{
				fmt.Sprint(m.ID), tool.Cell(m.Address), yes[m.Registered], yes[m.Voter], cmp.Or(string(m.Program), "(no answer)"),
			})
		}
		tool.PrintTable(w, rows)
		fmt.Fprintln(w)
	}
	for _, text := range r.Problems {
		fmt.Fprintln(w, "Problem:", tool.Cell(text))
	}
	for _, text := range r.Warnings {
		fmt.Fprintln(w, "Warning:", tool.Cell(text))
	}
	for _, text := range r.Notes {
		fmt.Fprintf(w, "Note: %s.\n", text)
	}
	if len(r.Problems) == 0 {
		fmt.Fprintln(w, "No problem was found.")
	}
	if len(r.Steps) > 0 {
		fmt.Fprintln(w, "\nThe plan. Do each step only when gregor migrate run asks for it:")
	}
	for i, s := range r.Steps {
		fmt.Fprintf(w, "%3d. %s\n", i+1, tool.Cell(s.Text))
	}
}
