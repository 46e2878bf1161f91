package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/bench/distant"
	"gregor/bench/harness"
	"gregor/test/kit/namespace"
)

// errReported ends the command with a failure that another process has printed.
var errReported = errors.New("the isolated process has failed")

// isolatedSuite is a list of cases with goals, which runs in a network of its own.
type isolatedSuite interface {
	Cases() []harness.Case
	Rows() []harness.Row
	// Download fetches what the cases need, while the process still has a route out.
	Download(ctx context.Context, o harness.Options, servers []harness.Server) error
	Run(ctx context.Context, o harness.Options, servers []harness.Server) ([]harness.Outcome, error)
}

// runSuite measures a suite, and fails if gregor misses a goal. apache is the column for Apache
// Kafka. args begins with the name of the subcommand.
func runSuite[S isolatedSuite](ctx context.Context, choose func(distant.Settings) S, apache harness.Peer, args []string) error {
	c, err := parse(args[1:])
	if err != nil {
		return err
	}
	suite := choose(c.settings)
	if c.list {
		for _, one := range suite.Cases() {
			fmt.Printf("%-30s %s\n", one.Name, one.Title)
		}
		return nil
	}
	if !slices.ContainsFunc(suite.Cases(), func(one harness.Case) bool { return c.options.Cases.MatchString(one.Name) }) {
		return fmt.Errorf("-cases matches no case; `%s -list` prints their names", args[0])
	}
	if c.document != "" && !c.settings.IsDefault() {
		return errors.New("the document describes the default times and sizes, so -document allows no others")
	}
	servers, peers := c.brokers(apache)
	if len(servers) == 0 {
		return errors.New("-servers matches neither gregor nor apache")
	}
	if !namespace.Isolated() {
		if err := suite.Download(ctx, c.options, servers); err != nil {
			return err
		}
		return isolate()
	}
	outcomes, errRun := suite.Run(ctx, c.options, servers)
	for i := range outcomes {
		outcomes[i].Command = "build/bench " + strings.Join(args, " ")
		for _, note := range outcomes[i].Notes {
			fmt.Printf("%s: %s\n", outcomes[i].Name, note)
		}
	}
	table, missed := harness.Judge(suite.Rows(), outcomes, c.main, peers, c.tolerance)
	fmt.Printf("\n%s\n\n%s", harness.ThisMachine(), table)
	if len(outcomes) > 0 && ctx.Err() == nil {
		errRun = errors.Join(errRun, c.save(outcomes), c.writeDocument(outcomes))
	}
	if len(missed) > 0 {
		errRun = errors.Join(errRun, fmt.Errorf("these goals are missed:\n  %s", strings.Join(missed, "\n  ")))
	}
	return errRun
}

// brokers returns the chosen servers that can form a cluster. Apache Kafka comes last, because it
// takes longest. The peers are all of these servers except the main one.
func (c *command) brokers(apache harness.Peer) (servers []harness.Server, peers []harness.Peer) {
	for _, s := range c.servers {
		if _, ours := s.(harness.Gregor); !ours || !c.options.Servers.MatchString(s.Name()) {
			continue
		}
		servers = append(servers, s)
		if s.Name() != c.main {
			peers = append(peers, harness.Peer{Server: s.Name(), Title: s.Name()})
		}
	}
	if c.options.Servers.MatchString(harness.ApacheName) {
		servers = append(servers, harness.Apache{})
		peers = append(peers, apache)
	}
	return servers, peers
}

// isolate runs the command again without a route out.
func isolate() error {
	code, err := namespace.Isolate()
	if code != 0 {
		return errReported
	}
	return err
}
