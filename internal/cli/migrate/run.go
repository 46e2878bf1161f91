package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/base/clock"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

var errStopped = errors.New("Stopped. The cluster can stay as it is. The same command goes on; with the other --to it goes back.")

func runCommand() tool.Command {
	return tool.Command{
		Name: "migrate run", Summary: "Guide the migration of a cluster with KRaft controllers, node by node.",
		Build: func(f *tool.Flags) tool.Action {
			f.About = "Checks the cluster, then says which node to stop and start, and waits until the next one is safe. It starts and stops no process.\n" +
				"Ctrl-C ends it at any step. With --output json it prints a line for each step when that is due."
			f.Examples = []string{
				"gregor migrate run --bootstrap-server localhost:9092",
				"gregor migrate run --bootstrap-server localhost:9092 --replace 1=11,2=12,3=13",
				"gregor migrate run --bootstrap-server localhost:9092 --to apache",
			}
			o := newOptions(f)
			parallel := f.Int("parallel", "partitions", "How many partitions --replace moves at a time.").Default("50")
			interval := f.Int("interval-ms", "ms", "How often to check the state of the cluster.").Default("1000")
			force := f.Switch("force", "Go on despite problems, for example if you remove a setting while its node is stopped.")
			return func(ctx context.Context, io tool.IO) error {
				if parallel.Int() < 1 || interval.Int() < 1 {
					return tool.Usagef("--parallel and --interval-ms must be at least 1")
				}
				g, n, err := o.open()
				if err != nil {
					return err
				}
				defer n.close()
				io.AnnounceOrigin()
				g.parallel = parallel.Int()
				r, err := g.check(ctx, n)
				if err != nil {
					return err
				}
				r.print(io.Failures())
				if len(r.Problems) > 0 && !force.Seen() {
					return &tool.ExitError{
						Code: exitProblems,
						Err:  errors.New("Nothing was changed. Solve the problems, and run this command again."),
					}
				}
				return (&guide{goal: g, nodes: n, io: io, handled: map[int32]bool{},
					interval: client.Milliseconds(interval.Int64())}).run(ctx)
			}
		},
	}
}

// guide holds the state of one invocation of `gregor migrate run`.
type guide struct {
	goal
	nodes    *nodes
	io       tool.IO
	interval time.Duration
	// handled is true for a broker once the request to cordon or uncordon it needs no retry,
	// because it has succeeded or was refused.
	handled map[int32]bool
	// moved is set once the replica moves have run to completion.
	moved bool
	said  string
}

func (g *guide) run(ctx context.Context) error {
	for number := 1; ; number++ {
		var left []step
		err := g.await(ctx, func(c *cluster) (string, error) {
			g.cordon(ctx, c)
			left = g.steps(c)
			if len(left) == 0 {
				return c.unhealthy(), nil
			}
			if left[0].Action == stop || left[0].Action == unregister {
				if err := g.checkTrash(ctx, g.nodes, c); err != nil {
					return "the trash. " + strings.TrimSuffix(err.Error(), "."), nil
				}
			}
			return left[0].before(c), nil
		})
		if err != nil {
			return err
		}
		if len(left) == 0 {
			fmt.Fprintf(g.io.Failures(), "\nDone: all nodes run %s, and all replicas are in sync.\n", g.to)
			return nil
		}
		s := left[0]
		if (s.Action == stop || s.Action == unregister) && !g.moved {
			g.finishMoves(ctx)
		}
		fmt.Fprintf(g.io.Failures(), "\nStep %d of %d: %s\n", number, number+len(left)-1, tool.Cell(s.Text))
		if g.io.JSONOnly {
			if err := json.NewEncoder(g.io.Out).Encode(s); err != nil {
				return err
			}
		}
		if err := g.await(ctx, func(c *cluster) (string, error) { return g.work(ctx, s, c) }); err != nil {
			return err
		}
	}
}

// await polls the cluster until a condition holds twice in a row. Once is not enough, because a
// broker's metadata may lag behind the controller's. The callback returns "" if the condition
// holds, and otherwise describes what is missing.
func (g *guide) await(ctx context.Context, awaited func(*cluster) (string, error)) error {
	for good := 0; ; {
		c, err := g.nodes.look(ctx)
		what := "a broker and the active controller to answer"
		if err != nil {
			what += " (" + err.Error() + ")"
		} else if what, err = awaited(c); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return errStopped
		}
		good++
		if what != "" {
			good = 0
			g.say("Waiting for " + tool.Cell(what) + ".")
		} else if good == 2 {
			return nil
		}
		if !clock.Sleep(ctx, g.interval) {
			return errStopped
		}
	}
}

// say prints a line about the current step, unless it is the same as the last one.
func (g *guide) say(line string) {
	if line != g.said {
		fmt.Fprintf(g.io.Failures(), "  %s\n", line)
	}
	g.said = line
}

// work performs the automatic part of a migration step. It returns a description of the condition
// that the step still waits for, or "" if the step is done.
func (g *guide) work(ctx context.Context, s step, c *cluster) (string, error) {
	what := g.awaits(s, c)
	var err error
	switch {
	case s.hasNewReplicas(c):
		g.say(fmt.Sprintf("Do not stop node %d now: it has got new partitions.", s.Node))
	case what == "":
	case s.Action == move:
		g.cordon(ctx, c)
		g.moved = false
		err = g.moveReplicas(ctx, s, c)
		if g.moved {
			return "", nil // The replica moves have just completed, so the step is done.
		}
		return what, err
	case s.Action == unregister:
		g.forgetCordon(ctx, c, s.Node)
		_, err = leave.Unregister(ctx, g.nodes.broker(), s.Node)
	case s.Action == change || s.Action == stop:
		// The user may act hours after the step was shown, so keep checking that stopping the node
		// is still safe.
		if m := c.node(s.Node); m.Program != "" {
			for _, other := range c.nodes {
				if other.Program == "" && c.needs(other) {
					return fmt.Sprintf("%s to answer again. Do not stop node %d now", other, m.ID), nil
				}
			}
		}
	}
	if client.IsFatal(err) || leave.IsFinal(err) {
		return "", fmt.Errorf("the cluster refuses this step: %w", err)
	} else if err != nil {
		what = "the active controller to accept the step (" + err.Error() + ")"
	}
	return what, nil
}
