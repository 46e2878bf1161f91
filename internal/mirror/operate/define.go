package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
)

// firstRound is how long a new mirror may take for a round without errors.
const firstRound = 10 * time.Second

// beginAnew tells how to undo a takeover that the clients have not followed.
const beginAnew = "delete the mirror and its topics here, and create the mirror again"

// Create creates a mirror, and waits until its topics are being copied. m has no state and no
// cluster id yet. Without a selection of groups, it copies all.
func (o *Operator) Create(ctx context.Context, m metadata.Mirror) error {
	v, err := o.look(ctx, m.Name)
	if err != nil {
		return err
	}
	m.State = metadata.MirrorFollowing
	m.Groups = cmp.Or(m.Groups, selection.All)
	stored, err := joined(m)
	switch {
	case err != nil:
		return err
	case !v.isDefined():
	case v.State == metadata.MirrorEnded:
		return fmt.Errorf("mirror %s has been promoted or failed over; delete it first, or choose another name", m.Name)
	case v.Source != m.Source || v.Mirror.Mirror.Topics != stored.Topics || v.Groups != stored.Groups:
		return fmt.Errorf("mirror %s exists with another source or other expressions; change it with gregor mirror update", m.Name)
	default:
		m.State, m.SourceID, m.Rate = v.State, v.SourceID, cmp.Or(m.Rate, v.Rate)
	}
	probe, err := o.probe(ctx, v, &m, nil)
	if err == nil && !v.isDefined() {
		err = cmp.Or(checkUnmatched(probe, m.Topics, m.Groups), checkFree(probe, m.Topics))
	}
	if err != nil {
		return fmt.Errorf("mirror %s was not created: %w", m.Name, err)
	}
	if err := o.store(ctx, &m); err != nil {
		return err
	}
	if m.State == metadata.MirrorPaused {
		o.say("Mirror %s exists already, and is paused.", m.Name)
		return nil
	}
	v, err = o.begin(ctx, m.Name)
	if err != nil {
		return err
	}
	o.say("Mirror %s copies %s from %s.", m.Name, describe(where(v.Topics, isClosed)), m.Source)
	o.sayWarnings(v.Warnings)
	return nil
}

// probe makes every broker check that it can read the source, and notes the source's id in m.
func (o *Operator) probe(ctx context.Context, v *view, m *metadata.Mirror, reversed []string) (*mirror.Probe, error) {
	if err := m.Check(); err != nil {
		return nil, err
	}
	answers := make([]mirror.Answer, len(v.brokers))
	errs := make([]error, len(v.brokers))
	var asking sync.WaitGroup
	for i, id := range v.brokers {
		asking.Go(func() {
			answers[i], errs[i] = mirror.Ask(ctx, o.Client(id), mirror.Question{Kind: mirror.AskProbe, Definition: m, Topics: reversed})
		})
	}
	asking.Wait()
	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", v.brokers[i], err)
		}
		if answers[i].Probe.ClusterID != answers[0].Probe.ClusterID {
			return nil, fmt.Errorf("brokers %d and %d reach different clusters at %s", v.brokers[0], v.brokers[i], m.Source)
		}
	}
	for _, a := range answers {
		if err := o.checkGuarded(v, m, a.Probe); err != nil {
			return nil, err
		}
	}
	m.SourceID = answers[0].Probe.ClusterID
	return answers[0].Probe, nil
}

// checkGuarded refuses to show records to users whom the source may refuse. The user's consent is
// not stored, so each command that adds a topic needs it. So does each that gives a login, because
// that is how a mirror goes on after its source has been secured.
func (o *Operator) checkGuarded(v *view, m *metadata.Mirror, probe *mirror.Probe) error {
	copied := mirror.NamesOf(where(v.Topics, isClosed))
	addsTopic := slices.ContainsFunc(probe.Topics, func(t mirror.SourceTopic) bool {
		_, isCopied := slices.BinarySearch(copied, t.Name)
		return !isCopied
	})
	switch {
	case o.NoACLs || m.Client == nil && !addsTopic:
	case probe.OpensCopies:
		return errors.New("the source checks permissions, but this cluster has no authorizer, so everybody could read the copies. " +
			"Start the brokers with an authorizer, or agree with --no-acls")
	case probe.MayOpenCopies:
		return errors.New("this cluster has allow.everyone.if.no.acl.found=true, so everybody can use a copy that has no ACL, " +
			"even users whom the source refuses. Turn that setting off, or agree with --no-acls")
	}
	return nil
}

