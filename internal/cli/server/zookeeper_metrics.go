package server

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"

	"gregor/internal/base/metrics"
	"gregor/internal/network/web"
	"gregor/internal/node/monitoring/collect"
	"gregor/internal/zookeeper"
)

func serveZookeeperMetrics(addr string, s *zookeeper.Server, log *slog.Logger) (*web.Server, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("cannot serve metrics: %w; choose another metricsProvider.httpPort", err)
	}
	return web.Serve(l, web.Options{
		Health: s.Err, Ready: func(bool) error { return s.Err() }, Logger: log, Metrics: func(_ context.Context, page *metrics.Page) {
			collect.Problems(page, s.Problems())
			collect.Certificates(page, s.Certificates())
			all := s.Metrics()
			for _, name := range slices.Sorted(maps.Keys(all)) {
				page.Add(name).Float("", all[name])
			}
		},
	}), nil
}
