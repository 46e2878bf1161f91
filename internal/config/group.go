package config

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// checkGroups checks that the group timeouts are between their minimum and maximum.
func checkGroups(v *Values) error {
	if low, high := v.Int64("group.min.session.timeout.ms"), v.Int64("group.max.session.timeout.ms"); low > high {
		return conflictError(v, "group.max.session.timeout.ms", "must be at least group.min.session.timeout.ms=%d", low)
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		for _, what := range []string{"heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"} {
			key := "group." + kind + "." + what
			low, high := v.Int64("group."+kind+".min."+what), v.Int64("group."+kind+".max."+what)
			if high < low {
				return conflictError(v, "group."+kind+".max."+what, "must be at least group.%s.min.%s=%d", kind, what, low)
			}
			if n := v.Int64(key); n < low || n > high {
				return conflictError(v, key, "must be between group.%s.min.%s=%d and group.%s.max.%s=%d", kind, what, low, kind, what, high)
			}
		}
		if beat, session := v.Int64("group."+kind+".heartbeat.interval.ms"), v.Int64("group."+kind+".session.timeout.ms"); beat >= session {
			return conflictError(v, "group."+kind+".heartbeat.interval.ms",
				"must be less than group.%s.session.timeout.ms=%d", kind, session)
		}
	}
	return nil
}