// begin waits until a mirror that follows has created its topics, and their leaders obey.
func (o *Operator) begin(ctx context.Context, name string) (*view, error) {
	round, err := o.round(ctx, name, firstRound)
	if err != nil {
		return nil, fmt.Errorf("mirror %s is stored and keeps trying, but: %w", name, err)
	}
	v, err := o.awaitState(ctx, name, metadata.MirrorFollowing)
	v.Round = round
	return v, err
}

// Change has the parts of a mirror that Update changes. A nil field stays as it is.
type Change struct {
	Source, Topics, Groups *string
	Rate                   *int64
	Client                 map[string]string
}

// IsEmpty reports whether c changes nothing.
func (c Change) IsEmpty() bool {
	return c.Source == nil && c.Topics == nil && c.Groups == nil && c.Rate == nil && c.Client == nil
}

// Define returns a new mirror with the parts that c has.
func (c Change) Define(name string) metadata.Mirror {
	m := metadata.Mirror{Name: name, Source: valueOf(c.Source), Topics: valueOf(c.Topics), Groups: valueOf(c.Groups), Rate: valueOf(c.Rate)}
	// To a broker, no map would mean the login that it has stored.
	m.Client = map[string]string{}
	maps.Copy(m.Client, c.Client)
	return m
}

func valueOf[T any](field *T) (value T) {
	if field != nil {
		return *field
	}
	return value
}

// Update changes a mirror while it runs.
func (o *Operator) Update(ctx context.Context, name string, c Change) error {
	v, err := o.find(ctx, name)
	if err != nil {
		return err
	}
	m := v.Mirror.Mirror
	givenTopics, givenGroups := valueOf(c.Topics), valueOf(c.Groups)
	if err := changeSelections(&m, givenTopics, givenGroups); err != nil {
		return err
	}
	var keys []string
	for field, value := range map[string]*string{"source": c.Source, "topics": c.Topics, "groups": c.Groups} {
		if value != nil {
			keys = append(keys, m.Key(field))
		}
	}
	m.Source = cmp.Or(valueOf(c.Source), m.Source)
	m.Client = c.Client
	if c.Client != nil {
		keys = append(keys, m.ClientKeys()...)
	}
	// A new rate needs no source, so that it can be lowered while the link is overloaded.
	if len(keys) > 0 {
		probe, err := o.probe(ctx, v, &m, nil)
		if err == nil {
			err = cmp.Or(checkUnmatched(probe, givenTopics, givenGroups), checkFree(probe, givenTopics))
		}
		if err != nil {
			return fmt.Errorf("mirror %s was not changed: %w", name, err)
		}
	}
	if c.Rate != nil {
		m.Rate = *c.Rate
		keys = append(keys, m.Key("rate"))
	}
	if m, err = joined(m); err != nil {
		return err
	}
	settings := m.Settings()
	if err := o.storeKeys(ctx, m.Name, slices.Sorted(slices.Values(keys)), settings); err != nil {
		return err
	}
	// The status has no login.
	keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(m.ClientKeys(), key) })
	_, err = o.await(ctx, name, patience, func(v *view) string {
		if slices.ContainsFunc(keys, func(key string) bool { return v.Settings()[key] != settings[key] }) {
			return "the brokers do not have the change yet"
		}
		return notObeying(v, where(v.Topics, isClosed))
	})
	if err == nil {
		o.say("Mirror %s is changed.", name)
	}
	return err
}

// Pause makes a mirror stop copying. Its topics stay read-only.
func (o *Operator) Pause(ctx context.Context, name string) error {
	v, err := o.find(ctx, name)
	if err != nil {
		return err
	}
	if v.State == metadata.MirrorEnded && len(where(v.Topics, (*mirror.Topic).Follows)) == 0 {
		return fmt.Errorf("mirror %s has been promoted or failed over, so it copies nothing", name)
	}
	if err := o.setState(ctx, name, metadata.MirrorPaused); err != nil {
		return err
	}
	if _, err := o.awaitState(ctx, name, metadata.MirrorPaused); err != nil {
		return err
	}
	o.say("Mirror %s is paused. Its topics stay read-only.", name)
	return nil
}

