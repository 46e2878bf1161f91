package config

import (
	"flag"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/base/words"
	"gregor/test/kit/generated"
)

var updatePage = flag.Bool("update", false, "write docs/reference/settings.md")

// limitedChanges lists the settings for which a change at run time is accepted, as in Kafka, but
// does less than their update mode says.
var limitedChanges = map[string]string{
	"num.recovery.threads.per.data.dir":            "restart (a value that is set at run time is accepted, but has no effect)",
	"remote.log.index.file.cache.total.size.bytes": "restart (a value that is set at run time applies from the next start)",
	"num.replica.fetchers":                         "at run time, for one broker or all (a partition uses the new value after its next change of the leader)",
	"min.insync.replicas":                          "at run time, for all brokers (for one broker only in a cluster without eligible leader replicas)",
	"listeners":                                    onlyAddOrRemove,
	"listener.security.protocol.map":               onlyAddOrRemove,
	"unclean.leader.election.enable":               forAllBrokers,
	"deleted.topic.retention.ms":                   forAllBrokers,
	"balance.auto.enable":                          forAllBrokers,
	"balance.auto.dead.broker.ms":                  forAllBrokers,
	"balance.auto.interval.ms":                     forAllBrokers,
	"balance.auto.throttle":                        forAllBrokers,
}

const (
	onlyAddOrRemove = "at run time, for one broker (only to add or remove a listener; other changes need a restart)"
	forAllBrokers   = "at run time, for all brokers (a value for one broker is accepted, but one value decides for the whole cluster)"
)

func TestSettingsPage(t *testing.T) {
	generated.Part{
		Path: "../../docs/reference/settings.md", Text: referencePage(), Command: "go test ./internal/config -run SettingsPage -update",
	}.Keep(t, *updatePage)
}

// Other pages link to a setting by its name without the dots. Only the broker setting that has the
// name of a topic setting may repeat a heading.
func TestEachHeadingOfTheSettingsPageHasItsOwnAnchor(t *testing.T) {
	titles := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(referencePage(), -1) {
		title := m[1]
		other, isTaken := titles[generated.Anchor(title)]
		if isTaken && (other != title || Lookup(ScopeTopic, title) == nil) {
			t.Errorf("%q and %q have the same anchor", other, title)
		}
		titles[generated.Anchor(title)] = title
	}
}

// section is a part of the page, with the settings that it lists.
type section struct {
	chapter string // the line of the contents that links to the section
	title   string
	text    string
	keys    []*Key
}

func pageSections() (sections []section) {
	const unsupported = "Not as in Kafka"
	refused := section{chapter: unsupported, title: "Refused settings", text: "A node does not start if one of these settings " +
		"asks for something that gregor cannot do, because ignoring it would cost security or data. If the node does not use the " +
		"feature at all, such as a setting of SASL without a SASL listener, it only warns."}
	ignored := section{chapter: unsupported, title: "Settings without effect", text: "These settings are accepted without a warning, " +
		"so that a properties file of Kafka works unchanged."}
	later := section{chapter: unsupported, title: "Settings of missing features", text: "These settings are accepted with a warning."}
	removed := section{chapter: unsupported, title: "Settings that Kafka 4 has removed", text: "These settings of Kafka 3.9 are " +
		"accepted with a warning, and have no effect."}
	for _, scope := range []Scope{ScopeTopic, ScopeBroker, ScopeGroup, ScopeClientMetrics} {
		chapter := [...]string{"Broker", "Topic", "Group", "Client metrics"}[scope]
		for _, subject := range Subjects(scope) {
			used := section{chapter: chapter, title: chapter + ": " + subject.Title}
			for _, k := range subject.Keys {
				to := &used
				switch {
				case k.Status == Refused:
					to = &refused
				case k.Status != Used && k.Removed:
					to = &removed
				case k.Status == Irrelevant:
					to = &ignored
				case k.Status == Later:
					to = &later
				}
				to.keys = append(to.keys, k)
			}
			sections = append(sections, used)
		}
	}
	return append(sections, refused, ignored, later, removed)
}

func referencePage() string {
	var contents, body strings.Builder
	var chapters []string
	links := map[string][]string{}
	for _, s := range pageSections() {
		if links[s.chapter] == nil {
			chapters = append(chapters, s.chapter)
		}
		links[s.chapter] = append(links[s.chapter], "["+strings.TrimPrefix(s.title, s.chapter+": ")+"](#"+generated.Anchor(s.title)+")")
		body.WriteString("## " + s.title + "\n\n")
		if s.text != "" {
			body.WriteString(paragraph(s.text))
		}
		for _, k := range s.keys {
			body.WriteString("### " + k.Name + "\n\n" + paragraph(withCode(k)) + paragraph(factsOf(k)))
		}
	}
	for _, chapter := range chapters {
		contents.WriteString("- **" + chapter + "**\n  - " + strings.Join(links[chapter], "\n  - ") + "\n")
	}
	return "## Contents\n\n" + contents.String() + "\n" + body.String()
}

