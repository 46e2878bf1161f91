package nodes

import "slices"

// lastingFault is a fault that stays active across several steps of the simulation. The simulated
// operator repairs it at a random time, or when it blocks progress.
type lastingFault struct {
	subject string // what has failed; each subject has one fault at a time
	end     func()
}

// lastingFaults are the faults that have not been repaired yet.
type lastingFaults struct {
	faults []*lastingFault // the oldest first
}

func (l *lastingFaults) addFault(subject string, end func()) {
	l.dropFault(subject)
	l.faults = append(l.faults, &lastingFault{subject, end})
}

func (l *lastingFaults) dropFault(subject string) (dropped *lastingFault) {
	if i := slices.IndexFunc(l.faults, func(f *lastingFault) bool { return f.subject == subject }); i >= 0 {
		dropped = l.faults[i]
		l.faults = slices.Delete(l.faults, i, i+1)
	}
	return dropped
}

func (l *lastingFaults) endFault(subject string) {
	if f := l.dropFault(subject); f != nil {
		f.end()
	}
}

func (l *lastingFaults) endAllFaults() {
	for len(l.faults) > 0 {
		l.endFault(l.faults[0].subject)
	}
}
