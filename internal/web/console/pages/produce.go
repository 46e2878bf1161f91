package pages

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/web/console/view"
)

func produceForm(ctx context.Context, r *Request, p *view.Page) error {
	if _, err := topicPage(ctx, r, p); err != nil {
		return err
	}
	p.Add(view.Act("produce", "Produce record", "",
		view.Input("key", "Key", "", "null"), view.Choice("key-format", "Key is", "", "text", "hex", "base64", "empty"),
		view.Input("partition", "Partition", "", "chosen by the key"),
		view.Choice("value-format", "Value is", "", "text", "JSON", "hex", "base64", "null"), view.Area("value", "Value", ""),
		view.Area("headers", "Headers, one on each line", "name=value, or only a name for null")))
	return nil
}

// typedBytes reads the key or the value from the form.
func typedBytes(r *Request, part string) (data []byte, err error) {
	typed, format := strings.ReplaceAll(r.Form.Get(part), "\r\n", "\n"), r.field(part+"-format")
	data = []byte(typed)
	switch format {
	case "hex":
		data, err = hex.DecodeString(strings.Join(strings.Fields(typed), ""))
	case "base64":
		data, err = base64.StdEncoding.DecodeString(strings.TrimSpace(typed))
	case "JSON":
		err = json.Unmarshal(data, new(json.RawMessage))
	case "null", "empty":
		if typed != "" {
			err = errors.New("clear it, or choose another format")
		}
	}
	if err != nil {
		return nil, invalid("the %s is not %s: %v", part, format, err)
	}
	if format == "null" || part == "key" && typed == "" && format != "empty" {
		return nil, nil
	}
	return data, nil
}

func produce(ctx context.Context, r *Request) error {
	t, err := r.topic(ctx, r.name())
	if err != nil {
		return err
	}
	rec := &kgo.Record{Topic: t.Name, Partition: -1}
	if chosen := r.field("partition"); chosen != "" {
		p, err := partitionOf(t, chosen)
		if err != nil {
			return err
		}
		rec.Partition = p.Partition
	}
	if rec.Key, err = typedBytes(r, "key"); err != nil {
		return err
	}
	if rec.Value, err = typedBytes(r, "value"); err != nil {
		return err
	}
	for _, line := range lines(r.field("headers")) {
		key, value, _ := bytes.Cut([]byte(line), []byte("="))
		rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	if err := r.Kafka.Produce(ctx, rec); err != nil {
		return err
	}
	r.next = recordURL(t.Name, rec.Partition, rec.Offset)
	return nil
}
