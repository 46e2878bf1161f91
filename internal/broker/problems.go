package broker

import "gregor/internal/base/health"

// ReportProblems reports recent failures to create a coordinator's internal topic, to prepare the
// topics or share state of a group, and to obtain producer ids. It also reports unfinished
// restores.
func (b *Broker) ReportProblems(report health.Report) {
	b.reportRestores(report)
	image := b.image()
	b.failures.Report(func(p health.Problem) {
		if p.Kind != health.InternalTopicMissing || image.Topic(p.Subject) == nil {
			report(p)
		}
	})
}

// ReportProblems reports recent failures to read the metadata log for other nodes.
func (l *ControllerListener) ReportProblems(report health.Report) { l.failures.Report(report) }
