package apply

import (
	"context"
	"errors"
	"strings"

	"gregor/internal/admin/spec"
)

// ErrTooFewBrokers means that a file may be applied once more brokers run.
var ErrTooFewBrokers = errors.New("too few brokers run")

// ReadForStart reads the file for a broker that is about to start. The broker is gregor, so its
// settings can be checked without it.
func ReadForStart(path string, getenv func(string) string) (*File, error) {
	f, err := readFile(path, strings.NewReader(""), getenv)
	if err != nil {
		return nil, err
	}
	mistakes := f.unreadable
	for at, settings := range f.settings() {
		for key, value := range settings {
			at.Key = key
			if err := spec.CheckSetting(at.Part, key, value); err != nil {
				mistakes = append(mistakes, mistake{f.lineOf(at), err.Error()})
			}
		}
	}
	return f, f.errorOf(mistakes)
}

// ApplyAtStart makes a cluster match the file, and returns a sentence about the result. Nobody
// watches a start, so it removes nothing, and changes nothing if the file could remove records.
func (f *File) ApplyAtStart(ctx context.Context, cluster spec.Client, hasPassword PasswordCheck) (string, error) {
	plan, err := spec.NewPlan(ctx, cluster, &f.cluster, spec.Options{WillExecute: true, HasPassword: hasPassword})
	switch {
	case err != nil:
		return "", err
	case plan.LacksBrokers():
		return "", errors.Join(f.refusals(plan.Refused()), ErrTooFewBrokers)
	case len(plan.Refused()) > 0:
		return "", errors.Join(f.refusals(plan.Refused()), errUnchanged)
	case len(plan.Losses()) > 0:
		return "", errors.Join(f.losses(plan),
			errors.New("Nothing was changed. A start never removes records; "+
				"start without the file, and use gregor apply with --allow-data-loss."))
	}
	if err := plan.Execute(ctx, false); err != nil {
		return "", err
	}
	if len(plan.Changes) == 0 {
		return "The cluster matches " + f.path + ".", nil
	}
	return "Made " + countChanges(plan) + " for " + f.path + ".", nil
}