// groupBounds lists group settings, each with the broker settings that give its minimum and
// maximum.
var groupBounds = []struct{ key, low, high string }{
	{"consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
	{"consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
	{"consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"},
	{"share.heartbeat.interval.ms", "group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
	{"share.session.timeout.ms", "group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"},
	{"share.assignment.interval.ms", "group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms"},
	{"streams.heartbeat.interval.ms", "group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"},
	{"streams.session.timeout.ms", "group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"},
	{"streams.assignment.interval.ms", "group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms"},
	{"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"},
	{"share.delivery.count.limit", "group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"},
	{"share.partition.max.record.locks", "group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks"},
	{"streams.num.standby.replicas", "", "group.streams.max.standby.replicas"},
	{"streams.num.warmup.replicas", "", "group.streams.max.warmup.replicas"},
	{"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", ""},
}

// EffectiveGroup applies a group's overrides to the broker's settings, and returns the result.
//
// It ignores an invalid override and, like Kafka, clamps a number to this broker's bounds. It
// returns a warning for each such correction. They can be needed because the controller may have
// validated the overrides against different bounds.
func EffectiveGroup(broker *Values, overrides map[string]string) (*Values, []Warning) {
	var warnings []Warning
	valid := map[string]string{}
	for _, name := range sortedKeys(overrides) {
		key := Lookup(ScopeGroup, name)
		if key == nil {
			continue
		}
		if _, err := key.Parse(overrides[name]); err != nil {
			warnings = append(warnings, Warning{name, fmt.Sprintf("the default applies: %s", err)})
			continue
		}
		valid[name] = overrides[name]
	}
	stored, _ := Group(broker, valid) // This cannot fail: every value was parsed above.
	for _, b := range groupBounds {
		if stored.Source(b.key) != SourceGroup {
			continue
		}
		n, bound := stored.Int64(b.key), ""
		switch {
		case b.low != "" && n < broker.Int64(b.low):
			bound = b.low
		case b.high != "" && n > broker.Int64(b.high):
			bound = b.high
		default:
			continue
		}
		valid[b.key] = strconv.FormatInt(broker.Int64(bound), 10)
		warnings = append(warnings, Warning{b.key, fmt.Sprintf("%d is beyond %s, so %s applies", n, bound, valid[b.key])})
	}
	bounded, _ := Group(broker, valid)
	for _, kind := range []string{"consumer", "share", "streams"} {
		// If the heartbeat interval is not below the session timeout, members would expire again
		// and again. Kafka only warns; gregor also shortens the interval.
		beat, session := kind+".heartbeat.interval.ms", kind+".session.timeout.ms"
		if timeoutMs := bounded.Int64(session); bounded.Int64(beat) >= timeoutMs {
			valid[beat] = strconv.FormatInt(max(timeoutMs/3, 1), 10)
			warnings = append(warnings, Warning{
				beat, fmt.Sprintf("it must be less than %s=%d, so %s applies", session, timeoutMs, valid[beat]),
			})
		}
	}
	effective, _ := Group(broker, valid)
	return effective, warnings
}

// checkGroup checks the settings of one group.
func checkGroup(v *Values) error {
	for _, b := range groupBounds {
		n := v.Int64(b.key)
		switch under, over := b.low != "" && n < v.parent.Int64(b.low), b.high != "" && n > v.parent.Int64(b.high); {
		case !under && !over || v.Source(b.key) != SourceGroup:
		case b.low == "":
			return verbatimError(b.key, "%s must be less than or equal to %d", b.key, v.parent.Int64(b.high))
		case b.high == "":
			return verbatimError(b.key, "%s must be greater than or equal to %d", b.key, v.parent.Int64(b.low))
		default:
			return verbatimError(b.key, "%s must be in the range %d to %d inclusive.", b.key, v.parent.Int64(b.low), v.parent.Int64(b.high))
		}
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		if beat, session := v.Int64(kind+".heartbeat.interval.ms"), v.Int64(kind+".session.timeout.ms"); beat >= session {
			return verbatimError(kind+".session.timeout.ms",
				"%[1]s.session.timeout.ms must be greater than %[1]s.heartbeat.interval.ms", kind)
		}
	}
	if key := "streams.assignor.name"; v.Source(key) == SourceGroup && v.String(key) != "sticky" {
		return verbatimError(key, "%s '%s' is not a registered task assignor. Registered assignors are: [sticky].", key, v.String(key))
	}
	if key := "errors.deadletterqueue.topic.name"; strings.HasPrefix(v.String(key), "__") {
		return verbatimError(key, "%s: DLQ topic name must not start with '__'", key)
	}
	return nil
}

// Assignors returns the built-in assignors listed in the setting key. The setting may give short
// names or Java class names. If it lists no built-in assignor, its default is returned.
func (v *Values) Assignors(key string) []string {
	known, _ := v.splitAssignors(key)
	return known
}

func (v *Values) splitAssignors(key string) (known, unknown []string) {
	builtIn := Lookup(ScopeBroker, key).parsed.([]string)
	for _, entry := range v.List(key) {
		name := entry
		if strings.HasPrefix(entry, "org.apache.kafka.coordinator.group.") {
			name = strings.ToLower(strings.TrimSuffix(strings.TrimSuffix(path.Ext(entry)[1:], "Assignor"), "Task"))
		}
		if slices.Contains(builtIn, name) {
			known = append(known, name)
		} else {
			unknown = append(unknown, entry)
		}
	}
	if known == nil {
		return builtIn, unknown
	}
	return known, unknown
}

// groupWarnings returns warnings for custom assignors and plugins, which are Java classes that
// gregor cannot run.
func groupWarnings(v *Values) (all []Warning) {
	for _, key := range []string{"group.consumer.assignors", "group.share.assignors", "group.streams.assignors"} {
		if known, unknown := v.splitAssignors(key); unknown != nil {
			all = append(all, Warning{
				key, fmt.Sprintf("this broker cannot run the Java class %s; groups can use %s", unknown[0], strings.Join(known, ", ")),
			})
		}
	}
	const key, builtIn = "group.streams.topology.description.plugin.class",
		"org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"
	if class := v.String(key); class != "" && class != builtIn {
		all = append(all, Warning{key, "this broker cannot run the Java class " + class + "; it keeps topology descriptions in memory"})
	}
	return all
}

// ResetDuration returns the duration in a group's share.auto.offset.reset=by_duration:..., capped
// at 200 years. It returns 0 for earliest and latest.
func (v *Values) ResetDuration() time.Duration {
	text, _ := strings.CutPrefix(strings.ToUpper(v.String("share.auto.offset.reset")), "BY_DURATION:P")
	seconds := 0.0
	for i, unit := range []string{"D", "H", "M", "S"} {
		if count, rest, found := strings.Cut(strings.TrimPrefix(text, "T"), unit); found {
			n, _ := strconv.ParseFloat(count, 64) // For "earliest" and "latest" this fails, and n is 0.
			seconds, text = seconds+n*[...]float64{86400, 3600, 60, 1}[i], rest
		}
	}
	return time.Duration(min(seconds, 200*365*86400) * float64(time.Second))
}
