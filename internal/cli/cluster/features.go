package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *featuresFlags) run(ctx context.Context, io tool.IO) error {
	c := f.connection
	switch {
	case len(f.Rest) == 0:
		return commandLineError("too few arguments")
	case len(f.Rest) > 1:
		return commandLineError("unrecognized arguments: '%s'", f.Rest[1])
	case !slices.Contains(f.Words(), f.Rest[0]):
		return commandLineError("invalid choice: '%s' (choose from '%s')", f.Rest[0], strings.Join(f.Words(), "', '"))
	case c.Bootstrap.Seen() && c.Controllers.Seen():
		return commandLineError("argument --bootstrap-controller: not allowed with argument --bootstrap-server")
	}
	switch f.Rest[0] {
	case "version-mapping":
		return f.printMapping(io)
	case "feature-dependencies":
		if !f.level.Seen() {
			return commandLineError("argument --feature is required")
		}
		return f.printDependencies(io)
	}
	if !c.Bootstrap.Seen() && !c.Controllers.Seen() {
		return commandLineError("You must specify either --bootstrap-controller or --bootstrap-server.")
	}
	if f.Rest[0] == "describe" {
		ctx, cluster, done, err := c.DialCluster(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		return printFeatures(ctx, cluster, f.JSON())
	}
	updates, err := f.updates(io)
	if err != nil {
		return err
	}
	ctx, cluster, done, err := c.DialCluster(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	return updateFeatures(ctx, cluster, featureChange{operation: f.Rest[0], updates: updates, dryRun: f.dryRun.Seen(), asJSON: f.JSON()})
}

func (f *featuresFlags) printMapping(io tool.IO) error {
	text := metadata.LatestRelease
	if f.release.Seen() {
		text = f.release.Value()
	}
	levels, err := versionMapping(text)
	if err != nil {
		return err
	}
	if f.JSON() {
		return tool.PrintJSON(io.Out, levels)
	}
	for _, l := range levels {
		fmt.Fprintln(io.Out, l)
	}
	return nil
}

func (f *featuresFlags) printDependencies(io tool.IO) error {
	type needs struct {
		featureLevel
		Requires []featureLevel `json:"requires"`
	}
	all := []needs{}
	for _, word := range f.level.Values() {
		name, level, err := parseFeatureLevel(word)
		if err != nil {
			return err
		}
		requires, err := dependencies(name, level)
		if err != nil {
			return err
		}
		all = append(all, needs{newFeatureLevel(name, level), append([]featureLevel{}, requires...)})
		if f.JSON() {
			continue
		}
		if len(requires) == 0 {
			fmt.Fprintf(io.Out, "%s has no dependencies.\n", newFeatureLevel(name, level))
			continue
		}
		fmt.Fprintf(io.Out, "%s requires:\n", newFeatureLevel(name, level))
		for _, l := range requires {
			fmt.Fprintf(io.Out, "    %s\n", l)
		}
	}
	if f.JSON() {
		return tool.PrintJSON(io.Out, all)
	}
	return nil
}

// parseFeatureLevel reads feature=level.
func parseFeatureLevel(word string) (string, int16, error) {
	name, text, ok := strings.Cut(word, "=")
	if !ok {
		return "", 0, fmt.Errorf("Can't parse feature=level string %s: equals sign not found.", word)
	}
	name, text = strings.TrimSpace(name), strings.TrimSpace(text)
	level, err := strconv.ParseInt(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("Can't parse feature=level string %s: unable to parse %s as a short.", word, text)
	}
	return name, int16(level), nil
}

// These are the upgrade types of UpdateFeatures (KIP-584).
const (
	featureUpgrade = 1 + iota
	featureSafeDowngrade
	featureUnsafeDowngrade
)

// updates returns the changes that the options request, keyed by feature name.
func (f *featuresFlags) updates(io tool.IO) (map[string]kmsg.UpdateFeaturesRequestFeatureUpdate, error) {
	updates := map[string]kmsg.UpdateFeaturesRequestFeatureUpdate{}
	kind := int8(featureUpgrade)
	if f.Rest[0] != "upgrade" {
		kind = featureSafeDowngrade
		if f.unsafe.Seen() {
			kind = featureUnsafeDowngrade
		}
	}
	set := func(name string, level int16) error {
		if _, twice := updates[name]; twice {
			return fmt.Errorf("Feature %s was specified more than once.", name)
		}
		updates[name] = kmsg.UpdateFeaturesRequestFeatureUpdate{
			Feature:         name,
			MaxVersionLevel: level,
			AllowDowngrade:  kind != featureUpgrade,
			UpgradeType:     kind,
		}
		return nil
	}
	if f.Rest[0] == "disable" {
		for _, name := range f.level.Values() {
			if err := set(name, 0); err != nil {
				return nil, err
			}
		}
		return updates, f.someUpdate(updates)
	}
	if f.release.Seen() {
		if f.metadata.Seen() || f.level.Seen() {
			return nil, errors.New("Can not specify `release-version` with other feature flags.")
		}
		levels, err := versionMapping(f.release.Value())
		if err != nil {
			return nil, err
		}
		for _, l := range levels {
			// Level 0 means disabled, so it is not a target for an upgrade.
			if kind == featureUpgrade && l.Level == 0 {
				continue
			}
			if err := set(l.Feature, l.Level); err != nil {
				return nil, err
			}
		}
		return updates, nil
	}
	if f.metadata.Seen() {
		fmt.Fprintln(io.Out, " `metadata` flag is deprecated and may be removed in a future release.")
		level, err := metadata.ParseRelease(f.metadata.Value())
		if err != nil {
			return nil, err
		}
		if err := set(metadataVersion, level); err != nil {
			return nil, err
		}
	}
	for _, word := range f.level.Values() {
		name, level, err := parseFeatureLevel(word)
		if err != nil {
			return nil, err
		}
		if err := set(name, level); err != nil {
			return nil, err
		}
	}
	return updates, f.someUpdate(updates)
}

func (f *featuresFlags) someUpdate(updates map[string]kmsg.UpdateFeaturesRequestFeatureUpdate) error {
	if len(updates) == 0 {
		return errors.New("You must specify at least one feature to " + f.Rest[0])
	}
	return nil
}

// featureState is one row of the describe subcommand, in both text and JSON output.
type featureState struct {
	Feature               string `json:"feature"`
	SupportedMinVersion   int16  `json:"supportedMinVersion"`
	SupportedMaxVersion   int16  `json:"supportedMaxVersion"`
	FinalizedVersionLevel int16  `json:"finalizedVersionLevel"`
	Release               string `json:"release,omitempty"` // the name of a metadata.version
	Epoch                 *int64 `json:"epoch"`
}

func printFeatures(ctx context.Context, c *client.Cluster, asJSON bool) error {
	resp, err := request.APIVersions(ctx, c, "gregor", tool.KafkaVersion, tool.Answer)
	if err != nil {
		return err
	}
	features := []featureState{}
	for _, s := range resp.SupportedFeatures {
		state := featureState{Feature: s.Name, SupportedMinVersion: s.MinVersion, SupportedMaxVersion: s.MaxVersion}
		for _, done := range resp.FinalizedFeatures {
			if done.Name == s.Name {
				state.FinalizedVersionLevel = done.MaxVersionLevel
			}
		}
		if s.Name == metadataVersion {
			state.Release, _ = metadata.ReleaseName(state.FinalizedVersionLevel)
		}
		if resp.FinalizedFeaturesEpoch >= 0 {
			state.Epoch = &resp.FinalizedFeaturesEpoch
		}
		features = append(features, state)
	}
	slices.SortFunc(features, func(a, b featureState) int { return cmp.Compare(a.Feature, b.Feature) })
	if asJSON {
		return tool.PrintJSON(c.IO.Out, features)
	}
	for _, s := range features {
		epoch := "-"
		if s.Epoch != nil {
			epoch = strconv.FormatInt(*s.Epoch, 10)
		}
		level := func(l int16) string { return levelText(s.Feature, l) }
		fmt.Fprintf(c.IO.Out,
			"Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  FinalizedVersionLevel: %-15s  Epoch: %s\n",
			s.Feature, level(s.SupportedMinVersion), level(s.SupportedMaxVersion), level(s.FinalizedVersionLevel), epoch)
	}
	return nil
}

// featureChange is a request to upgrade, downgrade or disable features.
type featureChange struct {
	operation string
	updates   map[string]kmsg.UpdateFeaturesRequestFeatureUpdate
	dryRun    bool
	asJSON    bool
}

func updateFeatures(ctx context.Context, c *client.Cluster, change featureChange) error {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis, req.ValidateOnly = tool.RequestTimeoutMs, change.dryRun
	var names []string
	for name := range change.updates {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		req.FeatureUpdates = append(req.FeatureUpdates, change.updates[name])
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	all := tool.Answer(resp.ErrorCode, resp.ErrorMessage)
	failed := map[string]error{}
	for _, name := range names {
		if all != nil {
			failed[name] = all
		}
	}
	for _, r := range resp.Results { // Only versions 0 and 1 have a result for each feature.
		if err := tool.Answer(r.ErrorCode, r.ErrorMessage); err != nil && failed[r.Feature] == nil {
			failed[r.Feature] = err
		}
	}
	return change.print(c.IO, names, failed)
}

func (change featureChange) print(io tool.IO, names []string, failed map[string]error) error {
	type outcome struct {
		featureLevel
		Error string `json:"error,omitempty"`
	}
	outcomes := []outcome{}
	for _, name := range names {
		o := outcome{featureLevel: newFeatureLevel(name, change.updates[name].MaxVersionLevel)}
		target, done := fmt.Sprintf("%s %s to %d", change.operation, name, o.Level), fmt.Sprintf("%sd to %d", change.operation, o.Level)
		if change.operation == "disable" {
			target, done = "disable "+name, "disabled"
		}
		could, was := "Could not", "was"
		if change.dryRun {
			could, was = "Can not", "can be"
		}
		if err := failed[name]; err != nil {
			o.Error = err.Error()
		}
		outcomes = append(outcomes, o)
		switch {
		case change.asJSON:
		case o.Error != "":
			fmt.Fprintf(io.Out, "%s %s. %s\n", could, target, o.Error)
		default:
			fmt.Fprintf(io.Out, "%s %s %s.\n", name, was, done)
		}
	}
	if change.asJSON {
		if err := tool.PrintJSON(io.Out, outcomes); err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d out of %d operation(s) failed.", len(failed), len(names))
	}
	return nil
}
