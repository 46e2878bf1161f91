package broker

import "gregor/internal/base/health"

// ReportProblems reports the coordinators' topics that cannot be created, the groups whose topics or state cannot be prepared, and
// that the controller gives out no producer ids.
func (b *Broker) ReportProblems(report health.Report) {
	image := b.image()
	b.failures.Report(func(p health.Problem) {
		if p.Kind != health.InternalTopicMissing || image.Topic(p.Subject) == nil {
			report(p)
		}
	})
}

// ReportProblems reports that other nodes ask for parts of the metadata log that cannot be read.
func (l *ControllerListener) ReportProblems(report health.Report) { l.failures.Report(report) }
