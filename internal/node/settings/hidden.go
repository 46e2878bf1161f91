package settings

import (
	"fmt"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

// warnOfHidden logs each setting of the file that a stored value hides, once after a start and
// again if the values change. The caller holds p.mu.
func (p *Dynamic) warnOfHidden() {
	v := p.live.Load()
	hidden := v.Hidden()
	for _, h := range hidden {
		if slices.Contains(p.hidden, h) {
			continue
		}
		attrs := []any{"key", h.Key}
		if h.StoredKey != h.Key {
			attrs = append(attrs, "stored_key", h.StoredKey)
		}
		if h.FileValue != "" {
			attrs = append(attrs, "file", h.FileValue, "stored", h.StoredValue)
		}
		p.log.Warn("a stored value hides the one in this node's file", append(attrs, "advice", p.adviceFor(h, v))...)
	}
	p.hidden = hidden
}

func (p *Dynamic) adviceFor(h config.Hidden, v *config.Values) string {
	const alter = "to use the file's value, run kafka-configs --bootstrap-server HOST:PORT --alter --entity-type brokers"
	switch {
	case h.Source == config.SourceBroker:
		return fmt.Sprintf("%s --entity-name %d --delete-config %s", alter, p.node, words.Command(h.StoredKey))
	case h.Key != config.MinISRKey:
		return fmt.Sprintf("%s --entity-default --delete-config %s", alter, words.Command(h.StoredKey))
	case v.Bool(config.MinISRFollowsFileKey) && v.Int(config.MinISRKey) == v.Int(config.MinISROfFileKey):
		return "the file's value takes effect when the active controller has it too, and enough replicas are in sync"
	}
	// The cluster's value cannot be deleted while the feature of eligible leader replicas is on.
	return fmt.Sprintf("%s --entity-default --add-config min.insync.replicas=%d", alter, v.MinISROfFile())
}

// reportHidden reports a file that promises more copies than records get. Other hidden settings are
// no problem, because somebody has stored them on purpose.
func (p *Dynamic) reportHidden(report health.Report) {
	if v := p.live.Load(); v.Int(config.MinISRKey) < v.MinISROfFile() {
		detail := fmt.Sprintf("the file has %d, but the stored value %d hides it", v.MinISROfFile(), v.Int(config.MinISRKey))
		report(health.Problem{Kind: health.DoubtfulSetting, Subject: config.MinISRKey, Detail: detail})
	}
}
