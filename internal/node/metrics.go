package node

import (
	"context"

	"gregor/internal/metrics"
)

func (n *Node) openMetrics(context.Context) error     { return nil }
func (n *Node) scrape(context.Context, *metrics.Page) {}
