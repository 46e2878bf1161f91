package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/javaregex"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TopicFilter is Kafka's include list: a Java regular expression that must match the whole topic
// name. Commas separate alternatives.
type TopicFilter struct {
	Pattern *javaregex.Pattern
	err     error
}

func NewTopicFilter(list string) (*TopicFilter, error) {
	text := strings.ReplaceAll(strings.ReplaceAll(strings.TrimSpace(list), ",", "|"), " ", "")
	text = strings.Trim(text, `"'`)
	pattern, err := javaregex.Compile(text)
	if err != nil {
		hint := ""
		if strings.Contains(list, ",") {
			hint = ". A comma separates patterns here, everywhere in the text"
		}
		return nil, fmt.Errorf("%s is an invalid regex. %v%s", text, err, hint) //nolint:staticcheck // Kafka's words
	}
	return &TopicFilter{Pattern: pattern}, nil
}

// Match reports whether the filter includes a topic. Check Err after the last topic.
func (f *TopicFilter) Match(topic string) bool {
	if f.err != nil {
		return false
	}
	ok, err := f.Pattern.Matches(topic)
	f.err = err
	return ok
}

// Err returns the error if evaluating the pattern failed for some name. In that case Match may have
// missed topics.
func (f *TopicFilter) Err() error { return f.err }

// Subscription is a consumer's subscription to the topics that match a pattern.
type Subscription struct {
	filter   *TopicFilter
	internal bool          // whether internal topics are included
	every    time.Duration // how often to look for new topics
}

// Subscribe returns a subscription to the topics that match pattern. It reads metadata.max.age.ms
// and exclude.internal.topics from props.
func Subscribe(pattern *javaregex.Pattern, props map[string]string) (*Subscription, error) {
	every, err := Duration(props, "metadata.max.age.ms", 5*time.Minute)
	return &Subscription{&TopicFilter{Pattern: pattern}, props["exclude.internal.topics"] == "false", max(every, 50*time.Millisecond)}, err
}

// Options returns the options that let the client library match topics itself, if the Java pattern
// has an equivalent in Go's regexp syntax.
func (s *Subscription) Options() []kgo.Opt {
	if s.filter.Pattern.Linear() == "" {
		return nil
	}
	opts := []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeTopics(`\A(?:` + s.filter.Pattern.Linear() + `)\z`)}
	if !s.internal {
		opts = append(opts, kgo.ConsumeExcludeTopics("^__consumer_offsets$", "^__transaction_state$", "^__share_group_state$"))
	}
	return opts
}

// Follow periodically adds the matching topics to the client, until ctx ends or evaluating the
// pattern fails. It returns at once if the client library can match the pattern itself.
func (s *Subscription) Follow(ctx context.Context, client *kgo.Client, io tool.IO) {
	if s.filter.Pattern.Linear() != "" {
		return
	}
	var known []string
	for {
		wait := s.every
		topics, err := AllTopics(ctx, client)
		if err != nil {
			wait = min(wait, time.Second)
		}
		var found []string
		for _, t := range topics {
			if !slices.Contains(known, *t.Topic) && (s.internal || !ident.IsInternal(*t.Topic)) && s.filter.Match(*t.Topic) {
				found = append(found, *t.Topic)
			}
		}
		if err := s.filter.Err(); err != nil {
			fmt.Fprintf(io.Err, "ERROR %v\n", err)
			return
		}
		known = append(known, found...)
		client.AddConsumeTopics(found...)
		if !clock.Sleep(ctx, wait) {
			return
		}
	}
}