func factsOf(k *Key) string {
	all := []string{"**Default:** " + defaultOf(k), "**Type:** " + k.TypeInWords()}
	if k.Status != Used {
		if k.Scope != ScopeBroker {
			all = append(all, "a setting of a "+k.Scope.String())
		}
		return strings.Join(all, " · ")
	}
	all = append(all, "**Change:** "+changeOf(k))
	var parents []string
	for _, in := range k.Inherits {
		if in.Name == k.Name {
			parents = append(parents, "the broker setting of the same name")
		} else {
			parents = append(parents, linkTo(in.Name))
		}
	}
	if parents != nil {
		all = append(all, "**Inherits:** "+strings.Join(parents, ", or else "))
	}
	for _, bounds := range groupBounds {
		if bounds.key == k.Name && bounds.low != "" {
			all = append(all, "**Minimum:** "+linkTo(bounds.low))
		}
		if bounds.key == k.Name && bounds.high != "" {
			all = append(all, "**Maximum:** "+linkTo(bounds.high))
		}
	}
	if origin := originOf(k); origin != "" {
		all = append(all, "**Origin:** "+origin)
	}
	return strings.Join(all, " · ")
}

func changeOf(k *Key) string {
	switch {
	case k.Scope != ScopeBroker:
		return "at run time"
	case k.Update == ReadOnly, IsProviderKey(k.Name):
		return "restart"
	case limitedChanges[k.Name] != "":
		return limitedChanges[k.Name]
	case k.Update == ClusterWide:
		return "at run time, for one broker or all"
	case strings.HasPrefix(k.Name, "ssl.") && k.Name != "ssl.client.auth", k.Name == "sasl.jaas.config":
		return "at run time, for one listener of one broker"
	}
	return "at run time, for one broker"
}

// originOf says where a setting comes from, if Apache Kafka 4 does not have it.
func originOf(k *Key) string {
	hasPrefix := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(k.Name, prefix) })
	}
	switch {
	case k.Removed, hasPrefix("message.downconversion."):
		return "Kafka 3.9"
	case !k.Own, hasPrefix(metadataPrefix, superUsersKey, allowEveryoneKey):
		if k.Name == restoreKey {
			return "gregor's own"
		}
		return ""
	case hasPrefix(storagePrefix):
		return "Aiven's plugin for tiered storage"
	case hasPrefix("confluent."):
		return "Confluent Server"
	case hasPrefix("java.", "org.apache.", "zookeeper.sasl.client"):
		return "a Java system property in Kafka"
	}
	return "gregor's own"
}

func defaultOf(k *Key) string {
	switch {
	case k.Default == nil:
		return "not set"
	case *k.Default == "":
		return "empty"
	}
	text := "`" + *k.Default + "`"
	if readable := readableDefault(k); readable != "" {
		text += " (" + readable + ")"
	}
	return text
}

// readableDefault returns a large default in a larger unit, or "".
func readableDefault(k *Key) string {
	n, _ := k.parsed.(int64)
	if n == math.MaxInt64 || n == math.MaxInt32 || k.parsed == math.MaxFloat64 {
		return "no limit"
	}
	if n >= 1024 && (strings.Contains(k.Name, ".bytes") || strings.HasSuffix(k.Name, ".size")) && !strings.HasSuffix(k.Name, ".limit") {
		size := strings.Replace(words.Size(n), ".0 ", " ", 1)
		if n%1024 != 0 {
			return "about " + size
		}
		return size
	}
	const second, minute, hour, day = 1000, 60 * 1000, 60 * 60 * 1000, 24 * 60 * 60 * 1000
	suffix := k.Name[strings.LastIndex(k.Name, ".")+1:]
	ownMs := map[string]int64{"ms": 1, "millis": 1, "seconds": second, "minutes": minute, "hours": hour}[suffix]
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"day", day}, {"hour", hour}, {"minute", minute}, {"second", second}} {
		if ms := n * ownMs; ms > 0 && unit.ms > ownMs && ms%unit.ms == 0 {
			if ms == unit.ms {
				return "1 " + unit.name
			}
			return strconv.FormatInt(ms/unit.ms, 10) + " " + unit.name + "s"
		}
	}
	return ""
}

// codeWord matches a word that Markdown should show as code: a name with dots, an assignment, an
// address, a path, or a word with characters that Markdown would interpret.
var codeWord = regexp.MustCompile(`^\(?(\S*([a-zA-Z0-9]\.[a-zA-Z]|[=*_$@/]|[A-Za-z]:[A-Za-z])\S*?)[),;:.]*$`)

// withCode returns the documentation of a setting, with its names and values in backticks.
func withCode(k *Key) string {
	var choices []string
	if k.Type == TypeString || strings.HasSuffix(k.Name, "cleanup.policy") { // Other lists have values that are ordinary words too.
		choices = append(splitList(strings.Trim(k.ValidText, "[]")), "compact,delete")
	}
	all := strings.Fields(k.Documentation())
	for i, word := range all {
		code := strings.Trim(word, "(),;:.")
		if m := codeWord.FindStringSubmatch(word); m != nil {
			code, _, _ = strings.Cut(m[1], "'")
		} else if !slices.Contains(choices, code) {
			continue
		}
		all[i] = strings.Replace(word, code, "`"+code+"`", 1)
	}
	return strings.Join(all, " ")
}

func paragraph(markdown string) string { return generated.Fill(strings.Fields(markdown)) }

func linkTo(name string) string { return fmt.Sprintf("[`%s`](#%s)", name, generated.Anchor(name)) }
