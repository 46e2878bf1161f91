package monitoring

import (
	"context"
	"net/http"
	"time"

	"gregor/internal/base/metrics"
	"gregor/internal/node/monitoring/collect"
	"gregor/internal/registry/access"
)

// openMetrics creates the metrics collector, and subscribes it to the metadata.
func (h *Listener) openMetrics(ctx context.Context) error {
	if h.isBroker() {
		h.links = h.parts.Brokers.Links("metrics", h.o.Logs.Part("broker"))
		h.parts.Broker.Send = h.links.Send
	}
	h.collector = collect.New(collect.Parts{
		NodeID:           h.parts.NodeID,
		Controller:       h.parts.Controller,
		ControllerServer: h.parts.Probes.ControllerServer,
		Broker:           h.parts.Broker,
		SetAside:         h.parts.SetAside,
		MetadataDisk:     h.parts.MetadataDisk,
		Audit:            h.o.Audit,
		MaxSeries:        func() int { return h.o.Live.Load().Int("metrics.max.series") },
		MaxTransactionTime: func() time.Duration {
			return time.Duration(h.o.Live.Load().Int32("transaction.max.timeout.ms")) * time.Millisecond
		},
	})
	h.collector.TakeBaseline()
	if h.web != nil && h.parts.Authorizer != nil {
		h.guard.Store(access.NewForWeb(access.Options{
			Live: h.o.Live, Listeners: h.o.Listeners, Own: h.port.Listener, Image: h.parts.Controller.Committed,
			Authorizer: h.parts.Authorizer, Audit: h.o.Audit, Logger: h.o.Logger,
		}))
	}
	return h.parts.Controller.AddPublisher(ctx, h.collector)
}

func (h *Listener) scrape(ctx context.Context, page *metrics.Page) {
	// Collect the problems first. Doing so also scans the disks for data that the broker has set
	// aside instead of deleting it, and later metrics use the result of that scan.
	collect.Problems(page, h.o.Problems)
	collect.Certificates(page, h.o.Listeners.Security.Certificates.Certificates())
	if h.running.Load() {
		h.collector.Collect(ctx, page)
	}
	page.Add("gregor_metrics_hidden_series").Int("", int64(page.Hidden()))
}

// maySeeNames is [web.Options.MaySeeNames] for a node with an authorizer. A node that is starting
// knows no users and no ACLs yet.
func (h *Listener) maySeeNames(r *http.Request) bool {
	guard := h.guard.Load()
	return guard != nil && guard.MayDescribeCluster(r)
}
