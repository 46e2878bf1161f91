package server

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/userfile"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/zookeeper"
)

// zookeeperServer contains what a command needs to start a ZooKeeper server.
type zookeeperServer struct {
	command  string // the prefix of error messages
	config   *zookeeper.Config
	log      logOptions
	warnings []config.Warning
	started  func(*logging.Logs) // if set, it is called when the server is ready
}

func (z *zookeeperServer) fail(io tool.IO, code int, err error) int {
	fmt.Fprintln(io.Err, z.command+":", err)
	return code
}

// run runs the server until ctx ends, and returns the exit code.
func (z *zookeeperServer) run(ctx context.Context, io tool.IO, serve func()) int {
	c := z.config
	ctx, release := process.AcceptStop(ctx)
	defer release()
	service := process.StartService(ctx, serve)
	defer service.Close()
	ctx, stop := process.EndWithInput(ctx, io)
	defer stop()
	var problems health.Board
	logs := z.log.open(service, &io, &problems)
	warn(logs, z.warnings)
	log := logs.Part("zookeeper")
	for _, w := range c.Warnings {
		log.Warn(w)
	}
	s, err := zookeeper.Start(ctx, *c, log)
	if ctx.Err() != nil && s == nil {
		log.Info("stopped during startup")
		return 0
	}
	if errors.Is(err, zookeeper.ErrConfig) {
		return z.fail(io, zookeeperBadConfig, err)
	}
	if err != nil {
		return z.fail(io, zookeeperUnexpected, err)
	}
	s.Problems().Include(&problems)
	if c.MetricsAddress != "" {
		listener, err := serveZookeeperMetrics(c.MetricsAddress, s, log)
		if err != nil {
			return z.fail(io, zookeeperUnexpected, errors.Join(err, s.Close(ctx)))
		}
		defer listener.Close()
	}
	if z.started != nil {
		z.started(logs)
	}
	defer userfile.LimitWaits()()
	service.Ready()
	return z.serveUntil(ctx, s, io)
}

// serveUntil waits until the context ends or the server fails, and closes the server.
func (z *zookeeperServer) serveUntil(ctx context.Context, s *zookeeper.Server, io tool.IO) int {
	code := 0
	select {
	case <-ctx.Done():
	case <-s.Done():
		code = z.fail(io, zookeeperUnexpected, s.Err())
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := s.Close(drain); err != nil && code == 0 {
		return z.fail(io, zookeeperUnexpected, err)
	}
	return code
}