// Resume makes a mirror go on after a pause, or after a promotion that was interrupted.
func (o *Operator) Resume(ctx context.Context, name string) error {
	v, err := o.find(ctx, name)
	if err != nil {
		return err
	}
	if v.State == metadata.MirrorEnded && len(where(v.Topics, isClosed)) == 0 {
		return fmt.Errorf("the topics of mirror %s are open, and cannot follow the source again. If the clients have moved here, "+
			"gregor mirror reverse lets the source follow. If they use the source, %s", name, beginAnew)
	}
	if err := o.followAgain(ctx, name); err != nil {
		return err
	}
	o.say("Mirror %s follows its source.", name)
	return nil
}

// followAgain lets a mirror and its stopped topics follow. A topic in which a transaction was
// aborted cannot, because the marker has taken an offset of the source.
func (o *Operator) followAgain(ctx context.Context, name string) error {
	v, err := o.await(ctx, name, patience, func(v *view) string { return notObeying(v, where(v.Topics, isStopped)) })
	if err != nil {
		return err
	}
	// Groups may still be beyond the cuts, and would skip the records that are copied there.
	if unfinished := where(v.Topics, mustAlign); len(unfinished) > 0 {
		advice := "Repeat gregor mirror reverse, or open the topics with gregor mirror failover"
		if len(where(unfinished, isStopped)) > 0 {
			advice = "A failover has begun since, so finish with gregor mirror failover"
		}
		return fmt.Errorf("the reverse of %s was interrupted. %s", words.SomeNamed("topic", mirror.NamesOf(unfinished), namesShown), advice)
	}
	stopped := where(v.Topics, isStopped)
	for t, p := range mirror.Partitions(stopped) {
		if p.Detail.LogEnd != p.Detail.Cut {
			return errors.New("transactions were aborted in " + nameOf(t, p).String() + ", so it cannot follow the source again. " +
				"Finish with " + words.Command("gregor", "mirror", "failover", name, "--execute") + ", or delete the topic here")
		}
	}
	if err := o.setState(ctx, name, metadata.MirrorFollowing); err != nil {
		return err
	}
	if err := o.takeStep(ctx, name, stopped, metadata.StepResume, nil); err != nil {
		return err
	}
	_, err = o.awaitState(ctx, name, metadata.MirrorFollowing)
	return err
}

// Delete removes a mirror with its secrets. The controller refuses while a topic is not open.
func (o *Operator) Delete(ctx context.Context, name string) error {
	v, err := o.look(ctx, name)
	if err != nil {
		return err
	}
	if v.isDefined() && len(where(v.Topics, isClosed)) == 0 {
		if err := o.endBeforeDeletion(ctx, v); err != nil {
			return err
		}
	}
	if err := o.deleteKeys(ctx, v.AllKeys()); err != nil {
		return err
	}
	if !v.isDefined() {
		o.say("This cluster has no mirror %s.", name)
		return nil
	}
	_, err = o.await(ctx, name, patience, func(v *view) string {
		if v.isDefined() {
			return "the brokers still have the mirror"
		}
		return ""
	})
	if err == nil {
		o.say("Mirror %s is deleted, with its secrets. Its topics stay.", name)
	}
	return err
}

// endBeforeDeletion ends a mirror that has no closed topics, so that the registry does not stay in
// the mode of an import that nobody can end. A mirror that gets a topic meanwhile goes on as it
// was, and the controller then refuses the deletion.
func (o *Operator) endBeforeDeletion(ctx context.Context, before *view) error {
	if err := o.end(ctx, before.Name); err != nil {
		return err
	}
	v, err := o.look(ctx, before.Name)
	switch {
	case err != nil:
		return err
	case len(where(v.Topics, isClosed)) > 0:
		return o.setState(ctx, before.Name, before.State)
	}
	return o.endImport(ctx, before.Name, true)
}
