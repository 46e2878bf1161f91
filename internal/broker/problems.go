package broker

import "gregor/internal/health"

// ReportProblems reports the coordinators' topics that cannot be created, and the groups whose topics or state cannot be prepared.
func (b *Broker) ReportProblems(report health.Report) {
	image := b.image()
	b.failures.Report(func(p health.Problem) {
		if p.Kind != health.InternalTopicMissing || image.Topic(p.Subject) == nil {
			report(p)
		}
	})
}
