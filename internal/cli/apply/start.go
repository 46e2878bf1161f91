package apply

import (
	"context"
	"errors"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
)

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

// Outcome is what a start has done with a file.
type Outcome struct {
	// Made has a line for each change that was made, and Summary a sentence about all of them.
	Made    []string
	Summary string
	// Refused names the topics that were left out for good.
	Refused error
	// Waiting names the topics that need more brokers. Rest is then a file with only these.
	Waiting error
	Rest    *File
}

// ApplyAtStart makes a cluster match the file, except for the topics that it cannot change. Nobody
// watches a start, so it removes nothing, lifts no protection, and changes nothing if the file
// could remove records. It applies each user and each permission only once, and remembers that in
// the data directory dir. After an error, only Made is valid.
func (f *File) ApplyAtStart(ctx context.Context, cluster spec.Client, hasPassword PasswordCheck, dir string) (Outcome, error) {
	if f.cluster.ACLs == nil && f.cluster.Users == nil {
		return f.applyAll(ctx, cluster, hasPassword)
	}
	applied, revoked, err := readApplied(ctx, cluster, f.cluster, dir)
	if err != nil {
		return Outcome{}, err
	}
	rest := *f
	rest.cluster = applied.rest(f.cluster)
	o, err := rest.applyAll(ctx, cluster, hasPassword)
	if err != nil {
		return o, err
	}
	if len(revoked) > 0 {
		o.Summary = strings.TrimSuffix(o.Summary, ".") + ", without what may have been revoked since an earlier start: " +
			words.Some(revoked, 5) + ". Remove that from the file, or create it with gregor apply."
	}
	return o, applied.noteAll()
}

func (f *File) applyAll(ctx context.Context, cluster spec.Client, hasPassword PasswordCheck) (o Outcome, _ error) {
	options := spec.Options{WillExecute: true, HasPassword: hasPassword}
	plan, err := spec.NewPlan(ctx, cluster, &f.cluster, options)
	if err != nil {
		return o, err
	}
	refuseLifts(plan)
	if leftOut := lists.Filter(plan.Refused(), func(c *spec.Change) bool { return c.Part == spec.Topics }); len(leftOut) > 0 {
		waiting := lists.Filter(leftOut, (*spec.Change).LacksBrokers)
		o.Refused = f.refusals(lists.Filter(leftOut, func(c *spec.Change) bool { return !c.LacksBrokers() }))
		o.Waiting = f.refusals(waiting)
		if o.Waiting != nil {
			o.Rest = &File{path: f.path, lines: f.lines}
			o.Rest.cluster.Topics, _ = f.splitTopics(waiting)
		}
		// This needs a new plan: without a topic's own retention, a lower default may harm it.
		others := f.cluster
		_, others.Topics = f.splitTopics(leftOut)
		if plan, err = spec.NewPlan(ctx, cluster, &others, options); err != nil {
			return o, err
		}
		refuseLifts(plan)
	}
	switch {
	case len(plan.Refused()) > 0:
		return o, errors.Join(o.Refused, f.refusals(plan.Refused()), errUnchanged)
	case len(plan.Losses()) > 0:
		return o, errors.Join(o.Refused, f.losses(plan),
			errors.New("Nothing was changed. A start never removes records; "+
				"start without the file, and use gregor apply with --allow-data-loss."))
	}
	err = plan.Execute(ctx, false)
	for _, c := range plan.Changes {
		if c.IsDone {
			o.Made = append(o.Made, changeText(c))
		}
	}
	o.Summary = "Made " + countChanges(plan) + " for " + f.path + "."
	if len(plan.Changes) == 0 && o.Refused == nil && o.Waiting == nil {
		o.Summary = "The cluster matches " + f.path + "."
	}
	return o, err
}

func refuseLifts(plan *spec.Plan) {
	for _, c := range lists.Filter(plan.Changes, (*spec.Change).LiftsProtection) {
		c.Refusal = "a start never lifts " + c.Key + "; correct the file, or use gregor apply"
	}
}

// splitTopics returns the topics of the file that the changes are about, and the others.
func (f *File) splitTopics(changes []*spec.Change) (named, others []spec.Topic) {
	isNamed := map[string]bool{}
	for _, c := range changes {
		isNamed[c.Name] = true
	}
	for _, t := range f.cluster.Topics {
		if isNamed[t.Name] {
			named = append(named, t)
		} else {
			others = append(others, t)
		}
	}
	return named, others
}
