package client

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ParseTopicID is like ident.ParseUUID, but rejects padding and returns Kafka's error message.
func ParseTopicID(text string) ([16]byte, error) {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(raw) != 16 {
		//nolint:staticcheck // Kafka's words
		return [16]byte{}, fmt.Errorf(
			"Input string `%s` decoded as %d bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID", text, len(raw))
	}
	return [16]byte(raw), nil
}

// AllTopics returns the metadata of all topics, sorted by name.
func AllTopics(ctx context.Context, c kmsg.Requestor) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := request.AllMetadata(ctx, c)
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil })
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(*a.Topic, *b.Topic) })
	return topics, nil
}
