package apply

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
)

var plainWord = regexp.MustCompile(`^[A-Za-z_]([\w.:/@=-]*[\w.=-])?$`)

// quoted returns a name so that every version of YAML reads it as this text.
func quoted(name string) string {
	special := []string{"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
	if plainWord.MatchString(name) && !lists.ContainsFold(special, name) && !(name[0] == '_' && strings.Trim(name, "_.0123456789") == "") {
		return name
	}
	return strconv.Quote(name)
}

// value is like quoted, but leaves numbers and booleans without quotes.
func value(text string) string {
	whole, _ := strconv.ParseInt(text, 10, 64)
	fraction, _ := strconv.ParseFloat(text, 64)
	isFraction := strings.Contains(text, ".") && strconv.FormatFloat(fraction, 'f', -1, 64) == text
	if text == "true" || text == "false" || strconv.FormatInt(whole, 10) == text || isFraction {
		return text
	}
	return quoted(text)
}

// writer writes a description as YAML. The same cluster always gives the same text.
type writer struct{ strings.Builder }

func (w *writer) line(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

// format returns the file for a reading. A part that is unknown has no section, so that applying
// the file leaves it alone.
func format(r *spec.Reading) string {
	var w writer
	w.line("# To compare a cluster with this file: gregor apply --file FILE")
	for _, m := range r.Missing {
		w.line("# %s", missingText(m))
	}
	if r.Has(spec.Settings) && len(r.Settings) == 0 {
		w.line("\nsettings: {}")
	} else if r.Has(spec.Settings) {
		w.line("")
		w.settings("", r.Settings)
	}
	writeSection(&w, r, spec.Topics, r.Topics, w.topic)
	writeSection(&w, r, spec.Groups, r.Groups, w.group)
	writeSection(&w, r, spec.ACLs, byResource(r.ACLs), w.acls)
	writeSection(&w, r, spec.Quotas, r.Quotas, w.quota)
	writeSection(&w, r, spec.Users, r.Users, w.user)
	return w.String()
}

func missingText(m spec.Missing) string {
	return words.Printable(fmt.Sprintf("This file lacks %s, because %s.", m.What, m.Reason), 2000)
}

func writeSection[T any](w *writer, r *spec.Reading, part spec.Part, entries []T, entry func(T)) {
	switch {
	case !r.Has(part):
	case len(entries) == 0:
		w.line("\n%s: []", part)
	default:
		w.line("\n%s:", part)
		for _, e := range entries {
			entry(e)
		}
	}
}

func (w *writer) settings(indent string, settings map[string]string) {
	if len(settings) > 0 {
		w.line("%ssettings:", indent)
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		w.line("%s  %s: %s", indent, quoted(key), value(settings[key]))
	}
}

func (w *writer) topic(t spec.Topic) {
	w.line("  - name: %s\n    partitions: %d\n    replicas: %d", quoted(t.Name), t.Partitions, t.Replicas)
	w.settings("    ", t.Settings)
}

func (w *writer) group(g spec.Group) {
	w.line("  - name: %s", quoted(g.Name))
	w.settings("    ", g.Settings)
}

// byResource divides sorted bindings into runs that differ only in permission and operation.
func byResource(all []spec.ACL) (runs [][]spec.ACL) {
	var last spec.ACL
	for _, a := range all {
		key := a
		key.Permission, key.Operation = "", ""
		if key != last {
			runs = append(runs, nil)
			last = key
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], a)
	}
	return runs
}

// fileWord returns the one of choices that means the same as a word of the protocol.
func fileWord(word string, choices []string) string {
	if i := slices.IndexFunc(choices, func(c string) bool { return simplified(c) == simplified(word) }); i >= 0 {
		return choices[i]
	}
	return quoted(word)
}

func (w *writer) acls(run []spec.ACL) {
	first := run[0]
	w.line("  - principal: %s", quoted(first.Principal))
	if resource := fileWord(first.Resource, resources); resource == "cluster" {
		w.line("    cluster: true")
	} else {
		w.line("    %s: %s", resource, quoted(first.Name))
	}
	if first.Pattern != "LITERAL" {
		w.line("    pattern: %s", strings.ToLower(first.Pattern))
	}
	if first.Host != "*" {
		w.line("    host: %s", quoted(first.Host))
	}
	for _, permission := range []string{"allow", "deny"} {
		var names []string
		for _, a := range run {
			if strings.EqualFold(a.Permission, permission) {
				names = append(names, fileWord(a.Operation, operations))
			}
		}
		if len(names) > 0 {
			w.line("    %s: [%s]", permission, strings.Join(names, ", "))
		}
	}
}

func (w *writer) quota(q spec.Quota) {
	var lines, defaults []string
	for _, kind := range entityKinds {
		if name, has := q.Entity[kind]; name != nil {
			lines = append(lines, kind+": "+quoted(*name))
		} else if has {
			defaults = append(defaults, kind)
		}
	}
	if len(defaults) > 0 {
		lines = append(lines, "default: ["+strings.Join(defaults, ", ")+"]")
	}
	w.line("  - %s", strings.Join(append(lines, "limits:"), "\n    "))
	for _, key := range slices.Sorted(maps.Keys(q.Limits)) {
		w.line("      %s: %s", quoted(key), strconv.FormatFloat(q.Limits[key], 'f', -1, 64))
	}
}

func (w *writer) user(u spec.User) {
	names := slices.Sorted(maps.Keys(u.Iterations))
	mechanisms := "[" + strings.Join(names, ", ") + "]"
	if slices.ContainsFunc(names, func(name string) bool { return u.Iterations[name] != sasl.MinIterations }) {
		for i, name := range names {
			names[i] = fmt.Sprintf("%s: %d", name, u.Iterations[name])
		}
		mechanisms = "{" + strings.Join(names, ", ") + "}"
	}
	w.line("  - name: %s\n    mechanisms: %s", quoted(u.Name), mechanisms)
}
